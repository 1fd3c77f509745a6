#include "archive/feed_source.h"

#include <algorithm>
#include <span>

#include <fmt/format.h>

#include "archive/names.h"
#include "archive/source_support.h"
#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"
#include "server_base/time_stamp.h"

namespace beachdb::archive {
namespace {

Point PointOfFeed(const ChangePosition& position) { return {position.seqno, position.history}; }
ChangePosition FeedPositionOf(Point point) { return {point.history, point.position}; }

Status AddFeedChange(const Change& change, WriteBatch& batch) {
  if (change.kind == ChangeKind::kDelete) return batch.Delete(change.key);
  if (change.kind == ChangeKind::kDeleteRange) return batch.DeleteRange(change.key, change.value);
  if (change.marked) return batch.PutMarked(change.key, change.value, change.expires_at_ms);
  if (change.expires_at_ms == 0) return batch.Put(change.key, change.value);
  return batch.PutExpiringMs(change.key, change.value, change.expires_at_ms);
}

// Appends the current batch of `feed` to `read`, without its time stamp. `scratch` only provides
// the memory.
Status AddFeedBatch(const ChangeFeed& feed, WriteBatch& scratch, SourceRead& read) {
  constexpr std::uint64_t kRecordOverheadBytes = 50;
  std::span<const Change> changes = feed.changes();
  const std::optional<std::uint64_t> time_ms = changes.back().kind == ChangeKind::kDelete
                                                   ? TimeOfStampKey(changes.back().key)
                                                   : std::nullopt;
  if (time_ms) changes = changes.first(changes.size() - 1);
  scratch.Clear();
  for (const Change& change : changes) RETURN_IF_ERROR(AddFeedChange(change, scratch));
  read.last = PointOfFeed(feed.position());
  read.log_bytes += scratch.bytes().size() + kRecordOverheadBytes;
  if (!changes.empty())
    read.batches.push_back({read.last.position, time_ms.value_or(0), std::string(scratch.bytes())});
  return OkStatus();
}

}  // namespace

// ---- the timeline and the retention limit -------------------------------------------------------

Status FeedSource::Maintain(std::uint64_t buffer_bytes, std::uint64_t reserve_bytes) {
  if (identity()) return LimitRetention(buffer_bytes, reserve_bytes);
  // TIMELINE comes first, because it tells RetireFeedSource that the feed is the server's.
  ASSIGN_OR_RETURN(SourceIdentity established, EstablishTimeline());
  RETURN_IF_ERROR(LimitRetention(buffer_bytes, reserve_bytes));
  // This also notes the end of the previous process's history, where the head is likely to be.
  ASSIGN_OR_RETURN(const Point latest, Latest());
  if (latest.position == 0)
    RETURN_IF_ERROR(db_->Delete(TimeStampKey(environment_.clock().WallMicros() / 1000)));
  MutexLock lock(mu_);
  identity_ = std::move(established);
  return OkStatus();
}

Result<TimelineHome> FeedSource::FindHome() const {
  TimelineHome home;
  home.directory = directory_;
  ASSIGN_OR_RETURN(home.database, ReadDatabaseUuid(served_));
  ASSIGN_OR_RETURN(home.directory_inode, view_->InodeOf(directory_));
  ASSIGN_OR_RETURN(home.identity_inode, view_->InodeOf(JoinPath(served_.path(), kIdentityName)));
  return home;
}

Result<SourceIdentity> FeedSource::EstablishTimeline() {
  if (view_ == nullptr) {
    ASSIGN_OR_RETURN(view_, served_.fs().Enter(directory_));
  }
  ASSIGN_OR_RETURN(const TimelineHome home, FindHome());
  ASSIGN_OR_RETURN(const std::optional<std::uint64_t> stored, ReadTimelineFile(*view_, home));
  if (stored) return SourceIdentity{.timeline = *stored, .database = home.database};
  ASSIGN_OR_RETURN(const bool had_timeline, HasTimelineFile(*view_, directory_));
  ASSIGN_OR_RETURN(const std::uint64_t timeline, StoreNewTimeline(home));
  if (had_timeline) {
    logger_.Warning("the archive starts the new timeline " + TimelineText(timeline) + ", because " +
                    directory_ +
                    " is a copy, or its file TIMELINE was damaged; if this happens after each "
                    "mount, use a file system that keeps its inode numbers");
  }
  return SourceIdentity{.timeline = timeline, .database = home.database};
}

Result<std::uint64_t> FeedSource::StoreNewTimeline(const TimelineHome& home) {
  const std::uint64_t timeline = std::max<std::uint64_t>(environment_.Seed(), 1);
  RETURN_IF_ERROR(WriteTimelineFile(*view_, home, timeline));
  return timeline;
}

Status FeedSource::StartNewTimeline() {
  ASSIGN_OR_RETURN(const TimelineHome home, FindHome());
  ASSIGN_OR_RETURN(const std::uint64_t timeline, StoreNewTimeline(home));
  MutexLock lock(mu_);
  if (identity_) identity_->timeline = timeline;
  return OkStatus();
}

std::optional<SourceIdentity> FeedSource::identity() {
  MutexLock lock(mu_);
  return identity_;
}

Status FeedSource::LimitRetention(std::uint64_t buffer_bytes, std::uint64_t reserve_bytes) {
  const ChangeFeedStats stats = db_->GetChangeFeedStats();
  ASSIGN_OR_RETURN(const std::uint64_t free_bytes, view_->FreeSpace(directory_));
  // A limit of 0 would turn the feed off.
  const std::uint64_t limit = std::max<std::uint64_t>(
      UnarchivedBytesMax(buffer_bytes, {free_bytes, stats.retained_bytes, reserve_bytes}), 1);
  // Each change costs two syncs, so the limit follows the free space in steps of an eighth.
  const std::uint64_t current = stats.retention_bytes;
  const std::uint64_t tolerance = std::max(limit, current) < buffer_bytes ? current / 8 : 0;
  Status limited;
  if (std::max(limit, current) - std::min(limit, current) > tolerance)
    limited = db_->SetChangeRetention(limit).WithContext("limiting the unarchived writes: ");

  const std::uint64_t wanted = std::min(buffer_bytes, reserve_bytes);
  MutexLock lock(mu_);
  space_bytes_ = limit < buffer_bytes ? std::optional(limit) : std::nullopt;
  if (limit < wanted) {
    free_bytes_needed_ = FreeBytesToKeep(wanted, reserve_bytes);
  } else {
    free_bytes_needed_.reset();
    awaits_space_ = false;
  }
  return limited;
}

std::optional<std::uint64_t> FeedSource::space_bytes() {
  MutexLock lock(mu_);
  return space_bytes_;
}

Status FeedSource::CheckSpaceAfterLoss() {
  // If a file is left, the loss came from a slow or absent store, and need not happen again.
  const bool keeps_no_file = db_->GetChangeFeedStats().retained_files == 0;
  MutexLock lock(mu_);
  awaits_space_ = free_bytes_needed_ && (awaits_space_ || keeps_no_file);
  if (!awaits_space_) return OkStatus();
  // The code is not kNoSpace, which the archiver takes for a full store.
  return Error(Code::kBusy,
               fmt::format("the disk of {} is too full to keep the WAL until it is uploaded: free "
                           "some space, and the archive continues with a new base when {} are free",
                           directory_, FormatBytes(*free_bytes_needed_)));
}

Status RetireFeedSource(const ServedDb& served, const std::string& directory) {
  ASSIGN_OR_RETURN(const bool was_used, HasTimelineFile(served.fs(), directory));
  if (!was_used) return OkStatus();
  RETURN_IF_ERROR(served.Current()->SetChangeRetention(0));
  return RemoveTimelineFile(served.fs(), directory);
}

// ---- reading ------------------------------------------------------------------------------------

void FeedSource::NoteOwn(Point point) {
  MutexLock lock(mu_);
  std::uint64_t& highest = own_positions_[point.history];
  highest = std::max(highest, point.position);
}

bool FeedSource::IsOwn(Point point) {
  MutexLock lock(mu_);
  const auto found = own_positions_.find(point.history);
  return point.position == 0 || (found != own_positions_.end() && point.position <= found->second);
}

Result<Point> FeedSource::Latest() {
  ASSIGN_OR_RETURN(const ChangePosition position, db_->LatestChangePosition());
  NoteOwn(PointOfFeed(position));
  durable_position_ = position.seqno;
  return PointOfFeed(position);
}

Status FeedSource::ReadFeed(std::size_t bytes_max, SourceRead& read) {
  if (!feed_ || PointOfFeed(feed_->position()) != read.last) {
    feed_.reset();
    ASSIGN_OR_RETURN(feed_, db_->NewChangeFeed(FeedPositionOf(read.last)));
    NoteOwn(read.last);
  }
  // The feed would sync the WAL for each buffered write that it reaches, and the writers would wait
  // for every such sync. The read therefore ends at a position that is durable already.
  std::uint64_t end = durable_position_;
  if (end <= read.last.position) {
    ASSIGN_OR_RETURN(const Point latest, Latest());
    end = latest.position;
  }
  WriteBatch scratch;
  while (read.last.position < end && read.log_bytes <= bytes_max) {
    ASSIGN_OR_RETURN(const bool found, feed_->Next());
    if (!found) break;
    RETURN_IF_ERROR(AddFeedBatch(*feed_, scratch, read));
  }
  return OkStatus();
}

Result<SourceRead> FeedSource::Read(Point after, std::size_t bytes_max) {
  MutexLock lock(feed_mu_);
  SourceRead read{.last = after};
  const Status outcome = ReadFeed(bytes_max, read);
  if (!outcome.ok()) feed_.reset();
  // An error that follows some batches occurs again in the next call.
  if (outcome.ok() || read.last != after) {
    NoteOwn(read.last);
    return read;
  }
  const Code code = outcome.error().code();
  if (code != Code::kNotRetained && code != Code::kCorruption) return outcome.error();
  if (code == Code::kCorruption)
    logger_.Warning("the archive cannot read the WAL: " + outcome.error().message());
  read.outcome =
      IsOwn(after) ? SourceRead::Outcome::kNotRetained : SourceRead::Outcome::kOtherHistory;
  return read;
}

void FeedSource::Release(Point point) {
  const Status released = db_->ReleaseChanges(FeedPositionOf(point));
  MutexLock lock(mu_);
  if (!std::exchange(release_fails_, !released.ok()) && !released.ok())
    logger_.Warning("cannot release the archived WAL files: " + released.error().message());
}

Result<std::uint64_t> FeedSource::Checkpoint(const std::string& directory) {
  ASSIGN_OR_RETURN(const CheckpointSummary summary, CreateCheckpoint(served_, directory));
  return summary.last_seqno;
}

}  // namespace beachdb::archive
