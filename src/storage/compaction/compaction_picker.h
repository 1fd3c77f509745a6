// Decides what to compact next. Pure: a version and what is already running go in, a plan comes
// out.
//
// Leveled; how large each level should be is in level_shape.h. The level furthest above its target
// goes first. Out of level 0 go all runs that overlap, the oldest among them. Out of a deeper level
// goes the file with the least overlap below it per byte, and every eighth time the next in key
// order, so that every file gets its turn. When no level is due, files that are mostly tombstones
// go, and level 0 where it deletes much of what lies below it, so that a queue does not have to be
// scanned past everything that was ever taken from it; and files that are mostly versions which a
// snapshot, since released, had kept, or values that have ended. Before all else go tables of which
// nothing is left: that takes no room.
//
// Thread safety: none. Limits: a plan moves about 12 tables, level 0 up to four base sizes.
// Source: least overlap and the cursor are LevelDB's and RocksDB's.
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

// Keys [begin, end) of which every version up to `seqno` is deleted for everybody who may ever ask.
struct DeletedRange {
  std::string begin;
  std::string end;
  Seqno seqno = 0;
};

enum class PlanWork : std::uint8_t {
  kMerge,
  kMove,  // one input, nothing below it: the file moves down without being read
  // Nobody sees anything of the inputs, nor needs it to hide something: they go without being read.
  kDrop,
  kExamine,  // one input: when its values end is not known, and is read and noted
};

struct CompactionPlan {
  int input_level = 0;
  // Deeper than input_level, and every level between the two is empty. Equal to it when files are
  // rewritten in place to drop what is dead in them; and in level 0, when small runs become one.
  int output_level = 0;
  std::vector<FileRef> inputs;        // of input_level, in the order of the version
  std::vector<FileRef> overlapping;   // of output_level, in key order
  std::vector<FileRef> grandparents;  // of output_level + 1: outputs are cut at their overlap
  // True: no file of a deeper level than output_level overlaps any of this in user keys, so a
  // tombstone that no snapshot needs has done its work.
  bool bottommost = false;
  PlanWork work = PlanWork::kMerge;
  // What files above the inputs delete of them (background/range_deleted_tables.h): the plan drops
  // it, and leaves the deletion where it is.
  std::vector<DeletedRange> deleted;
  // The one input is rewritten in place, without the entries that other tables make obsolete
  // (background/version_finder.h).
  bool drop_obsolete = false;
  double score = 0;
  bool EmptiesLevel0() const { return input_level == 0 && output_level > 0; }
  const char* reason = "";  // "level 0 runs", "level size", "tombstones", "old versions", "reads",
                            // "ended values", "unknown ends", "deleted ranges", "nothing left",
                            // "idle", "manual", "dead bytes"
};

// What reads have paid enough for (tree/read_debt.h).
enum class ReadsAsk : std::uint8_t {
  kNothing,
  kFewerRuns,  // the small runs of level 0 merged with each other
  kNoRuns,     // level 0 merged into the base level, however few its runs are
};

// The runs of level 0 that reads may have merged with each other: side by side in age, at least
// two, and together small, beside one table and beside the merge with the base level. Empty: there
// are none.
std::vector<FileRef> SmallRuns(const Version& version, const CompactionLimits& limits);

// What a manual compaction is to take out of one level.
struct RangeToCompact {
  int level = 0;
  const std::string_view* from = nullptr;  // inclusive, both; nullptr: no bound
  const std::string_view* to = nullptr;
  Seqno newest = kMaxSeqno;  // runs of level 0 that are newer as a whole are not meant
  std::uint64_t now = 0;     // by the expiry clock; 0: nothing has ended
};
struct RangeStep {
  std::optional<CompactionPlan> plan;  // nullopt: there is nothing (more) to do
  bool busy = false;                   // running compactions have files of it: wait, and ask again
};

class CompactionPicker {
 public:
  explicit CompactionPicker(CompactionLimits limits);

  // `busy`: numbers of files that running compactions use (inputs and overlapping); a plan never
  // touches them, and so never writes into a key range of a level that a running one writes into.
  // nullopt: nothing is due, or all of it is busy.
  //
  // `reads_ask`: what is done when nothing else is due.
  //
  // `oldest_snapshot`: the seqno of the oldest live snapshot, or the visible one when there is
  // none: what is dead up to it can be dropped. 0, not known: nothing is rewritten in place.
  //
  // `now`: by the expiry clock; 0: nothing has ended.
  std::optional<CompactionPlan> Pick(const Version& version, const std::set<std::uint64_t>& busy,
                                     Seqno oldest_snapshot = 0,
                                     ReadsAsk reads_ask = ReadsAsk::kNothing,
                                     std::uint64_t now = 0);

  // What an idle database does for its next readers. The runs of level 0 go into the level below if
  // that has no more bytes than they; else they become one, which costs the same however large it
  // is.
  std::optional<CompactionPlan> PickIdle(const Version& version,
                                         const std::set<std::uint64_t>& busy);

  // The first step of a manual compaction out of a level into the next one that holds data; out of
  // the deepest, a rewrite of files whose dead entries can be dropped.
  RangeStep PickRange(const Version& version, const RangeToCompact& range,
                      const std::set<std::uint64_t>& busy, Seqno oldest_snapshot = 0);

 private:
  class Choice;  // the part of a decision that looks at one version

  const CompactionLimits limits_;
  std::array<std::string, kLevels> cursor_;  // the largest key of the last file that had its turn
  std::array<unsigned, kLevels> picks_{};    // out of each level
};

}  // namespace beachdb
