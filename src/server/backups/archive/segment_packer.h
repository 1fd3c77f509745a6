// Reads the batches after a segment from the source, and packs them into the following segments.
// The batches that have been read but not yet taken are called the draft.
//
// Thread safety: not thread-safe.
//
// Limits: the draft exceeds `segment_bytes` by at most one batch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "archive/clock_steps.h"
#include "archive/log_source.h"
#include "archive/mass_deletions.h"
#include "archive/names.h"
#include "archive/segment.h"
#include "beachdb/result.h"
#include "server_base/clock_records.h"

namespace beachdb::archive {

// A writer dates gaps and bases while earlier writes may still be on their way to the log. Only a
// difference beyond this limit between such a time and a batch shows that a clock was wrong.
inline constexpr std::uint64_t kClockStepMs = 60'000;

// The position and the time of a batch with writes.
struct WriteMark {
  std::uint64_t position = 0;
  std::uint64_t time_ms = 0;
};

struct PackedSegment {
  EncodedSegment encoded;
  std::vector<LogEvent> events = {};
  std::optional<WriteMark> first_write = {};
  bool is_full = false;                // More batches are probably waiting.
  std::optional<ClockStep> step = {};  // It comes before the first batch.
};

class SegmentPacker {
 public:
  enum class Extent : std::uint8_t {
    kAll,       // Reads until the draft is full, or no batch is left.
    kUntilDue,  // Also stops as soon as the draft is due, which is all that a follower must know.
  };

  // Starts with an empty draft after `head`. The source and the watch must outlive the packer.
  SegmentPacker(LogSource& source, const SourceIdentity& identity, const SegmentHeader& head,
                std::size_t segment_bytes, DeletionWatch& deletions);

  // Extends the draft. kRead means that the draft continues the head in this server's history.
  // After any other outcome, the draft is empty. After an error, the call may be repeated.
  Result<SourceRead::Outcome> Read(Extent extent);

  // Returns the draft as a segment, and starts an empty draft after it.
  // REQUIRES: the draft has advanced.
  PackedSegment Take();

  // Returns whether the draft is worth a request.
  bool is_due() const;
  // Returns whether the draft cannot grow any more.
  bool is_full() const;
  Point last() const { return last_; }
  const std::optional<WriteMark>& first_write() const { return first_write_; }

 private:
  void StartDraft();
  std::size_t size() const;
  // Returns the jump of the clock between the log's time `time_ms` and `batch`, if there is one.
  std::optional<ClockJump> JumpBefore(const TimedBatch& batch, std::uint64_t time_ms) const;
  // Returns the index of the first batch that must start another segment, or the number of batches.
  std::size_t FindStep(const std::vector<TimedBatch>& batches) const;
  Status Add(const SourceRead& read);

  LogSource& source_;
  DeletionWatch& deletions_;
  const bool is_cluster_;
  const std::optional<ChildShard> child_;
  const LogId log_;
  const std::size_t segment_bytes_;
  const std::uint64_t gap_end_ms_;  // 0 unless the packer has started after a gap
  std::size_t read_bytes_;          // the limit of one read
  bool is_in_history_ = false;      // The source has accepted `after_`.

  Point after_;
  std::uint64_t previous_time_ms_;
  SegmentBuilder builder_;
  Point last_;
  std::uint64_t last_time_ms_ = 0;
  std::uint64_t log_bytes_ = 0;
  std::optional<WriteMark> first_write_;
  std::vector<LogEvent> events_;
  bool changes_members_ = false;
  std::optional<ClockStep> step_;
  bool meets_step_ = false;
  bool meets_lost_batches_ = false;
};

}  // namespace beachdb::archive
