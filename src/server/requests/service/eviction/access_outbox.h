// Holds the changes of a cluster node's table of accesses until the node reports them to the other
// replicas (see replication/cache_exchange.h). Thread safety: thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "server_base/cache_report.h"

namespace beachdb::service {

class AccessOutbox {
 public:
  static constexpr std::size_t kItemsMax = 32768;

  struct Item {
    cluster::ShardNumber shard = 0;
    std::uint64_t noted_at = 0;  // in monotonic nanoseconds
    cluster::Warmth warmth;
  };

  // Drops the item if the outbox is full. A hot key is then likely to be in it already.
  void Add(const Item& item) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    if (items_.size() < kItemsMax) items_.push_back(item);
  }
  std::vector<Item> Take() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return std::exchange(items_, {});
  }

 private:
  Mutex mu_;
  std::vector<Item> items_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
