// A VersionEdit is one atomic change to the set of live tables, made by a flush, a compaction or a
// recovery. It is stored as one record of the MANIFEST, as specified in
// docs/internals/formats/manifest.md.
//
// It is plain data, which any thread may copy and read.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "kv/internal_key.h"
#include "manifest/clock_record.h"
#include "manifest/file_metadata.h"
#include "manifest/value_table.h"

namespace beachdb {

// File numbers stay below this limit, so that the file number counter cannot overflow.
inline constexpr std::uint64_t kMaxFileNumber = std::uint64_t{1} << 62;

// Identifies a WAL file. The number alone does not, because the number of a file that is missing
// during a recovery may be assigned again.
struct LogId {
  std::uint64_t number = 0;
  std::uint64_t created_micros = 0;  // from the file's header
  friend std::strong_ordering operator<=>(const LogId&, const LogId&) = default;
};

// Lists WAL files whose writes have reached tables. Recovery needs this evidence to delete one.
struct FlushedLogs {
  std::uint64_t from = 0;   // The list says nothing about files with lower numbers.
  std::vector<LogId> logs;  // in ascending order
  friend bool operator==(const FlushedLogs&, const FlushedLogs&) = default;
};

// Describes a WAL file that has been given to a memtable.
struct UsedLog {
  std::uint64_t number = 0;
  std::uint64_t size = 0;  // The file has at least this many bytes.
  friend bool operator==(const UsedLog&, const UsedLog&) = default;
};

// RequiredLogs is the MANIFEST's record of the WAL. It lets recovery notice a WAL file that is
// missing, has lost durable writes, or belongs to another state of the database. The record states
// only facts that were already durable, so no crash can contradict it.
//
// It is plain data, which any thread may copy and read.
struct RequiredLogs {
  std::uint64_t newest = 0;  // No WAL file with a higher number holds a record.
  Seqno durable_seqno = 0;   // All writes up to this seqno are in synced WAL files or in tables.
  // The files that must exist, in ascending order. A file below the log number no longer counts.
  std::vector<UsedLog> used = {};
  friend bool operator==(const RequiredLogs&, const RequiredLogs&) = default;
};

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

  // The number of the oldest WAL file that recovery needs. The data of all WAL files with smaller
  // numbers has been flushed to tables.
  std::optional<std::uint64_t> log_number;
  // The next file number to assign. All file numbers that have been assigned so far are smaller.
  std::optional<std::uint64_t> next_file_number;
  // An upper bound on the seqnos in all tables. The seqnos of the unflushed WAL records continue
  // from this value without a gap.
  std::optional<Seqno> last_seqno;
  // This field is for applications that keep their own log, such as a Raft log. It holds the index
  // in that log (WriteOptions::applied_index) up to which all writes have been flushed to tables.
  std::optional<std::uint64_t> durable_index;
  std::vector<Added> added;
  std::vector<Removed> removed;  // removals are applied before additions
  // The changes to the value tables, which are applied in this order.
  std::vector<std::uint64_t> removed_values = {};  // file numbers
  std::vector<ValueTable> added_values = {};
  ReferenceCounts dropped_references = {};  // the values of these references are now dead
  // The WAL files to add to ManifestState::flushed_logs. An edit that sets log_number without this
  // field, as releases up to 0.4.0 do, discards that list.
  std::optional<FlushedLogs> flushed_logs = {};
  // Each of these fields replaces the field of the same name in ManifestState.
  std::optional<RequiredLogs> required_logs = {};
  std::optional<std::uint64_t> edit_count = {};  // only in a snapshot
  std::optional<ClockRecord> clock = {};

  friend bool operator==(const VersionEdit&, const VersionEdit&) = default;
};

// Returns all tables that `edit` adds, including value tables.
std::vector<const FileMetadata*> AddedFiles(const VersionEdit& edit);
// Sorts edit.added into the order that the encoding requires. Ingested tables and tables with range
// tombstones come last, because they are encoded with a higher field tag (kAddedWithMore).
void SortAdded(VersionEdit& edit);
// Returns the encoded edit. Equal edits have equal encodings, and unset fields take no space.
// REQUIRES: SortAdded has been called on the edit.
std::string EncodeVersionEdit(const VersionEdit& edit);
// Decodes and returns an edit. Returns kCorruption with the field and offset if the edit is
// malformed, or kNotSupported if it has a required field that this build does not know. The decoder
// checks every limit in docs/internals/formats/manifest.md, so any decoded edit can be encoded
// again. Memory use is at most a small multiple of the input size.
Result<VersionEdit> DecodeVersionEdit(std::string_view bytes);

}  // namespace beachdb
