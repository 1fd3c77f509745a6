// Computes the target size of each level, and how far each level is from its target.
//
// Levels are sized from the bottom up. The deepest level is as large as the data, and each level
// above it is a tenth of the next. About nine tenths of the bytes are therefore in the bottom
// level, and the dead versions that upper levels cause take at most a tenth of the space. The
// highest level in use below level 0 is the "base level". This is like RocksDB's dynamic level
// sizing, with two differences:
//   - The base level's target is never less than base_size, the size of a full level 0. Compacting
//     level 0 then writes about twice the bytes that it takes from level 0, not ten times.
//   - A level is added only when the level below it exceeds three times base_size. Until then,
//     compacting level 0 directly into that level writes less.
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
  std::uint64_t base_size = 128u << 20;  // minimum target size of the base level
  int growth = 10;                       // size ratio of adjacent levels
  int level0_files = 16;                 // level 0 is compacted at this many runs
  // Whether a table may move to a deeper level without being rewritten. That is allowed only if the
  // destination uses the same compression.
  bool move_level0 = false;    // out of level 0, which is never compressed
  bool move_to_bottom = true;  // into the deepest level, which may have its own compression
};

inline constexpr int kBottomLevel = kLevels - 1;
// The most data that a table may overlap in the level below its own, in multiples of table_size.
// These are the "grandparents" of the compaction that writes it. Beyond this limit an output is
// split, or a move is refused, so that the table's later compaction does not become huge.
inline constexpr std::uint64_t kGrandparentTables = 10;

// The target size and the compaction score of each level, for one version.
struct LevelShape {
  int base_level = kBottomLevel;  // the level that level 0 is compacted into
  // The target is 0 for level 0, for unused levels, and for the bottom level, which has no limit.
  std::array<std::uint64_t, kLevels> target_bytes{};
  std::array<double, kLevels> score{};  // a level is due for compaction at 1 or more
  std::uint64_t debt_bytes = 0;         // estimated bytes that compactions must still write
};
LevelShape ShapeOf(const Version& version, const CompactionLimits& limits);

// Returns whether more than half of the file's entries are tombstones, and there are enough of them
// to slow down a scan. Entries that a range tombstone deletes do not count here, because
// background/range_deleted_tables.h handles them.
bool IsMostlyTombstones(const FileMetadata& file);
// Works like IsMostlyTombstones, but also counts entries that were kept only for a snapshot: old
// versions and range-deleted entries. A rewrite drops them once no snapshot needs them.
bool IsMostlyDead(const FileMetadata& file);
// Returns whether at least half of the file's entries have expired by `now`. Expiry applies to
// every reader, regardless of snapshots.
bool IsMostlyEnded(const FileMetadata& file, std::uint64_t now);
// Returns the next time after `now` at which more of the file's entries expire and IsMostlyEnded is
// true, or 0 if there is no such time.
std::uint64_t NextEnding(const FileMetadata& file, std::uint64_t now);
// Returns whether compacting `runs` into the files `below` would drop at least half of the entries
// that it reads. It assumes that each tombstone deletes one entry and that both are dropped. With
// this rule, each deletion causes at most four entries to be read, and deleted data does not keep
// slowing down scans or using disk space.
bool IsMergeMostlyDead(const std::vector<FileRef>& runs, const std::vector<FileRef>& below);

}  // namespace beachdb
