// Works out which times of a log can be restored, from its base records, its gap events and a few
// headers of segments. A survey reads no piece and no batch, so only verify.h can tell whether
// those are intact.
//
// The survey finds a gap by its event. Pruning must therefore keep that event for as long as it
// keeps a base whose position is before the gap's end.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "archive/catalog.h"
#include "archive/clock_steps.h"
#include "beachdb/result.h"

namespace beachdb::archive {

// A base record without its list of files.
struct BaseSummary {
  std::uint64_t number = 0;
  std::uint64_t position = 0;
  // The earliest time that can be restored from this base. It is the record's time, unless the
  // next gap or step of the clock begins before that time.
  std::uint64_t time_ms = 0;
  std::uint64_t segment = 0;
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
  std::uint64_t new_bytes = 0;  // the part of `bytes` that was uploaded for this base
  bool is_inherited = false;    // see shard_logs.h; its time is that of the parent's seal
  // The backup of a sharded cluster has this list, and its sizes are the sums of the shards.
  std::optional<ShardList> sharded = {};
};

// A span of time, including both ends, in which every moment can be restored. If the clock has
// stepped, the span reaches from the earliest to the latest time that it has shown.
struct RestorableRange {
  std::uint64_t from_ms = 0;
  std::uint64_t to_ms = 0;
  std::uint64_t first_base = 0;
  std::uint64_t last_base = 0;
  // The `after` of the gap that ends the range. A range without one reaches the end of the log.
  std::optional<std::uint64_t> gap = {};

  friend bool operator==(const RestorableRange&, const RestorableRange&) = default;
};

struct ObjectProblem {
  std::string object;   // the name in the store
  std::string message;  // a complete message, which includes that name
};

// The positions (after, last] of a log, whose segments are missing or have a damaged header.
struct SegmentHole {
  LogId log;
  std::uint64_t after = 0;
  std::uint64_t last = 0;     // is UINT64_MAX if no segment follows
  std::uint64_t time_ms = 0;  // the last time that a restore reaches before the hole
};

// A base that cannot be restored, with the first piece that it lacks.
struct MissingPiece {
  LogId log;
  std::uint64_t base = 0;
  std::string name;
};

// Holds the results of missing_segments.h and missing_pieces.h.
struct MissingObjects {
  std::vector<SegmentHole> holes = {};
  std::vector<MissingPiece> pieces = {};
};

struct LogSurvey {
  LogDescription description;
  std::vector<BaseSummary> bases;  // the usable and readable ones, oldest first
  // The `after` of the head, and the newest header that can be read.
  std::optional<std::uint64_t> last_segment;
  std::optional<SegmentHeader> head;
  std::vector<SegmentHeader> gaps;  // those that end after the oldest base, in the log's order
  std::vector<ClockStep> steps;     // those from the oldest base on, in the log's order
  // The ranges are in the log's order. Their times can overlap after a wrong clock.
  std::vector<RestorableRange> ranges;
  std::vector<ObjectProblem> problems;
  // If the first base is inherited, the logs of the ancestors extend its range back to this time.
  std::uint64_t inherited_from_ms = 0;
  // The inherited base is omitted only because the parent's log has not reached its seal yet.
  bool awaits_parent = false;

  // Returns the start of the last range, including the ancestors' logs, or 0 if there is no range.
  std::uint64_t latest_from_ms() const;
  // Returns the time of the last write or base, or that of the log's creation if it has neither.
  std::uint64_t end_ms() const;
  // These functions return the time and the position of the last state in one of the ranges.
  std::uint64_t EndOf(const RestorableRange& range) const;
  std::uint64_t LastPositionOf(const RestorableRange& range) const;
  // Returns whether the log holds one shard of the backups that the log 0 of its timeline lists.
  bool is_shard_of_backups() const;
};

// Surveys a log, and reads each of its base records for that. Damaged and missing objects are
// listed in the result. If the description is one of them, the survey infers its fields, and
// leaves `database` empty. An error comes from the store, or is kNotSupported for a newer format.
// An inherited base is usable only if a survey of the parent's log reaches the seal.
// Each missing object becomes a problem. A hole ends a range as a gap does, and a base that lacks a
// piece is omitted.
Result<LogSurvey> SurveyLog(const LogCatalog& catalog, const MissingObjects& missing = {});

// Surveys all logs, or those of one timeline, in the order of their creation. This includes a log
// that has lost its description. A backup that has lost a shard is a problem of the log 0.
Result<std::vector<LogSurvey>> SurveyArchive(objects::ObjectStore& store,
                                             std::optional<std::uint64_t> timeline = {},
                                             const MissingObjects& missing = {});

struct FoundShardBase {
  const LogSurvey* log = nullptr;
  const BaseSummary* base = nullptr;
};

// Finds a shard of a backup in `logs`. Returns kCorruption if its record is lost or damaged.
Result<FoundShardBase> FindShardBase(std::span<const LogSurvey> logs, std::uint64_t timeline,
                                     const BaseSummary& backup, const ShardBase& shard);

struct EventList {
  std::vector<LogEvent> events;  // in the order of the log
  bool has_older = false;
};

// Returns the newest `count_max` events, apart from mass deletions. It omits an event that its
// segment's header does not confirm, and merges the events with the same position and kind into the
// earliest one.
Result<EventList> NewestEvents(const LogCatalog& catalog, std::size_t count_max);

}  // namespace beachdb::archive
