// Asks Redis once per second for its replication offset, to measure the lag of the follower, and to
// detect when the applications have stopped writing. This class is not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <utility>

#include "beachdb/result.h"
#include "tools/migrate/follow_report.h"
#include "tools/migrate/redis_connection.h"

namespace beachdb::tools {

class SourceWatch {
 public:
  explicit SourceWatch(RedisConnection connection) : connection_(std::move(connection)) {}

  // Takes a sample if one is due, and returns whether it did.
  Result<bool> Sample();
  // Returns the lag of a follower that has stored `offset`. Redis counts as quiet if no client has
  // changed its data between the latest two samples. Keys may still expire.
  FollowLag LagOf(std::uint64_t offset);

 private:
  struct Offset {
    std::uint64_t offset;
    std::uint64_t nanos;
  };

  RedisConnection connection_;
  std::deque<Offset> ahead_;  // the samples that the follower has not reached, oldest first
  std::uint64_t due_nanos_ = 0;
  std::string changes_;  // differs between two samples if a client has written in between
  bool is_quiet_ = false;
};

}  // namespace beachdb::tools
