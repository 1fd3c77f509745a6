// Takes the pipelines of one client to the shards of a sharded cluster, and returns the replies in
// order. A node uses routers from the root's seal on (see Service::is_sharded).
//
//   placement.h    finds the slots of a command.
//   shard_view.h   says which shard has those slots, and whether this node has a replica of it.
//   division.h     chooses the commands that may run together, and divides them into parts.
//   part.h         takes one part through a shard: a read through the local replica if there is
//                  one, and everything else through the shard's observer.
//   script_check.h confirms a script before EVALSHA takes its text to another shard.
//   key_count_poll.h asks the shards of other nodes for the counts that INFO shows.
//   run.h          waits for the parts, and divides again what a shard has returned.
//   scatter.h      does the same for commands that span shards, which spanning.h describes.
//   spanning_*.h   implement those commands, on the base class in spanning_command.h.
//   slot_guard.h   checks on the shard that a command keeps to its slot.
//
// Invariants:
//   1. A command is placed again only if its shard has returned it without running it.
//   2. The next run of a pipeline begins only after all parts of the previous one have ended. Since
//      a shard runs a part in order, the commands of one slot keep their order.
//   3. Between two iterations of its event loop, a router holds no view, and holds a replica only
//      for a read that is in progress.
//
// Thread safety: none. Only the thread that owns the session uses its router.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>

#include "service/pipeline.h"
#include "service/routing/held_replies.h"
#include "service/routing/routing_context.h"
#include "service/routing/run.h"

namespace beachdb::service {

class Router {
 public:
  // The arguments must outlive the router. Its destructor abandons the commands in progress.
  Router(Service& service, Session& session, RoutingLoop& loop, RouterClient& client);

  // Begins a run for the pipeline's next commands. Call Advance afterwards.
  // REQUIRES: !has_ordered_run(), unless the pipeline is unordered.
  void Begin(PipelineRef pipeline);
  // Works like Begin, for a pipeline that the sealed root has returned. If its next command was
  // blocked, `waits_until` is the end of that wait, or nullopt if the wait has ended.
  void Adopt(PipelineRef pipeline, std::optional<std::uint64_t> waits_until);
  // Continues all runs. If the run of an ordered pipeline finishes, it returns the pipeline for
  // reuse, or for the next Begin if commands are left. Otherwise it returns null.
  PipelineRef Advance();
  // Takes back a pipeline that the loop has submitted. Call Advance afterwards.
  void OnComplete(const Pipeline& completed);
  void EndWaits(WaitEnd why);
  void AbandonReads();
  // Enforces the timeouts, and notices unavailable shards. Returns true if Advance must be called.
  bool Expire();

  std::size_t runs() const { return runs_.size(); }
  bool has_ordered_run() const;
  // Returns whether Advance must be called each time that the loop is woken.
  bool polls() const;
  std::uint64_t due() const;  // Returns when Expire must be called, or kForever.
  // Returns whether invalidations must wait, because the reply to a tracked read is not sent yet.
  bool reads_tracked_keys() const { return context_.reads_tracked_keys; }

 private:
  RoutingContext context_;
  HeldReplies held_;  // for the ordered pipeline
  std::list<Run> runs_;
};

}  // namespace beachdb::service
