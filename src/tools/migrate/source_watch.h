// Asks Redis once per second for its replication offset, to measure the lag of the follower, and to
// detect when the applications have stopped writing. This class is not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "beachdb/result.h"
#include "tools/migrate/follow_report.h"
#include "tools/migrate/redis_connection.h"
#include "tools/migrate/write_mark.h"

namespace beachdb::tools {

class SourceWatch {
 public:
  // `id` is the replication ID of the stream that the follower reads.
  SourceWatch(RedisConnection connection, std::string id)
      : connection_(std::move(connection)), id_(std::move(id)) {}

  // Takes a sample if one is due, and returns whether it did. Returns kIoError if Redis has begun
  // another history, whose offsets mean nothing to the follower.
  Result<bool> Sample();
  // Returns the lag of a follower that has stored `offset`. Redis counts as quiet if no client has
  // changed its data between the latest two samples. Keys may still expire.
  FollowLag LagOf(std::uint64_t offset);
  // Returns a mark of the writes so far, or nullopt if Redis was written after the latest sample.
  Result<std::optional<WriteMark>> MarkIfUnchanged();
  // Returns the INFO of the latest sample.
  const std::string& info() const { return info_; }

 private:
  struct Offset {
    std::uint64_t offset;
    std::uint64_t nanos;
  };

  RedisConnection connection_;
  const std::string id_;
  std::deque<Offset> ahead_;  // the samples that the follower has not reached, oldest first
  std::uint64_t due_nanos_ = 0;
  std::string info_;
  bool is_quiet_ = false;
};

}  // namespace beachdb::tools
