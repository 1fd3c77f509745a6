// Receives the keyspace events of one node, and adds their keys to ChangedKeys. It has a thread of
// its own, because a server drops a subscriber that does not read while a large key is copied.
//
// The functions are thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "tools/live_copy/changed_keys.h"
#include "tools/migrate/redis_connection.h"

namespace beachdb::tools {

class Subscription {
 public:
  // Returns once the node has confirmed the subscription. `changed` must outlive the result.
  static Result<std::unique_ptr<Subscription>> Start(const RedisSource& node,
                                                     std::string_view pattern,
                                                     ChangedKeys& changed);
  ~Subscription();
  Subscription(const Subscription&) = delete;
  Subscription& operator=(const Subscription&) = delete;

  // Returns kIoError once the subscription is lost.
  Status Check() const;
  // Returns the number of events so far, apart from those of expiry and eviction.
  std::uint64_t writes() const { return writes_; }
  // Returns the key of the latest such event since the previous call.
  std::optional<std::string> TakeLatestKey();

 private:
  Subscription(RedisConnection connection, ChangedKeys& changed);

  Status Listen();
  void Handle(std::string_view channel, std::string_view message);

  RedisConnection connection_;         // belongs to the thread
  bool follows_field_expiry_ = false;  // belongs to the thread
  ChangedKeys& changed_;
  std::atomic<std::uint64_t> writes_ = 0;
  std::atomic<bool> stops_ = false;
  mutable Mutex mu_;
  Status status_ GUARDED_BY(mu_);
  std::optional<std::string> latest_key_ GUARDED_BY(mu_);
  std::thread thread_;
};

}  // namespace beachdb::tools
