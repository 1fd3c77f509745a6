#include "archive/segment_packer.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "archive/batch_events.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

constexpr std::size_t kPackerReadBytes = 1u << 20;
constexpr std::size_t kPackerPeekBytes = 16u << 10;
// The nodes keep the log that a segment without writes spans, until it has this size.
constexpr std::uint64_t kIdleSpanBytes = 1u << 20;

}  // namespace

SegmentPacker::SegmentPacker(LogSource& source, const SourceIdentity& identity,
                             const SegmentHeader& head, std::size_t segment_bytes,
                             DeletionWatch& deletions)
    : source_(source),
      deletions_(deletions),
      is_cluster_(identity.is_cluster),
      child_(identity.child),
      log_(head.log),
      segment_bytes_(segment_bytes),
      gap_end_ms_(head.is_gap() ? head.last_time_ms : 0),
      read_bytes_(kPackerReadBytes),
      after_(head.last),
      previous_time_ms_(head.last_time_ms),
      builder_(log_, after_, previous_time_ms_) {
  StartDraft();
}

void SegmentPacker::StartDraft() {
  builder_ = SegmentBuilder(log_, after_, previous_time_ms_);
  last_ = after_;
  last_time_ms_ = previous_time_ms_;
  log_bytes_ = 0;
  first_write_.reset();
  events_.clear();
  step_.reset();
  read_bytes_ = kPackerReadBytes;
  changes_members_ = false;
  meets_step_ = false;
  meets_lost_batches_ = false;
}

std::size_t SegmentPacker::size() const {
  return std::max<std::size_t>(builder_.body_bytes(), log_bytes_);
}

bool SegmentPacker::is_full() const {
  // The source frees its space only after an upload, and needs some for the writes during it.
  constexpr std::uint64_t kEarlyBytesMin = 512u << 10;
  const std::uint64_t early_bytes =
      std::max(source_.space_bytes().value_or(UINT64_MAX) / 4, kEarlyBytesMin);
  return size() >= std::min<std::uint64_t>(segment_bytes_, early_bytes) || meets_step_ ||
         meets_lost_batches_;
}

bool SegmentPacker::is_due() const {
  // A new leader may have received the entries after the head as a snapshot. If the other nodes
  // did not archive them after the election, it would have to record a gap. After a change of
  // the members, the nodes that have those entries may be removed.
  const bool has_election =
      is_cluster_ && TermOfHistory(last_.history) != TermOfHistory(after_.history);
  return first_write_ || has_election || changes_members_ || log_bytes_ >= kIdleSpanBytes ||
         is_full();
}

Result<SourceRead::Outcome> SegmentPacker::Read(Extent extent) {
  using enum SourceRead::Outcome;
  // The reads stop at this point, because a busy server always has more batches.
  ASSIGN_OR_RETURN(const Point latest, source_.Latest());
  while (!is_in_history_ || last_.position < latest.position) {
    if (is_full() || (extent == Extent::kUntilDue && is_due())) break;
    const std::size_t limit =
        std::min({read_bytes_, segment_bytes_ - size(),
                  extent == Extent::kUntilDue ? kPackerPeekBytes : kPackerReadBytes});
    ASSIGN_OR_RETURN(const SourceRead read, source_.Read(last_, limit));
    if (read.outcome == kNotRetained && first_write_) {
      meets_lost_batches_ = true;
      break;
    }
    is_in_history_ = read.outcome == kRead;
    if (!is_in_history_) {
      StartDraft();
      return read.outcome;
    }
    if (read.last.position <= last_.position) break;
    const std::size_t step = FindStep(read.batches);
    if (step == 0 && !read.batches.empty()) {
      meets_step_ = true;
    } else if (step == read.batches.size() || limit == 1) {
      RETURN_IF_ERROR(Add(read));
    } else {
      // Only the end of a read has a history, so shorter reads must find the batch before the step.
      read_bytes_ = limit / 2;
    }
  }
  return kRead;
}

std::optional<ClockJump> SegmentPacker::JumpBefore(const TimedBatch& batch,
                                                   std::uint64_t time_ms) const {
  if (batch.time_ms == 0) return std::nullopt;
  if (const std::optional<ClockJump> jump = JumpOfBatch(batch.bytes))
    return ClockJump{std::max(jump->from_ms, time_ms), std::min(jump->to_ms, batch.time_ms)};
  // No server records a jump that happens while all of them are down.
  const std::uint64_t tolerance_ms = time_ms == gap_end_ms_ ? kClockStepMs : kClockJitterMs;
  if (batch.time_ms + tolerance_ms < time_ms) return ClockJump{time_ms, batch.time_ms};
  return std::nullopt;
}

std::size_t SegmentPacker::FindStep(const std::vector<TimedBatch>& batches) const {
  std::uint64_t time_ms = last_time_ms_;
  for (std::size_t i = 0; i < batches.size(); ++i) {
    const bool steps = JumpBefore(batches[i], time_ms).has_value();
    if (steps && (i > 0 || first_write_)) return i;
    time_ms = steps ? batches[i].time_ms : std::max(time_ms, batches[i].time_ms);
  }
  return batches.size();
}

Status SegmentPacker::Add(const SourceRead& read) {
  for (const TimedBatch& batch : read.batches) {
    const Result<std::vector<LogEvent>> events = EventsOfBatch(batch.bytes, child_);
    if (!events.ok()) {
      StartDraft();
      return events.error().WithContext(fmt::format("the batch at position {}: ", batch.position));
    }
    if (const auto jump = first_write_ ? std::nullopt : JumpBefore(batch, last_time_ms_)) {
      step_ = ClockStep{after_.position, jump->from_ms, jump->to_ms};
      builder_ = SegmentBuilder(log_, after_, jump->to_ms);
    }
    last_time_ms_ = builder_.Add(batch.position, batch.time_ms, batch.bytes);
    deletions_.Add(batch.position, last_time_ms_, DeletedKeysOfBatch(batch.bytes, child_));
    if (!first_write_)
      first_write_ = WriteMark{batch.position, batch.time_ms != 0 ? batch.time_ms : last_time_ms_};
    for (const LogEvent& event : *events) {
      const auto is_same = [&](const LogEvent& known) {
        return known.kind == event.kind && known.database == event.database;
      };
      if (std::none_of(events_.begin(), events_.end(), is_same))
        events_.push_back({last_time_ms_, batch.position, event.kind, event.database});
    }
  }
  last_ = read.last;
  log_bytes_ += read.log_bytes;
  changes_members_ = changes_members_ || read.changes_members;
  return OkStatus();
}

PackedSegment SegmentPacker::Take() {
  const bool was_full = is_full();
  for (const LogEvent& event : deletions_.EventsOf(after_.position, last_.position))
    events_.push_back(event);
  PackedSegment segment{std::move(builder_).Finish(last_), events_, first_write_, was_full, step_};
  after_ = last_;
  previous_time_ms_ = last_time_ms_;
  StartDraft();
  return segment;
}

}  // namespace beachdb::archive
