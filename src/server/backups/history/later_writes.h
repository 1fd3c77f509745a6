// Follows an archive from the end of an interval to its present end, and tells which of the
// matching keys and definitions were written since. Expiry, the upkeep of a collection and the
// writes of a recovery do not count.
//
// Thread safety: none. Limits: the memory grows only with the number of range deletes. The source
// and its survey must outlive the object.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "history/key_matcher.h"
#include "history/reading.h"
#include "history/write_trace.h"
#include "kv/batch_format.h"
#include "service/write/range_index.h"

namespace beachdb::history {

class LaterWrites {
 public:
  LaterWrites(const Source& source, const KeyFilter& filter) : reading_(source), matcher_(filter) {}

  // Finds the end of the interval, and reads what the source's survey has after it. Call it first.
  // It creates a database in `directory`. The errors are those of VisitDifferences.
  // REQUIRES: the interval has an end.
  Status Start(const Interval& interval, const std::string& directory);
  // Reads the further writes that a newer survey has found. Missing writes are incomplete (see
  // Source::allows_incomplete), except in a gap that has begun during a recovery.
  Status CatchUp(std::span<const archive::LogSurvey> logs);

  std::uint64_t timeline() const { return timeline_; }
  // Returns the position up to which the writes were read.
  archive::ArchivePosition position() const;
  bool lacks_writes() const { return lacks_writes_; }
  Coverage coverage() const { return reading_.coverage(); }

  // Judges the writes of a stored key, whose record at the end of the interval is `start`.
  Result<WriteTrace::Verdict> Judge(std::string_view key, TracedRecord start);
  // Notes that the caller is about to replace that record, after Judge has found no write.
  Status NoteReplacement(std::string_view key, TracedRecord start);
  // Returns the replaced keys that a client had written before the replacement took effect.
  Result<std::map<std::string, WriteTrace::Race>> FindRaces();

 private:
  struct Cursor {
    Ownership owner;
    archive::BaseSummary reached;                   // Only its position and segment are set.
    std::optional<std::uint64_t> recovery_ms = {};  // the time of the latest write of a recovery
  };
  struct DeletedRange {
    service::KeyRange keys;
    std::uint64_t time_ms = 0;
  };

  Status ReadLog(const archive::LogSurvey& log, Cursor& cursor);
  Status NoteGap(const archive::SegmentHeader& gap, const Cursor& cursor);
  Status AddBatch(cluster::ShardNumber shard, const archive::BatchView& batch, Cursor& cursor);
  void AddRange(service::KeyRange keys, std::uint64_t time_ms);
  Status AddEvent(std::string_view key, const WriteTrace::Event& event);
  Result<WriteTrace> TraceOf(std::string_view key) const;

  Reading reading_;
  const KeyMatcher matcher_;
  std::uint64_t timeline_ = 0;
  std::map<cluster::ShardNumber, Cursor> cursors_;
  bool lacks_writes_ = false;
  std::optional<Db> traces_;  // by stored key
  std::deque<DeletedRange> ranges_;
  service::RangeIndex range_index_;  // has the indexes of `ranges_`, and points into it
};

}  // namespace beachdb::history
