#include "replication/archiving/raft_log_source.h"

#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "archive/source_support.h"
#include "base/crc32c.h"
#include "base/try.h"
#include "replication/raft/log_retention.h"
#include "service/errors.h"

namespace beachdb::cluster {
namespace {

archive::Point PointOfEntry(const LogEntry& entry) {
  return {entry.index, archive::ClusterHistory(entry.term, crc32c::Value(*entry.payload))};
}

// REQUIRES: `index` is that of the log's base, or of an entry of `slice`.
archive::Point PointInSlice(const LogSlice& slice, std::uint64_t index) {
  if (index == slice.base.index)
    return {index, archive::ClusterHistory(slice.base.term, std::nullopt)};
  return PointOfEntry(slice.entries[index - slice.entries.front().index]);
}

// Returns the date of an entry. The entries before cluster version 3 have only the cluster's time,
// which is `lead_ms` ahead of the system clocks at present.
std::uint64_t DateOfEntry(const Entry& entry, std::int64_t lead_ms) {
  if (entry.date_ms != 0 || entry.time_ms == 0) return entry.date_ms;
  return entry.time_ms - static_cast<std::uint64_t>(lead_ms);
}

// Appends the entries of `slice` that follow `read.last`, until they exceed `bytes_max`.
Status AddSliceTo(const LogSlice& slice, std::size_t bytes_max, std::int64_t lead_ms,
                  archive::SourceRead& read) {
  const LogEntry* last = nullptr;
  for (const LogEntry& entry : slice.entries) {
    if (read.log_bytes > bytes_max) break;
    if (entry.index <= read.last.position) continue;
    last = &entry;
    read.log_bytes += std::max<std::uint64_t>(entry.payload->size(), LogRetention::kEntryBytesMin);
    read.changes_members = read.changes_members || entry.kind == EntryKind::kMembers;
    if (entry.kind != EntryKind::kData) continue;
    const Result<Entry> content = DecodeEntry(*entry.payload);
    if (!content.ok()) return content.error().WithContext(fmt::format("entry {}: ", entry.index));
    const std::uint64_t date_ms = DateOfEntry(*content, lead_ms);
    if (!content->batch.empty()) {
      read.batches.push_back({entry.index, date_ms, std::string(content->batch)});
    } else if (content->seal) {
      // The time of this batch is the time of the split.
      read.batches.push_back({entry.index, date_ms, std::string(WriteBatch().bytes())});
    }
  }
  if (last != nullptr) read.last = PointOfEntry(*last);
  return OkStatus();
}

// Returns whether the node has started a cluster that may still turn out to be a mistake.
bool AwaitsItsPeers(const ClusterStatus& status) {
  return std::any_of(status.members.begin(), status.members.end(), [&](const MemberStatus& one) {
    return one.member.id == status.self &&
           (!one.report || one.report->condition() == Condition::kAwaitsPeers);
  });
}

}  // namespace

void RaftLogSource::Cancel() {
  MutexLock lock(mu_);
  cancelled_ = true;
  answered_.NotifyAll();
}

std::optional<archive::SourceIdentity> RaftLogSource::identity() {
  const SharedState& shared = context_.shared;
  const std::shared_ptr<const ClusterStatus> status = shared.serving.status.Get();
  // Until a new cluster has committed an entry, its nodes may still give it up and form another.
  if (!shared.serving.has_data || status->applied_index == 0 || shared.sequencer.applied_term < 2 ||
      (context_.shard.number == kRootShard && AwaitsItsPeers(*status)))
    return std::nullopt;
  if (MutexLock lock(mu_); identity_) return identity_;
  const Result<archive::SourceIdentity> read = ReadIdentity();
  MutexLock lock(mu_);
  if (read.ok()) {
    identity_ = *read;
  } else if (!std::exchange(reported_unreadable_, true)) {
    context_.logger.Warning("the archive waits for the identity of the database: " +
                            read.error().message());
  }
  return identity_;
}

Result<archive::SourceIdentity> RaftLogSource::ReadIdentity() const {
  ASSIGN_OR_RETURN(const AppliedState state, ReadAppliedState(*context_.shard.db.Current()));
  if (state.cluster == 0) return service::TryAgain("the database has no data yet");
  ASSIGN_OR_RETURN(std::string database, archive::ReadDatabaseUuid(context_.shard.db));
  archive::SourceIdentity identity{true, state.cluster, std::move(database)};
  if (state.shard) {
    const std::shared_ptr<const ShardingStatus> sharding = context_.service.sharding->status();
    if (sharding == nullptr || sharding->nodes.empty())
      return service::TryAgain("this node does not know the settings of its cluster yet");
    const archive::Point origin{state.shard->first_index, archive::ClusterHistory(1, std::nullopt)};
    identity.child = archive::ChildShard{state.shard->number, state.shard->layout, origin,
                                         sharding->settings.replicas};
  }
  return identity;
}

std::optional<std::uint64_t> RaftLogSource::seal_position() {
  const std::optional<SealRecord> seal = context_.shared.sequencer.seal.Get();
  return seal ? std::optional(seal->index) : std::nullopt;
}

std::optional<std::uint64_t> RaftLogSource::DateMs() {
  const RaftLoopState& loop = context_.shared.loop;
  if (loop.date_offset_micros == 0) return std::nullopt;  // The loop has not started yet.
  return loop.DateMs(context_.TtlNow());
}

std::int64_t RaftLogSource::MeasureLeadMs() {
  const SharedState& shared = context_.shared;
  const std::uint64_t now = context_.TtlNow();
  // A node that catches up takes the time of old entries for the cluster's time.
  if (shared.serving.ready)
    lead_ms_ = static_cast<std::int64_t>(shared.loop.ClusterMs(now) - shared.loop.DateMs(now));
  return lead_ms_;
}

Status RaftLogSource::StartNewTimeline() {
  return Error(Code::kNotSupported, "the timeline of a cluster is its ID, which does not change");
}

Result<RaftLogSource::SliceRef> RaftLogSource::Fetch(std::uint64_t first) {
  // The loop answers only once it has a log.
  if (context_.shared.sequencer.applied_index == 0)
    return service::TryAgain("this node has no data yet");
  const auto answer = std::make_shared<SliceRef>();
  const auto finish = [this, answer](LogSlice slice) {
    MutexLock lock(mu_);
    *answer = std::make_shared<const LogSlice>(std::move(slice));
    answered_.NotifyAll();
  };
  const Error stopping(Code::kShutDown, "the node is stopping");
  if (MutexLock lock(mu_); cancelled_) return stopping;
  context_.shared.loop_inbox.Post([&](LoopInput& input) {
    input.slices.push_back({first, finish});
  });
  MutexLock lock(mu_);
  while (*answer == nullptr && !cancelled_) context_.network.Wait(mu_, answered_);
  if (*answer == nullptr) return stopping;
  return *answer;
}

Result<RaftLogSource::SliceRef> RaftLogSource::SliceAround(std::uint64_t index) {
  if (MutexLock lock(mu_); unfinished_ != nullptr && unfinished_->entries.front().index <= index &&
                           index < unfinished_->entries.back().index)
    return unfinished_;
  return Fetch(index);
}

std::optional<archive::Point> RaftLogSource::KnownLatest() {
  const SharedState& shared = context_.shared;
  MutexLock lock(mu_);
  const bool is_latest = last_read_ && last_read_->position == shared.sequencer.applied_index;
  return is_latest && shared.loop.is_asleep && !cancelled_ ? last_read_ : std::nullopt;
}

Result<archive::Point> RaftLogSource::Latest() {
  if (const std::optional<archive::Point> latest = KnownLatest()) return *latest;
  ASSIGN_OR_RETURN(const SliceRef slice, Fetch(SliceRequest::kLatest));
  const archive::Point latest = PointInSlice(*slice, slice->applied_index);
  MutexLock lock(mu_);
  last_read_ = latest;
  return latest;
}

Result<archive::SourceRead> RaftLogSource::Read(archive::Point after, std::size_t bytes_max) {
  using Outcome = archive::SourceRead::Outcome;
  archive::SourceRead read{.last = after};
  if (KnownLatest() == after) return read;
  ASSIGN_OR_RETURN(const SliceRef slice, SliceAround(after.position));
  if (after.position > slice->applied_index) {
    read.outcome = Outcome::kNotYet;
  } else if (after.position < slice->base.index) {
    read.outcome = Outcome::kNotRetained;
  } else if (!archive::SameHistory(true, PointInSlice(*slice, after.position).history,
                                   after.history)) {
    read.outcome = Outcome::kOtherHistory;
  }
  if (read.outcome != Outcome::kRead) return read;

  RETURN_IF_ERROR(AddSliceTo(*slice, bytes_max, MeasureLeadMs(), read));
  const bool has_more = !slice->entries.empty() && slice->entries.back().index > read.last.position;
  MutexLock lock(mu_);
  unfinished_ = has_more ? slice : nullptr;
  last_read_ = read.last;
  return read;
}

Result<std::uint64_t> RaftLogSource::Checkpoint(const std::string& directory) {
  ASSIGN_OR_RETURN(const archive::CheckpointSummary summary,
                   archive::CreateCheckpoint(context_.shard.db, directory));
  // The root deletes its keys after the seal, and no batch shows that.
  if (context_.shard.sealed) return Error(Code::kConflict, "the shard has split");
  return summary.applied_index;
}

}  // namespace beachdb::cluster
