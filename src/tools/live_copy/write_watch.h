// Watches the source of a live copy through its events and its counters. It finds the changes that
// publish no event, and the moment at which the writers have stopped.
//
// An object serves one set of connections. This class is not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "tools/live_copy/changed_keys.h"
#include "tools/live_copy/live_state.h"
#include "tools/live_copy/subscription.h"
#include "tools/migrate/ending.h"
#include "tools/migrate/redis_nodes.h"

namespace beachdb::tools {

class WriteWatch {
 public:
  // The arguments must outlive this object. `beachd` tells which commands write.
  WriteWatch(RedisNodes& source, FollowTarget& beachd, ChangedKeys& changed)
      : source_(source), beachd_(beachd), changed_(changed) {}

  Status Subscribe(const RedisNode& node, std::string_view pattern);
  // Returns kIoError if a subscription is lost.
  Status CheckSubscriptions() const;

  struct Sample {
    std::vector<SourceHistory> histories;
    std::string silent_write;  // a recent command that changes keys without events
  };
  // Returns kIoError if a node has restarted, or is no longer a primary.
  Result<Sample> TakeSample();

  // Returns true once no client has written for a second, and no receipt is open. Call it often.
  Result<bool> IsQuiet();
  // The following functions refer to the start of that second.
  const std::vector<MarkedSource>& marks() const { return marks_; }
  const std::vector<std::string>& unmarked() const { return unmarked_; }
  bool HasEventsSinceMarks() const { return CountEvents() != events_at_marks_; }

 private:
  std::uint64_t CountEvents() const;
  Result<bool> HasWritesSinceMarks();
  void WarnIfEventsAreMissing(const WriteMark& before, const WriteMark& after);

  RedisNodes& source_;
  FollowTarget& beachd_;
  ChangedKeys& changed_;
  std::vector<std::unique_ptr<Subscription>> subscriptions_;
  std::vector<WriteMark> sampled_;
  std::uint64_t samples_without_events_ = 0;
  std::vector<MarkedSource> marks_;
  std::vector<std::string> unmarked_;
  std::uint64_t events_at_marks_ = 0;
  std::uint64_t marked_nanos_ = 0;
  std::uint64_t check_nanos_ = 0;
  std::uint64_t checks_with_writes_ = 0;
  bool has_mentioned_receipts_ = false;
};

}  // namespace beachdb::tools
