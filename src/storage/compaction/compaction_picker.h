// Decides what to compact next. It does no I/O. It takes a version and the set of files that
// running compactions use, and returns a plan.
//
// Compaction is leveled, and level_shape.h computes each level's target size. A "run" is one table
// of level 0. The picker tries the following, in order:
//   1. Drop tables that hold only tombstones and expired values and hide nothing. This comes first
//      because it needs no free disk space.
//   2. Compact the level that is furthest above its target. From level 0, take the oldest run and
//      all runs that overlap it. From a deeper level, take the file with the least overlap per
//      byte with the next level. Every eighth time, take the next file in key order instead, so
//      that every file is compacted eventually.
//   3. Compact files that are mostly tombstones, and level 0 if it deletes much of the data below
//      it. Otherwise, a scan of a queue would have to skip everything ever removed from it. Also
//      compact files that are mostly expired values, or old versions kept for released snapshots.
//   4. Compact level 0 if its tables are slowing down reads enough to justify it (ReadsAsk).
// The least-overlap rule and the key-order cursor come from LevelDB and RocksDB.
//
// Thread safety: not thread-safe.
// Limits: a plan reads up to about 12 times table_size. A plan for level 0 takes up to four times
// base_size from that level.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "compaction/level_shape.h"
#include "manifest/version.h"

namespace beachdb {

// A key range [begin, end) in which all versions up to `seqno` are deleted for every current and
// future reader.
struct DeletedRange {
  std::string begin;
  std::string end;
  Seqno seqno = 0;
};

enum class PlanWork : std::uint8_t {
  kMerge,
  kMove,  // moves one input that overlaps nothing in the output level, without reading it
  // Removes the input files without reading them. This is used for files that hold only tombstones
  // and expired values, when no older data overlaps them.
  kDrop,
  kExamine,  // reads one input to record its expiry times, which are not yet known
  kValueGc,  // rewrites or removes value tables (value_gc_picker.h); both levels are kNoLevel
};

struct CompactionPlan {
  int input_level = 0;
  // The level that receives the output. Usually this level is deeper than input_level, and all
  // levels between the two are empty. The two levels are equal when a file is rewritten only to
  // drop obsolete entries, and when small level 0 tables are merged into one.
  int output_level = 0;
  std::vector<FileRef> inputs;       // from input_level, in the version's order
  std::vector<FileRef> overlapping;  // from output_level, in key order
  // The overlapping files in level output_level + 1. Their boundaries influence where the output is
  // split into tables.
  std::vector<FileRef> grandparents;
  // True if no file below output_level overlaps the plan's user keys. A tombstone that no snapshot
  // needs can then be dropped.
  bool bottommost = false;
  PlanWork work = PlanWork::kMerge;
  // Key ranges to remove from the input files. The range tombstones that deleted these ranges are
  // stored in newer files outside this compaction (background/range_deleted_tables.h). The
  // compaction drops the entries in these ranges, but does not copy the range tombstones to its
  // output.
  std::vector<DeletedRange> deleted;
  // If true, the compaction rewrites its single input file in the same level, and drops the entries
  // that other tables have made obsolete (background/version_finder.h).
  bool drop_obsolete = false;
  // The compression of a garbage collection's output, if it is not Options::compression.
  std::optional<Compression> value_compression;
  bool frees_values = false;  // true if the purpose of a garbage collection is to free disk space
  double score = 0;
  bool EmptiesLevel0() const { return input_level == 0 && output_level > 0; }
  // Why the plan was chosen. docs/internals/formats/events.md lists the reasons.
  const char* reason = "";
};

// Says which compaction of level 0, if any, is justified by its effect on reads. A compaction is
// justified once the extra time that reads have spent searching level 0 reaches the estimated cost
// of that compaction (tree/read_debt.h).
enum class ReadsAsk : std::uint8_t {
  kNothing,
  kFewerRuns,  // merge the small level 0 tables into one table, which stays in level 0
  kNoRuns,     // compact level 0 into the level below, even if it has only a few tables
};

// Returns small level 0 tables that are cheap to merge into one table (ReadsAsk::kFewerRuns), or an
// empty list. A non-empty result has at least two tables, which are consecutive in age. Their total
// size is at most limits.table_size. The total is also only a small fraction of the combined size
// of level 0 and the level below.
std::vector<FileRef> SmallRuns(const Version& version, const CompactionLimits& limits);

// Selects the files of one level for a manual compaction.
struct RangeToCompact {
  int level = 0;
  const std::string_view* from = nullptr;  // both bounds are inclusive; nullptr means no bound
  const std::string_view* to = nullptr;
  Seqno newest = kMaxSeqno;  // level 0 tables whose seqnos are all greater than this are skipped
  std::uint64_t now = 0;     // current time for TTL checks, in seconds; 0 if nothing has expired
};
struct RangeStep {
  std::optional<CompactionPlan> plan;  // nullopt if nothing is left to do
  // True if running compactions use files that the plan needs. The caller should wait and ask
  // again.
  bool busy = false;
};

class CompactionPicker {
 public:
  explicit CompactionPicker(CompactionLimits limits);

  // Returns the most urgent compaction, or nullopt if nothing is due or the files that it needs are
  // busy.
  //
  // `busy` holds the numbers of the files (inputs and overlapping) that running compactions use. A
  // plan never includes those files, so it never writes to a key range of a level that a running
  // compaction is writing to.
  //
  // `oldest_snapshot` is the seqno of the oldest live snapshot, or the seqno of the latest visible
  // write if there are no snapshots. Overwritten and deleted entries up to that seqno can be
  // dropped. Pass 0 if it is unknown. No file is then rewritten in place to drop old versions or
  // tombstones.
  //
  // `reads_ask` selects the level 0 compaction to run if nothing else is due. `now` is the current
  // time for TTL checks, in seconds. If it is 0, nothing counts as expired.
  std::optional<CompactionPlan> Pick(const Version& version, const std::set<std::uint64_t>& busy,
                                     Seqno oldest_snapshot = 0,
                                     ReadsAsk reads_ask = ReadsAsk::kNothing,
                                     std::uint64_t now = 0);

  // Returns a compaction that an idle database can run to speed up future reads, or nullopt. The
  // level 0 tables are compacted into the level below if they are at least a third as large as the
  // data that they overlap in that level. Otherwise they are merged into one level 0 table, which
  // avoids rewriting the much larger level below. If the compaction into that level would be large,
  // only the tables that came from flushes are merged.
  std::optional<CompactionPlan> PickIdle(const Version& version,
                                         const std::set<std::uint64_t>& busy);

  // Returns a merge within level 0 if that level is full, and a table of `blocked` may keep it from
  // being compacted into the next level. The merge takes only tables that are newer than all
  // blocked ones. It keeps the number of tables below the limit at which writes stop.
  std::optional<CompactionPlan> PickAbove(const Version& version,
                                          const std::set<std::uint64_t>& blocked,
                                          const std::set<std::uint64_t>& busy);

  // Returns the next step of a manual compaction. A step normally compacts the files in `range`
  // from range.level into the next level that holds data. If no deeper level holds data, the step
  // rewrites a file within its own level instead. That happens only if the file has deleted,
  // overwritten or expired entries that can be dropped.
  RangeStep PickRange(const Version& version, const RangeToCompact& range,
                      const std::set<std::uint64_t>& busy, Seqno oldest_snapshot = 0);

 private:
  class Choice;  // holds the inputs and the logic of one call that picks a plan

  const CompactionLimits limits_;
  // For each level, the largest key of the file that round-robin selection last chose for
  // compaction. The next round-robin selection continues after that key.
  std::array<std::string, kLevels> cursor_;
  // The number of compactions chosen so far from each level.
  std::array<unsigned, kLevels> picks_{};
};

}  // namespace beachdb
