// A VersionEdit is one atomic change to the set of live tables, made by a flush, a compaction or a
// recovery. It is stored as one record of the MANIFEST, as specified in
// docs/reference/formats/manifest.md.
//
// It is plain data, which any thread may copy and read.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "manifest/file_metadata.h"

namespace beachdb {

// File numbers stay below this limit, so that a counter of them cannot overflow.
inline constexpr std::uint64_t kMaxFileNumber = std::uint64_t{1} << 62;

struct VersionEdit {
  struct Added {
    int level = 0;
    FileMetadata file;
    friend bool operator==(const Added&, const Added&) = default;
  };
  struct Removed {
    int level = 0;
    std::uint64_t number = 0;
    friend bool operator==(const Removed&, const Removed&) = default;
  };

  // All data of the logs with a smaller number is in tables.
  std::optional<std::uint64_t> log_number;
  // Every file number handed out so far is smaller than this.
  std::optional<std::uint64_t> next_file_number;
  // No seqno in any table is greater than this. The records in the logs continue from it without a
  // gap.
  std::optional<Seqno> last_seqno;
  // The index in the caller's external log (WriteOptions::applied_index) up to which all writes are
  // in tables.
  std::optional<std::uint64_t> durable_index;
  std::vector<Added> added;
  std::vector<Removed> removed;  // takes effect before `added`

  friend bool operator==(const VersionEdit&, const VersionEdit&) = default;
};

// Sorts the added tables into the order in which they are encoded. Tables that need the longer
// kAddedWithMore field come last.
void SortAdded(VersionEdit& edit);
// Returns the encoded edit. Equal edits have equal encodings, and unset fields take no space.
// REQUIRES: SortAdded has been called on the edit.
std::string EncodeVersionEdit(const VersionEdit& edit);
// Decodes an edit. Returns kCorruption with the field and offset if it is malformed, or
// kNotSupported for an unknown field that must not be ignored. It checks every limit in
// docs/reference/formats/manifest.md, so any decoded edit can be encoded again. Memory use is at
// most a small multiple of the input size.
Result<VersionEdit> DecodeVersionEdit(std::string_view bytes);

}  // namespace beachdb
