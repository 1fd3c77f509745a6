// The results of Db::Explain, Db::ExplainScan and Db::History. They show the work that one read
// did, or list every stored version of one key.
//
// An explanation is recorded by the same code that runs Db::Get and Iterator, with tracing turned
// on. It therefore shows exactly what a real read does, and has the same side effects: it fills the
// block cache and is counted in Stats. The reported times include the overhead of tracing.
//
// Thread safety: these types are plain values with no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace beachdb {

// The outcome of looking for a key in one memtable or table.
enum class Finding : std::uint8_t {
  kNotAsked,      // It was not searched, because newer data had already decided the result.
  kRange,         // The key is outside the table's key range.
  kFilter,        // The Bloom filter showed that the key is not present.
  kAbsent,        // It was searched, but holds no version that is visible to the read.
  kValue,         // The newest visible version is a value.
  kTombstone,     // The newest visible version is a tombstone.
  kRangeDeleted,  // A range delete covers the key, and is newer than any version of the key.
  kExpired,       // The newest visible version is a value that has expired.
};

// Returns the name of `finding`. In the order of the enumerators, the names are "not asked", "out
// of range", "excused by its filter", "searched in vain", "value", "deletion", "range deletion" and
// "expired".
std::string FindingName(Finding finding);

// The step of a get that looked at one memtable.
struct ExplainedMemTable {
  bool active = false;  // false if the memtable is full and waiting to be flushed
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0;
  Finding finding = Finding::kNotAsked;
  std::uint64_t nanos = 0;
};

// The search in the data block that, according to the table's index, may hold the key.
struct ExplainedBlock {
  std::uint32_t number = 0;  // the block's position in the table, counted from 0
  std::uint32_t blocks = 0;  // the number of data blocks in the table
  std::uint64_t offset = 0;  // the block's offset in the file
  std::uint64_t bytes = 0;   // the block's size in the file
  bool cached = false;       // true on a block cache hit; false if the block was read from the file
  std::uint32_t entries = 0;   // the number of entries in the block
  std::uint32_t compared = 0;  // the number of key prefixes that the search compared
  std::uint32_t newer = 0;     // versions of the key that were skipped as newer than the snapshot
};

// The step of a get that looked at one table.
struct ExplainedTable {
  std::uint64_t number = 0;
  std::string smallest_key;
  std::string largest_key;
  Finding finding = Finding::kNotAsked;
  bool opened = false;  // true if this read had to open the table file
  std::optional<ExplainedBlock> block;
  std::uint64_t nanos = 0;
};

// The steps of a get in one level of the LSM tree.
struct ExplainedLevel {
  int level = 0;
  std::uint64_t files = 0;
  // For level 0, this lists every table, newest first. For a deeper level, it holds the one table
  // whose key range contains the key, if there is one.
  std::vector<ExplainedTable> tables;
};

// The trace of one get, returned by Db::Explain.
struct GetExplanation {
  std::string key;
  std::uint64_t snapshot = 0;                // the sequence number at which the key was read
  std::vector<ExplainedMemTable> memtables;  // newest first
  std::vector<ExplainedLevel> levels;        // only the levels that contain tables
  Finding answer = Finding::kAbsent;         // kValue, or the reason why there is no value
  // The sequence number of the version that decided the result, or 0 if no version was found.
  std::uint64_t seqno = 0;
  std::optional<std::string> value;
  std::uint64_t nanos = 0;  // the duration of the whole get, in nanoseconds

  // Returns the trace as a human-readable tree, with one line per step.
  std::string ToString() const;

  // Returns the trace as one JSON object with the field names above. Bytes that are not text are
  // escaped as \xNN.
  std::string ToJson() const;
};

// The work that a scan did in one sorted run: a memtable, a level 0 table, or a deeper level.
struct ExplainedRun {
  int level = -1;  // -1 for a memtable
  bool active = false;
  std::uint64_t files = 0;         // the number of tables that overlap the scan's bounds
  std::uint64_t files_opened = 0;  // how many times the scan moved into a table
  std::uint64_t blocks_cached = 0;
  std::uint64_t blocks_read = 0;
  std::uint64_t reads = 0;       // file reads; with read-ahead, one read covers several blocks
  std::uint64_t bytes_read = 0;  // the total size of the file reads
};

// The trace of one scan, returned by Db::ExplainScan.
struct ScanExplanation {
  std::string lower;  // inclusive lower bound; empty if there is none
  std::string upper;  // exclusive upper bound; empty if there is none
  std::uint64_t snapshot = 0;
  std::vector<ExplainedRun> runs;
  std::uint64_t files_outside = 0;  // tables skipped because they are outside the bounds
  std::uint64_t records = 0;        // the number of records that the scan returned
  // The next five fields count the invisible entries that the scan had to skip one at a time.
  std::uint64_t tombstones = 0;
  std::uint64_t older_versions = 0;
  std::uint64_t newer_versions = 0;  // versions newer than the snapshot
  std::uint64_t range_deleted = 0;   // entries covered by a range delete
  std::uint64_t expired = 0;
  std::uint64_t jumps = 0;  // seeks made to skip the rest of a long sequence of invisible entries
  std::uint64_t nanos = 0;

  // These methods return the trace as a human-readable tree and as one JSON object.
  std::string ToString() const;
  std::string ToJson() const;
};

enum class ScanOrder : std::uint8_t { kForward, kReverse };

// The type of the operation that wrote a version of a key.
enum class VersionKind : std::uint8_t {
  kPut,
  kDelete,
  kPutExpiring,  // a put with a TTL
  kDeleteRange,  // a range delete that covers the key
};
// Returns the name of `kind`: "put", "delete", "put_expiring" or "delete_range".
std::string VersionKindName(VersionKind kind);

// One stored version of a key, returned by Db::History.
struct KeyVersion {
  std::uint64_t seqno = 0;
  VersionKind kind = VersionKind::kPut;
  std::uint64_t value_bytes = 0;
  std::uint64_t expires_at = 0;  // for kPutExpiring, the expiry time in seconds, rounded up
  int level = -1;                // -1 if the version is in a memtable
  std::uint64_t table = 0;       // the table's file number; 0 if the version is in a memtable

  // Returns one JSON object with the fields seqno, kind, value_bytes and place. It also has
  // expires_at for a value with a TTL, and level and file for a version in a table.
  std::string ToJson() const;
};

}  // namespace beachdb
