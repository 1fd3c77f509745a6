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
//   4. Compact level 0 if reads have asked for it (ReadsAsk).
// The least-overlap rule and the key-order cursor come from LevelDB and RocksDB.
//
// Thread safety: not thread-safe.
// Limits: a plan reads about 12 tables' worth of data, or up to four times base_size from level 0.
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
  // Removes the inputs without reading them. No reader can see their entries, and they hide
  // nothing.
  kDrop,
  kExamine,  // reads one input to record its expiry times, which are not yet known
};

struct CompactionPlan {
  int input_level = 0;
  // Usually deeper than input_level, and all levels between the two are empty. It equals
  // input_level when files are rewritten in place to drop dead entries, and when small runs of
  // level 0 are merged into one.
  int output_level = 0;
  std::vector<FileRef> inputs;        // from input_level, in the version's order
  std::vector<FileRef> overlapping;   // from output_level, in key order
  std::vector<FileRef> grandparents;  // from output_level + 1; used to split the outputs
  // True if no file below output_level overlaps the plan's user keys. A tombstone that no snapshot
  // needs can then be dropped.
  bool bottommost = false;
  PlanWork work = PlanWork::kMerge;
  // Ranges of the inputs that range tombstones in newer files delete
  // (background/range_deleted_tables.h). The compaction drops the covered entries and leaves those
  // tombstones where they are.
  std::vector<DeletedRange> deleted;
  // The one input is rewritten in place, without the entries that other tables make obsolete
  // (background/version_finder.h).
  bool drop_obsolete = false;
  double score = 0;
  bool EmptiesLevel0() const { return input_level == 0 && output_level > 0; }
  // Why the plan was chosen. One of "level 0 runs", "level size", "tombstones", "old versions",
  // "reads", "ended values", "unknown ends", "deleted ranges", "nothing left", "idle", "manual" and
  // "dead bytes".
  const char* reason = "";
};

// The compaction of level 0 that reads are asking for. Reads ask for one when the extra time they
// have spent on level 0 has reached its cost (tree/read_debt.h).
enum class ReadsAsk : std::uint8_t {
  kNothing,
  kFewerRuns,  // merge the small runs of level 0 into one
  kNoRuns,     // compact level 0 into the base level, however few runs it has
};

// Returns the runs of level 0 that ReadsAsk::kFewerRuns would merge, or an empty list. There are at
// least two, and they are adjacent in age. Together they are no larger than one table, and small
// compared with a compaction of level 0 into the base level.
std::vector<FileRef> SmallRuns(const Version& version, const CompactionLimits& limits);

// Selects the files of one level for a manual compaction.
struct RangeToCompact {
  int level = 0;
  const std::string_view* from = nullptr;  // both bounds are inclusive; nullptr means no bound
  const std::string_view* to = nullptr;
  Seqno newest = kMaxSeqno;  // skip level 0 runs that are entirely newer than this
  std::uint64_t now = 0;     // time on the expiry clock; 0 means that nothing has expired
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
  // `oldest_snapshot` is the seqno of the oldest live snapshot, or the visible seqno if there are
  // no snapshots. Dead entries up to that seqno can be dropped. Pass 0 if it is unknown, and no
  // file is then rewritten to drop old versions or tombstones in place.
  //
  // `reads_ask` selects the compaction to run if nothing else is due. `now` is the time on the
  // expiry clock, and 0 means that nothing has expired.
  std::optional<CompactionPlan> Pick(const Version& version, const std::set<std::uint64_t>& busy,
                                     Seqno oldest_snapshot = 0,
                                     ReadsAsk reads_ask = ReadsAsk::kNothing,
                                     std::uint64_t now = 0);

  // Returns a compaction that an idle database can run to speed up future reads, or nullopt. The
  // runs of level 0 are compacted into the level below if they overlap no more bytes there than
  // their own size. Otherwise they are merged into one run, at a cost that does not depend on the
  // size of the level below.
  std::optional<CompactionPlan> PickIdle(const Version& version,
                                         const std::set<std::uint64_t>& busy);

  // Returns the next step of a manual compaction from range.level into the next level that holds
  // data. For the deepest level with data, the step rewrites a file in place if it has dead entries
  // that can be dropped.
  RangeStep PickRange(const Version& version, const RangeToCompact& range,
                      const std::set<std::uint64_t>& busy, Seqno oldest_snapshot = 0);

 private:
  class Choice;  // makes one decision for one version

  const CompactionLimits limits_;
  // For each level, the largest key of the last file that was picked in key order.
  std::array<std::string, kLevels> cursor_;
  std::array<unsigned, kLevels> picks_{};  // number of picks from each level
};

}  // namespace beachdb
