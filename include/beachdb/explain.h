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

// Large values are stored in value tables, which belong to no level. An explanation lists the read
// of such a value last, and gives it this number as its level.
inline constexpr int kExplainedValueTables = 7;

// The outcome of looking for a key in one memtable or table.
enum class Finding : std::uint8_t {
  // The memtable or table was not searched, because newer data had already decided the result of
  // the get.
  kNotAsked,
  kRange,   // The key is outside the table's key range.
  kFilter,  // The Bloom filter showed that the key is not present.
  // The memtable or table was searched, but holds no version of the key that is visible to the
  // read.
  kAbsent,
  kValue,         // The newest version of the key that the read can see is a value.
  kTombstone,     // The newest version of the key that the read can see is a tombstone.
  kRangeDeleted,  // A range delete covers the key, and is newer than any version of the key.
  kExpired,       // The newest version of the key that the read can see has expired.
};

// Returns the name of `finding`. In the order of the enumerators, the names are "not asked", "out
// of range", "excused by its filter", "searched in vain", "value", "deletion", "range deletion" and
// "expired".
std::string FindingName(Finding finding);

// Records what a get found in one memtable, and how long the search took.
struct ExplainedMemTable {
  // True for the memtable that receives new writes. False for a full memtable that is waiting to be
  // flushed.
  bool active = false;
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0;
  Finding finding = Finding::kNotAsked;
  std::uint64_t nanos = 0;
};

// Records how a get searched one data block. This is the block that may hold the key according to
// the table's index.
struct ExplainedBlock {
  std::uint32_t number = 0;  // the block's position in the table, counted from 0
  std::uint32_t blocks = 0;  // the number of data blocks in the table
  std::uint64_t offset = 0;  // the block's offset in the file
  std::uint64_t bytes = 0;   // the block's size in the file
  bool cached = false;       // true on a block cache hit; false if the block was read from the file
  std::uint32_t entries = 0;   // the number of entries in the block
  std::uint32_t compared = 0;  // how many key prefixes the search compared in this block
  // The number of versions of the key that the get skipped because they are newer than its
  // snapshot.
  std::uint32_t newer = 0;
};

// Records what a get found in one table, and how long the search took.
struct ExplainedTable {
  std::uint64_t number = 0;
  std::string smallest_key;
  std::string largest_key;
  Finding finding = Finding::kNotAsked;
  bool opened = false;  // true if this read had to open the table file
  std::optional<ExplainedBlock> block;
  std::uint64_t nanos = 0;
};

// Records which tables a get considered in one level of the LSM tree.
struct ExplainedLevel {
  int level = 0;
  std::uint64_t files = 0;
  // The tables that the get considered. For level 0, these are all tables of the level, newest
  // first. For a deeper level, it is the one table whose key range contains the key, if there is
  // one.
  std::vector<ExplainedTable> tables;
};

// The trace of one get, returned by Db::Explain.
struct GetExplanation {
  std::string key;
  std::uint64_t snapshot = 0;  // the sequence number at which the key was read
  // The result of the search in each memtable, newest memtable first.
  std::vector<ExplainedMemTable> memtables;
  // The result of the search in each level. Levels without tables are omitted.
  std::vector<ExplainedLevel> levels;
  // The overall result of the get. It is kValue if a value was found, and otherwise gives the
  // reason why not.
  Finding answer = Finding::kAbsent;
  // The sequence number of the value or tombstone that the get found, or 0 if it found none.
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
  int level = -1;  // the level of the run, or -1 if the run is a memtable
  bool active = false;
  std::uint64_t files = 0;         // the number of tables that overlap the scan's bounds
  std::uint64_t files_opened = 0;  // the number of times that the scan entered one of the tables
  std::uint64_t blocks_cached = 0;
  std::uint64_t blocks_read = 0;
  // The number of file reads. With read-ahead, one read covers several blocks.
  std::uint64_t reads = 0;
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
  // The next five fields count the entries that the scan read and then skipped because they are not
  // visible to it. There is one field for each reason.
  std::uint64_t tombstones = 0;
  std::uint64_t older_versions = 0;
  std::uint64_t newer_versions = 0;  // skipped versions that are newer than the snapshot
  std::uint64_t range_deleted = 0;   // skipped entries that a range delete covers
  std::uint64_t expired = 0;
  // The number of times that the scan used a seek to skip a long sequence of invisible entries,
  // instead of stepping over them one at a time.
  std::uint64_t jumps = 0;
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
  kPutMarked,    // a marked put (see WriteBatch::PutMarked), with or without a TTL
};
// Returns the name of `kind`: "put", "delete", "put_expiring", "delete_range" or "put_marked".
std::string VersionKindName(VersionKind kind);

// One stored version of a key, returned by Db::History.
struct KeyVersion {
  std::uint64_t seqno = 0;
  VersionKind kind = VersionKind::kPut;
  std::uint64_t value_bytes = 0;
  std::uint64_t expires_at = 0;  // the expiry time in seconds, rounded up; 0 if there is no TTL
  int level = -1;                // the level of the table that holds the version; -1 for a memtable
  std::uint64_t table = 0;       // the table's file number; 0 if the version is in a memtable

  // Returns one JSON object with the fields seqno, kind, value_bytes and place. It also has
  // expires_at for a value with a TTL, and level and file for a version in a table.
  std::string ToJson() const;
};

}  // namespace beachdb
