// A Version lists the live tables of each level at one moment. It is immutable, and every change
// creates a new one.
//
// A version has five invariants. CheckVersion checks all but the third, on every recovery and in
// test builds.
//   1. Level 0 holds flushed tables, newest first. Their seqno ranges are disjoint and descending.
//   2. In each deeper level, the files are sorted by key and their user key ranges are disjoint.
//      All versions of a key in that level are therefore in one file.
//   3. For any user key, every version in a shallower level is newer than those in deeper levels.
//   4. The value tables are sorted by their intervals of origins, which are disjoint.
//   5. The value tables hold exactly as many live values and bytes as the levels refer to.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "manifest/file_metadata.h"
#include "manifest/value_table.h"

namespace beachdb {

inline constexpr int kLevels = 7;
inline constexpr int kNoLevel = -1;  // stands for the level of a value table

struct Version {
  std::array<std::vector<FileRef>, kLevels> levels;
  std::vector<ValueTable> values = {};

  // Returns the tables of all levels, followed by the value tables.
  std::vector<FileRef> AllFiles() const;
  // Returns the position in `values` of the table that serves `origin`, or values.size() if there
  // is none.
  std::size_t FindOrigin(std::uint64_t origin) const;
  // Returns the highest origin that a value table serves, or 0 if there is no value table.
  std::uint64_t LastOrigin() const { return values.empty() ? 0 : values.back().last_origin; }
  // Returns the value tables whose files are among `files`, in the order of their origins.
  std::vector<ValueTable> ValueTablesOf(const std::vector<FileRef>& files) const;
  std::uint64_t LevelBytes(int level) const;
  // Returns whether `file` is in `level`.
  bool Holds(int level, const FileMetadata& file) const;
  // Returns the deepest level that holds a file, or 0 if there is none.
  int DeepestLevel() const;
  // Returns the files of `level` whose key range overlaps [from, to]. A nullptr bound means no
  // limit on that side.
  std::vector<FileRef> Overlapping(int level, const std::string_view* from,
                                   const std::string_view* to) const;
};

// Returns the total size of `files` in bytes.
std::uint64_t SizeOf(const std::vector<FileRef>& files);
// Returns the total size of `files` and of the separated values that they refer to.
std::uint64_t WeightOf(const std::vector<FileRef>& files);

using VersionRef = std::shared_ptr<const Version>;

// Returns whether `a` is listed before `b` in `level`. Level 0 is ordered newest first, and the
// other levels by key.
bool ComesBefore(int level, const FileMetadata& a, const FileMetadata& b);
// Checks that two adjacent files of a level are in order and do not overlap. Level 0 files are
// compared by seqno range, and deeper files by key range. Returns kCorruption, naming both files,
// if the check fails.
Status CheckNeighbours(int level, const FileMetadata& first, const FileMetadata& second);
// Returns kCorruption unless the value tables hold as many live values as the levels refer to.
Status CheckValueCounts(const Version& version);
// Runs CheckNeighbours on every pair of adjacent files in every level, and then CheckValueCounts.
// Returns the first error.
Status CheckVersion(const Version& version);

}  // namespace beachdb
