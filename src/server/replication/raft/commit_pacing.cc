#include "replication/raft/commit_pacing.h"

#include <utility>

#include "service/notify/tracking.h"

namespace beachdb::cluster {

void CommitPacing::NoteRead(NodeId node) {
  // The follower may still have to acknowledge the entries that the read needs.
  reads_until_[node] = context_.Now() + 2 * group_.TickNanos();
}

bool CommitPacing::HasLiveReaders() const {
  using enum service::Subscription::Kind;
  service::Service& service = context_.service;
  const service::Channels& channels = service.channels;
  return service.stale_readers > 0 || service.tracking->IsInUse() ||
         channels.CountDistinct(kChannel) + channels.CountDistinct(kPattern) +
                 channels.CountDistinct(kShardChannel) >
             0;
}

bool CommitPacing::IsWaitedFor(NodeId follower) const {
  const NodeReport* const report = peers_.LatestReport(follower);
  return reads_until_.contains(follower) || report == nullptr || !report->health ||
         report->health->has_live_readers;
}

void CommitPacing::Advance() {
  const bool has_ticked = std::exchange(has_ticked_, false);
  if (has_ticked)
    std::erase_if(reads_until_, [this](const auto& read) { return read.second < context_.Now(); });
  // The clients of a sealed shard wait until the members have created its children.
  const bool is_due = has_ticked || group_.life() != ShardLife::kOpen;
  if (group_.state().role == CoreState::Role::kLeader) {
    for (const Member& member : group_.members().members) {
      if (member.id != context_.id && (is_due || IsWaitedFor(member.id)))
        group_.AnnounceCommit(member.id);
    }
    return;
  }

  constexpr std::uint64_t kBatchBytes = 256u << 10;
  SharedState& shared = context_.shared;
  if (woken_for_index_ == group_.passed().index) return;
  // The first entry of a term decides what has become of the forwards to the previous leader.
  if (is_due || group_.unapplied_bytes() >= kBatchBytes ||
      group_.passed().term != shared.sequencer.applied_term ||
      !shared.barriers.HasPassed(shared.barriers.requested()) ||
      shared.wanted_time_ms > shared.sequencer.applied_time_ms || HasLiveReaders()) {
    woken_for_index_ = group_.passed().index;
    shared.sequencer_inbox.Notify();
  }
}

}  // namespace beachdb::cluster
