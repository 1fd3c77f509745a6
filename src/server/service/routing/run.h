// A run takes some of a pipeline's next commands through their shards (see division.h). It starts
// its parts together, waits until all have ended, and sends the replies that are next in order. If
// the first command still has no reply, for example because its shard has split, the run divides
// the commands again, with the same deadline and the same state of a blocked command.
//
// Thread safety: none.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "service/routing/held_replies.h"
#include "service/routing/key_count_poll.h"
#include "service/routing/part.h"
#include "service/routing/routing_context.h"
#include "service/routing/scatter.h"
#include "service/routing/script_check.h"

namespace beachdb::service {

class Run {
 public:
  // `held` must outlive the run, and serve all runs of the pipeline. It is null for a pipeline of
  // one command.
  Run(RoutingContext& context, PipelineRef pipeline, HeldReplies* held);
  Run(const Run&) = delete;
  Run& operator=(const Run&) = delete;
  ~Run();

  // Continues the wait of a blocking command that the root has returned. `until` is the end of the
  // wait, or nullopt if it has ended. Call it before Advance.
  void ResumeWait(std::optional<std::uint64_t> until);

  // Does all that is possible without waiting. Returns true if the run has finished.
  bool Advance();
  // Returns false if the pipeline is not a part of this run.
  bool OnComplete(const Pipeline& completed);
  void EndWaits(WaitEnd why);
  // Enforces the timeouts, and notices unavailable shards. Returns true if Advance must be called.
  bool Expire();

  std::uint64_t due() const { return std::min(waits_until_.value_or(deadline_), poll_.deadline()); }
  // Returns whether the run waits for a barrier, a time or a view.
  bool polls() const;
  bool is_unordered() const { return is_unordered_; }
  bool only_reads() const { return only_reads_; }
  // Returns the pipeline of a finished run, or null if it was abandoned and must not be reused.
  PipelineRef TakePipeline() { return is_abandoned_ ? nullptr : std::move(pipeline_); }

 private:
  // The state of a blocking command that must survive a split.
  struct Blocked {
    WaitEnd end = WaitEnd::kNone;
    bool has_begun = false;
    bool is_confirmed = false;
    std::string memo = {};
  };

  // Creates the parts. Returns false if the run must wait for the next view.
  bool Divide();
  void BeginWait(std::uint64_t until);
  void KeepWait(const Wait& wait);
  // Passes the results of the parts on, which have all ended.
  void Collect();
  void Collect(Part& part);
  // Notes the times of a part, and the database that its transactions have selected.
  void Summarize(const Part& part);
  // Returns whether the blocking command has failed because its shard or this node is unavailable.
  bool MustCloseAfter(Part& part) const;
  // Answers all remaining commands of the pipeline with `why`.
  void GiveUp(const Error& why);
  void SendHeldReplies();
  void Send(std::string& replies) const;
  void Finish();

  RoutingContext& context_;
  PipelineRef pipeline_;
  HeldReplies own_held_;
  HeldReplies& held_;
  const bool is_unordered_;
  const bool only_reads_;
  const std::size_t from_;
  std::size_t next_;  // the first command whose reply has not been sent
  const std::uint64_t sent_;
  std::uint64_t deadline_;
  bool is_late_ = false;       // A part has missed the deadline.
  bool is_abandoned_ = false;  // The pipeline itself was a part that is refused.
  std::optional<Blocked> blocked_;
  std::optional<std::uint64_t> waits_until_;  // It is set while the command may block.
  std::unique_ptr<Scatter> scatter_;
  ScriptCheck script_check_;
  KeyCountPoll poll_;
  std::vector<Part> parts_;
};

}  // namespace beachdb::service
