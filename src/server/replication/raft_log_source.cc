#include "replication/raft_log_source.h"

#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "archive/source_support.h"
#include "base/crc32c.h"
#include "base/try.h"
#include "replication/log_retention.h"
#include "service/errors.h"

namespace beachdb::cluster {
namespace {

archive::Point PointOfEntry(const LogEntry& entry) {
  return {entry.index, archive::ClusterHistory(entry.term, crc32c::Value(*entry.payload))};
}

// Returns the point of the first entry of `slice`, or else that of the log's base.
archive::Point FirstPointOf(const LogSlice& slice) {
  if (!slice.entries.empty()) return PointOfEntry(slice.entries.front().entry);
  return {slice.base.index, archive::ClusterHistory(slice.base.term, std::nullopt)};
}

// Appends the entries of `slice` that follow `read.last`, until they exceed `bytes_max`.
Status AddSliceTo(const LogSlice& slice, std::size_t bytes_max, archive::SourceRead& read) {
  const LogEntry* last = nullptr;
  for (const auto& [entry, system_ms] : slice.entries) {
    if (entry.index <= read.last.position || read.log_bytes > bytes_max) continue;
    last = &entry;
    read.log_bytes += std::max<std::uint64_t>(entry.payload->size(), LogRetention::kEntryBytesMin);
    if (entry.kind != EntryKind::kData) continue;
    const Result<Entry> content = DecodeEntry(*entry.payload);
    if (!content.ok()) return content.error().WithContext(fmt::format("entry {}: ", entry.index));
    if (!content->batch.empty())
      read.batches.push_back({entry.index, system_ms, std::string(content->batch)});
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
  const std::shared_ptr<const ClusterStatus> status = shared.status.Get();
  // Until a new cluster has committed an entry, its nodes may still give it up and form another.
  if (!shared.has_data || status->applied_index == 0 || shared.applied_term < 2 ||
      AwaitsItsPeers(*status))
    return std::nullopt;
  std::string database = DatabaseUuid();
  if (database.empty()) return std::nullopt;
  return archive::SourceIdentity{true, status->cluster, std::move(database)};
}

std::string RaftLogSource::DatabaseUuid() {
  if (MutexLock lock(mu_); !database_.empty()) return database_;
  const Result<std::string> read = archive::ReadDatabaseUuid(context_.service.db);
  MutexLock lock(mu_);
  if (read.ok()) {
    database_ = *read;
  } else if (!std::exchange(reported_unreadable_, true)) {
    context_.service.logger.Warning("the archive waits for the identity of the database: " +
                                    read.error().message());
  }
  return database_;
}

Status RaftLogSource::StartNewTimeline() {
  return Error(Code::kNotSupported, "the timeline of a cluster is its ID, which does not change");
}

Result<LogSlice> RaftLogSource::Fetch(std::uint64_t first, std::size_t bytes_max) {
  // The loop answers only once it has a log.
  if (context_.shared.applied_index == 0) return service::TryAgain("this node has no data yet");
  const auto answer = std::make_shared<std::optional<LogSlice>>();
  const auto finish = [this, answer](LogSlice slice) {
    MutexLock lock(mu_);
    *answer = std::move(slice);
    answered_.NotifyAll();
  };
  const Error stopping(Code::kShutDown, "the node is stopping");
  if (MutexLock lock(mu_); cancelled_) return stopping;
  context_.shared.loop_inbox.Post([&](LoopInput& input) {
    input.slices.push_back({first, bytes_max, finish});
  });
  MutexLock lock(mu_);
  while (!answer->has_value() && !cancelled_) context_.network.Wait(mu_, answered_);
  if (!answer->has_value()) return stopping;
  return std::move(**answer);
}

Result<archive::Point> RaftLogSource::Latest() {
  ASSIGN_OR_RETURN(const LogSlice slice, Fetch(SliceRequest::kLatest, 0));
  return FirstPointOf(slice);
}

Result<archive::SourceRead> RaftLogSource::Read(archive::Point after, std::size_t bytes_max) {
  using Outcome = archive::SourceRead::Outcome;
  archive::SourceRead read{.last = after};
  // The first slice starts with the entry at `after`, which proves the history.
  ASSIGN_OR_RETURN(LogSlice slice, Fetch(after.position, bytes_max));
  const std::uint64_t end = slice.applied_index;
  if (after.position > end) {
    read.outcome = Outcome::kNotYet;
  } else if (after.position < slice.base.index) {
    read.outcome = Outcome::kNotRetained;
  } else if (!archive::SameHistory(true, FirstPointOf(slice).history, after.history)) {
    read.outcome = Outcome::kOtherHistory;
  }
  if (read.outcome != Outcome::kRead) return read;

  for (;;) {
    RETURN_IF_ERROR(AddSliceTo(slice, bytes_max, read));
    if (read.last.position >= end || read.log_bytes > bytes_max) return read;
    ASSIGN_OR_RETURN(slice, Fetch(read.last.position + 1, bytes_max - read.log_bytes));
    if (!slice.entries.empty()) continue;
    // The entries were dropped, or were replaced by a snapshot, between the two slices.
    if (read.last == after) read.outcome = Outcome::kNotRetained;
    return read;
  }
}

Result<std::uint64_t> RaftLogSource::Checkpoint(const std::string& directory) {
  ASSIGN_OR_RETURN(const archive::CheckpointSummary summary,
                   archive::CreateCheckpoint(context_.service.db, directory));
  return summary.applied_index;
}

}  // namespace beachdb::cluster
