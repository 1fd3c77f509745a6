// A run answers some of a pipeline's next commands, within one deadline. It starts its parts
// together, and waits until all have ended. Without sharding, the whole pipeline is the only part.
//
// In a sharded cluster, a router supplies the parts. If the first command then still has no reply,
// for example because its shard has split, the run asks for new parts, with the same deadline and
// the same state of a blocked command. A run that meets the root's seal continues in the same way.
//
// Thread safety: none.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "service/dispatch/dispatch_context.h"
#include "service/dispatch/part.h"
#include "service/dispatch/router.h"
#include "service/session/pause.h"
#include "service/time_units.h"

namespace beachdb::service {

class Run {
 public:
  // `router` is the result of TakeRouter for the pipeline's previous run, or null.
  Run(DispatchContext& context, PipelineRef pipeline, std::unique_ptr<Router> router);
  Run(const Run&) = delete;
  Run& operator=(const Run&) = delete;
  ~Run();

  // Does all that is possible without waiting. Returns true if the run has finished.
  bool Advance();
  // Returns false if the pipeline is not a part of this run.
  bool OnComplete(const Pipeline& completed);
  void EndWaits(WaitEnd why);
  // Shortens the deadline if the run reads many keys (see Dispatcher::OnClientGaveUp).
  void LimitUnwantedScan();
  // Keeps the token until the run ends or waits for data, unless the run writes nothing.
  void MarkIfWriting(const Pause::Token& token);
  // Enforces the timeouts, and notices unavailable shards.
  void Expire();

  std::uint64_t due() const;
  // Returns whether only a call of Advance can notice what the run waits for.
  bool polls() const;
  std::uint64_t sent() const { return sent_; }
  bool is_unordered() const { return is_unordered_; }
  bool only_reads() const { return only_reads_; }
  // Returns the pipeline of a finished run, or null if it was abandoned and must not be reused.
  PipelineRef TakePipeline() { return is_abandoned_ ? nullptr : std::move(pipeline_); }
  // Returns the router of a finished run if it holds replies, and otherwise null.
  std::unique_ptr<Router> TakeRouter() {
    return router_ != nullptr && router_->holds_replies() ? std::move(router_) : nullptr;
  }

  // A router uses the next five functions.
  const PipelineRef& pipeline() const { return pipeline_; }
  std::size_t next() const { return next_; }  // the first command that Answer has not covered
  bool may_block() const { return blocked_.has_value(); }
  bool has_begun_to_wait() const { return blocked_ && blocked_->has_begun; }
  // Sends the replies of the commands from next() up to `end`, and leaves the string empty.
  void Answer(std::size_t end, std::string& replies);

 private:
  // The state of a blocking command that must survive the end of its part.
  struct Blocked {
    WaitEnd end = WaitEnd::kNone;
    bool has_begun = false;
    bool is_confirmed = false;
    std::string memo = {};
  };

  // Creates the parts. Returns false if the run is late, or must wait for a view of the shards.
  bool Divide();
  bool DivideAmongShards();
  // Ends a run that has no parts if it is late, or if the server is stopping. Returns whether it
  // has done so.
  bool GiveUpWaitingForView();
  // Sends the replies of the parts. REQUIRES: all parts have ended.
  void Collect();
  // Returns whether the run needs further parts after Collect.
  bool Continues() const;
  void Finish();
  // Passes the pipeline's tickets to the connection, once all their replies are queued.
  void ReportTickets();
  // These two functions hand the state of the blocking command to its part, and take it back.
  void LendWait(Part& part) const;
  void RecoverWait(Part& part);
  // Ends the time in which the command may block. REQUIRES: waits_until_ is set.
  void StopWaiting();
  bool WaitsForData() const;

  DispatchContext& context_;
  PipelineRef pipeline_;
  const bool is_unordered_;
  const bool only_reads_;
  const bool is_scan_;
  bool is_late_ = false;        // The run has missed its deadline.
  bool is_abandoned_ = false;   // The client's own pipeline was refused.
  bool may_drop_jobs_ = false;  // see Refusals
  std::size_t from_;
  std::size_t next_;
  const std::uint64_t sent_;
  std::uint64_t deadline_;
  std::uint64_t parts_deadline_ = kForever;  // see Router::deadline
  std::optional<Blocked> blocked_;
  std::optional<std::uint64_t> waits_until_;  // It is set while the command may block.
  std::optional<Part> only_part_;             // It is used without sharding.
  std::unique_ptr<Router> router_;
  std::span<Part> parts_;  // They are stored in only_part_ or in the router.
  Pause::Token pause_token_;
};

}  // namespace beachdb::service
