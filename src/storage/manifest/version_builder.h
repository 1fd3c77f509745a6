// Applies a sequence of edits to a version to produce the next version.
//
// Each edit is checked. A table can be removed only if it is live, and added only if it is not. An
// added table must also not overlap its two neighbours in the level (see CheckNeighbours). Removing
// a table cannot create an overlap, so these checks are enough to keep the whole version valid,
// except for the counts of live values. Those agree only after a complete change, which may span
// several records of a snapshot, so the caller checks them (CheckValueCounts).
//
// Thread safety: not thread-safe.
// Errors: returns kCorruption and names the tables involved. After an error, discard the builder.
#pragma once

#include <cstdint>
#include <unordered_map>
#include <vector>

#include "beachdb/result.h"
#include "manifest/version.h"
#include "manifest/version_edit.h"

namespace beachdb {

class VersionBuilder {
 public:
  VersionBuilder() = default;
  explicit VersionBuilder(const Version& base);

  // Applies the edit's removals and then its additions, so that one edit can move a table to
  // another level.
  Status Apply(const VersionEdit& edit);

  const Version& version() const { return version_; }
  VersionRef Finish() &&;

 private:
  Status Remove(const VersionEdit::Removed& removed);
  Status Add(const VersionEdit::Added& added);
  Status RemoveValues(std::uint64_t number);
  Status AddValues(const ValueTable& table);
  Status DropReferences(std::uint64_t origin, const ValueCount& count);

  // Returns the position of `file` in the sorted list of tables in `level`. If the level does not
  // contain `file`, returns the position at which `file` must be inserted to keep the list sorted.
  std::vector<FileRef>::iterator PlaceOf(int level, const FileMetadata& file);

  struct Live {
    int level = 0;
    const FileMetadata* file = nullptr;  // owned by version_
  };

  Version version_;
  std::unordered_map<std::uint64_t, Live> live_;  // keyed by table number
  // The first origin of each value table, keyed by table number.
  std::unordered_map<std::uint64_t, std::uint64_t> first_origins_;
};

}  // namespace beachdb
