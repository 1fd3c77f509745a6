// Keeps the filter of one kind of names that a node's clients want, for the node's observers. It
// does nothing until the first observer asks.
//
// Every change of the filter is sent to all shards, so the changes are limited. Within a period,
// the filter only widens, and after kChangesMax changes it matches everything. Each period begins
// with the names that are still wanted.
//
// Thread safety: none. The mutex of the table that holds the names guards this object.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "server_base/name_filter.h"
#include "service/time_units.h"

namespace beachdb::service {

class WantedNames {
 public:
  static constexpr std::uint64_t kPeriodNanos = 10 * kSecond;
  static constexpr int kChangesMax = 8;

  // Any thread may read a snapshot without a lock.
  struct Snapshot {
    cluster::NameFilter filter;
    // The filter matches all wanted names until this monotonic time. A new name resets it to 0.
    std::atomic<std::uint64_t> valid_until{0};
  };

  // Both return true if they have outdated the snapshot. The caller should then wake the observers.
  bool AddName(std::string_view name);
  bool AddPrefix(std::string_view prefix);
  // Returns a valid snapshot, which is the previous one if the filter is unchanged. `build` returns
  // the filter of all names in the table.
  std::shared_ptr<const Snapshot> Get(std::uint64_t now,
                                      const std::function<cluster::NameFilter()>& build);

 private:
  cluster::NameFilter filter_;
  std::shared_ptr<Snapshot> snapshot_;
  std::uint64_t period_ends_at_ = 0;
  int changes_ = 0;
};

}  // namespace beachdb::service
