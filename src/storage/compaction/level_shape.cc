#include "compaction/level_shape.h"

#include <algorithm>
#include <numeric>

#include "compaction/value_gc_picker.h"

namespace beachdb {
namespace {

using LevelBytes = std::array<std::uint64_t, kLevels>;

// These thresholds decide how many levels are in use. When the highest level below level 0 grows
// beyond kAddLevelAbove * base_size, a new level is added above it. The new level is removed again
// only when the level below it shrinks to kKeepLevelAbove * base_size. The gap between the two
// thresholds prevents a level from being added and emptied repeatedly when the database size
// fluctuates.
constexpr std::uint64_t kAddLevelAbove = 3;
constexpr std::uint64_t kKeepLevelAbove = 2;

// The minimum number of tombstones and obsolete versions that justifies a compaction to drop them.
constexpr std::uint64_t kDeadMin = 2048;
// A file of at least this many bytes is worth rewriting if more than half of its entries are
// overwritten or range-deleted values, even if there are fewer than kDeadMin such entries.
constexpr std::uint64_t kDeadBytesMin = 32u << 10;

void SetTargets(const LevelBytes& bytes, const CompactionLimits& limits, LevelShape& shape) {
  int first = 1;  // first level after level 0 that holds data
  while (first < kBottomLevel && bytes[first] == 0) ++first;
  int level = kBottomLevel;
  std::uint64_t size = *std::max_element(bytes.begin() + 1, bytes.end());
  while (level > 1) {
    const std::uint64_t mark = first < level ? kKeepLevelAbove : kAddLevelAbove;
    if (size <= mark * limits.base_size) break;
    size = std::max(size / static_cast<std::uint64_t>(limits.growth), limits.base_size);
    shape.target_bytes[--level] = size;
  }
  // Send level 0's output no deeper than the first level that holds data. Otherwise, newer data
  // would end up below older data.
  shape.base_level = std::min(level, first);
}

void SetScores(const Version& version, const LevelBytes& bytes, const CompactionLimits& limits,
               LevelShape& shape) {
  // Level 0's score depends on its number of tables. A table that is mostly tombstones counts
  // twice, because scans must skip both the tombstones and the data that they hide.
  const auto heavy = std::count_if(version.levels[0].begin(), version.levels[0].end(),
                                   [](const FileRef& file) { return IsMostlyTombstones(*file); });
  const double runs = static_cast<double>(version.levels[0].size()) + static_cast<double>(heavy);
  const double base_size = static_cast<double>(limits.base_size);
  shape.score[0] = std::max(runs / limits.level0_files, static_cast<double>(bytes[0]) / base_size);
  for (int level = 1; level < kBottomLevel; ++level) {
    if (bytes[level] == 0) continue;
    const double held = static_cast<double>(bytes[level]);
    const double target = static_cast<double>(shape.target_bytes[level]);
    // A target of 0 means that the level is no longer needed. Give such a level a score above 1, so
    // that it keeps being compacted until it is empty.
    shape.score[level] = target > 0 ? held / target : 1 + held / base_size;
  }
}

// Returns an estimate of the bytes that compactions must write to bring every level within its
// target size. The estimate assumes that each level's excess bytes are compacted into the next
// level, which also rewrites a proportional share of that next level.
// A compaction copies references without their values, so only the size of the tables is counted.
std::uint64_t Debt(const Version& version, const LevelBytes& weights,
                   const CompactionLimits& limits, const LevelShape& shape) {
  double debt = 0;
  double incoming = 0;
  if (shape.score[0] >= 1) {
    incoming = static_cast<double>(weights[0]);
    debt = incoming + static_cast<double>(weights[shape.base_level]);
  }
  for (int level = shape.base_level; level < kBottomLevel; ++level) {
    const double held = static_cast<double>(weights[level]) + incoming;
    incoming = std::max(0.0, held - static_cast<double>(shape.target_bytes[level]));
    if (incoming == 0) continue;
    const double ratio = static_cast<double>(weights[level + 1]) / held;
    debt += incoming * (1 + std::min(ratio, static_cast<double>(limits.growth)));
  }
  if (debt > 0 && !version.values.empty()) {
    const std::uint64_t weight = std::accumulate(weights.begin(), weights.end(), std::uint64_t{0});
    const std::uint64_t size = weight - ValueTotals::Of(version.values).live.bytes;
    debt *= static_cast<double>(size) / static_cast<double>(weight);
  }
  return static_cast<std::uint64_t>(debt);
}

std::uint64_t Tombstones(const FileMetadata& file) {
  return file.tombstones + file.range_tombstones;
}

}  // namespace

bool IsMostlyTombstones(const FileMetadata& file) {
  const std::uint64_t tombstones = Tombstones(file);
  return tombstones >= kDeadMin && tombstones > file.entries / 2;
}

bool IsMostlyDead(const FileMetadata& file) {
  const std::uint64_t kept = file.old_versions() + file.range_deleted;
  if (kept > file.entries / 2 && file.weight() >= kDeadBytesMin) return true;
  const std::uint64_t dead = Tombstones(file) + kept;
  return dead >= kDeadMin && dead > file.entries / 2;
}

bool IsMostlyEnded(const FileMetadata& file, std::uint64_t now) {
  const std::uint64_t ended = file.EndedBy(now);
  return ended > 0 && ended >= file.entries / 2;
}

std::uint64_t NextEnding(const FileMetadata& file, std::uint64_t now) {
  if (!file.endings.has_value()) return 0;
  for (const std::uint64_t next : {file.endings->middle, file.endings->last}) {
    if (next > now && IsMostlyEnded(file, next)) return next;
  }
  return 0;
}

bool IsMergeMostlyDead(const std::vector<FileRef>& runs, const std::vector<FileRef>& below) {
  std::uint64_t tombstones = 0;
  for (const FileRef& file : runs) tombstones += file->tombstones;
  if (tombstones < kDeadMin) return false;
  std::uint64_t entries = 0;
  for (const auto* files : {&runs, &below}) {
    for (const FileRef& file : *files) entries += file->entries;
  }
  return 4 * tombstones >= entries;
}

LevelShape ShapeOf(const Version& version, const CompactionLimits& limits) {
  LevelBytes bytes;
  for (int level = 0; level < kLevels; ++level) bytes[level] = WeightOf(version.levels[level]);
  LevelShape shape;
  SetTargets(bytes, limits, shape);
  SetScores(version, bytes, limits, shape);
  shape.debt_bytes = Debt(version, bytes, limits, shape) + ValueGcDebt(version);
  return shape;
}

}  // namespace beachdb
