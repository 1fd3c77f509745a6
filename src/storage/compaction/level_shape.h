// Computes the target size of each level, and how far each level is from its target.
//
// Levels are sized from the bottom up. The deepest level is as large as the data, and each level
// above it is a tenth of the next. About nine tenths of the bytes are therefore in the bottom
// level, so versions that the upper levels have overwritten waste at most a tenth of the space. The
// highest level in use below level 0 is the "base level". This is like RocksDB's dynamic level
// sizing, with two differences:
//   - The base level's target is never less than base_size, the size of a full level 0. Compacting
//     level 0 then writes about twice the bytes that it takes from level 0, not ten times.
//   - A level is added only when the level below it exceeds three times base_size. Until then,
//     compacting level 0 directly into the existing level writes fewer bytes.
//
// The size of a level is its weight, which includes the separated values that it refers to.
// Otherwise a tree of references would be too small ever to be compacted, and only a compaction
// finds out which values are dead.
//
// All functions here are pure and cannot fail.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "manifest/version.h"

namespace beachdb {

// The sizes that govern compaction. A database derives them from its options (tree/sizes.h).
struct CompactionLimits {
  std::uint64_t table_size = 32u << 20;  // target size of an output file, in bytes
  std::uint64_t base_size = 128u << 20;  // minimum target size of the first level below level 0
  int growth = 10;                       // size ratio of adjacent levels
  int level0_files = 18;                 // number of level 0 tables that triggers a compaction
  // These two flags say whether a table may move to a deeper level without being rewritten. A move
  // is allowed only if the destination level uses the same compression as the source level.
  bool move_level0 = false;    // allows moves out of level 0, which is never compressed
  bool move_to_bottom = true;  // allows moves into the last level, whose compression may differ
};

inline constexpr int kBottomLevel = kLevels - 1;
// Limits how much data a new table may overlap in the next deeper level, in multiples of
// table_size. To stay near this limit, a compaction splits its output into more tables, or rewrites
// a file instead of just moving it down. The limit keeps the later compaction of each new table
// from becoming huge.
inline constexpr std::uint64_t kGrandparentTables = 10;

// The target size and the compaction score of each level, for one version.
struct LevelShape {
  int base_level = kBottomLevel;  // the level that level 0 is compacted into
  // The target size of each level, in bytes. It is 0 for level 0, for unused levels, and for the
  // bottom level, which has no size limit.
  std::array<std::uint64_t, kLevels> target_bytes{};
  std::array<double, kLevels> score{};  // a level needs a compaction if its score is 1 or more
  std::uint64_t debt_bytes = 0;         // estimated bytes that compactions must still write
};
LevelShape ShapeOf(const Version& version, const CompactionLimits& limits);

// Returns whether more than half of the file's entries are tombstones, and there are enough of them
// to slow down a scan. Entries that a range tombstone deletes do not count here, because
// background/range_deleted_tables.h handles them.
bool IsMostlyTombstones(const FileMetadata& file);
// Returns whether the file is worth rewriting because of its obsolete entries, which are
// tombstones, overwritten versions and range-deleted entries. These must make up more than half of
// the file's entries, and must be numerous enough to justify the work. Overwritten and
// range-deleted entries were kept only for snapshots, so a rewrite drops them once no snapshot
// needs them.
bool IsMostlyDead(const FileMetadata& file);
// Returns whether at least half of the file's entries have expired by `now`. Expiry applies to
// every reader, regardless of snapshots.
bool IsMostlyEnded(const FileMetadata& file, std::uint64_t now);
// Returns the next time after `now` at which the file becomes worth compacting because its entries
// expire, or 0 if there is no such time. Only the file's median and latest expiry times are
// considered. IsMostlyEnded is true for the file at the returned time.
std::uint64_t NextEnding(const FileMetadata& file, std::uint64_t now);
// Returns whether compacting the level 0 tables `runs` into the files `below` would drop at least
// half of the input entries. The estimate assumes that each tombstone deletes one entry, and that
// both the tombstone and the entry are dropped. Such a compaction is cheap, because it reads at
// most four entries per tombstone. It also frees disk space and speeds up scans.
bool IsMergeMostlyDead(const std::vector<FileRef>& runs, const std::vector<FileRef>& below);

}  // namespace beachdb
