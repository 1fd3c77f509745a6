// Statistics about a database, returned by Db::GetStats. Counters start at zero when the database
// is opened.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "beachdb/events.h"

namespace beachdb {

// Statistics for one level of the LSM tree.
struct LevelStats {
  int level = 0;
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;         // the total size of the level's tables on disk
  std::uint64_t target_bytes = 0;  // the size above which the level is compacted; 0 if unlimited
  std::uint64_t entries = 0;
  std::uint64_t tombstones = 0;  // the number of tombstones; they are also counted in `entries`
  std::uint64_t range_tombstones = 0;  // the number of range deletes; not counted in `entries`
  // How urgently the level needs compaction. A score of 1 or more means that it is due.
  double score = 0;
  // The remaining fields count the compaction and flush work done for this level since Open.
  std::uint64_t bytes_read = 0;     // bytes read by compactions into this level
  std::uint64_t bytes_written = 0;  // bytes written to this level by flushes and compactions
  std::uint64_t compactions = 0;
  std::uint64_t trivial_moves = 0;
  std::uint64_t entries_dropped = 0;
  // The ratio of bytes_written to the bytes that entered this level from the level above.
  double write_amplification = 0;
};

// Statistics for one live table file.
struct TableStats {
  std::uint64_t number = 0;
  int level = 0;
  std::uint64_t bytes = 0;
  std::uint64_t entries = 0;
  std::uint64_t tombstones = 0;
  std::uint64_t range_tombstones = 0;
  bool ingested = false;  // true if the table came from Db::Ingest or a bulk load
  std::string smallest_key;
  std::string largest_key;
};

// Describes one memtable, as returned by Db::MemTables.
struct MemTableStats {
  bool active = false;  // true for the memtable that receives new writes
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0;
  std::uint64_t bytes_max = 0;  // the size at which a memtable is flushed
  // The range of the memtable's keys, without range deletes. Both are empty if it has no entries.
  std::string smallest_key = {};
  std::string largest_key = {};

  // Returns one JSON object with the field names above.
  std::string ToJson() const;
};

// Describes a flush or compaction that is running, as returned by Db::RunningJobs.
struct JobStats {
  EventKind kind = EventKind::kFlush;  // kFlush, kCompaction or kCollection
  std::uint64_t job = 0;               // the number that the job's event will have in Event::job
  std::string reason = {};             // one of the reasons in docs/internals/formats/events.md
  int input_level = -1;                // -1 for a flush
  int output_level = 0;
  std::vector<std::uint64_t> inputs = {};  // the numbers of the input tables; empty for a flush
  std::uint64_t input_bytes = 0;
  double progress = 0;       // the fraction of the input entries that the job has read, from 0 to 1
  std::uint64_t micros = 0;  // the time since the job started, in microseconds

  // Returns one JSON object with the field names above.
  std::string ToJson() const;
};

// Describes one value table. Value tables hold large values, and belong to no level.
struct ValueTableStats {
  std::uint64_t number = 0;
  std::uint64_t bytes = 0;  // the size of the file
  // The values that a table of a level refers to, and their size before compression.
  std::uint64_t live_values = 0;
  std::uint64_t live_bytes = 0;
  // The values that no table refers to any more. A garbage collection frees their space.
  std::uint64_t dead_values = 0;
  std::uint64_t dead_bytes = 0;
  std::string smallest_key = {};
  std::string largest_key = {};
};

// Statistics about the value tables, returned by Db::GetValueStats.
struct ValueStats {
  std::vector<ValueTableStats> tables;  // oldest first
  // These three fields are the sums over `tables`.
  std::uint64_t bytes = 0;
  std::uint64_t live_bytes = 0;
  std::uint64_t dead_bytes = 0;
  // The remaining fields count the work done since Open.
  std::uint64_t bytes_separated = 0;  // bytes of value tables written by flushes and compactions
  std::uint64_t collections = 0;
  std::uint64_t bytes_read = 0;    // bytes read by collections
  std::uint64_t bytes_copied = 0;  // bytes written by collections

  // Returns a human-readable summary of one line.
  std::string ToString() const;

  // Returns all statistics as one JSON object with the field names above.
  std::string ToJson() const;
};

struct Stats {
  std::vector<LevelStats> levels;
  // The statistics of each live table, sorted by level. Level 0 lists its tables newest first, and
  // deeper levels list them in key order.
  std::vector<TableStats> tables;

  // The fields in this group describe the current state of the database.
  std::uint64_t last_seqno = 0;
  std::uint64_t applied_index = 0;
  std::uint64_t durable_index = 0;
  std::uint64_t memtable_bytes = 0;      // the exact memory usage of all memtables
  std::uint64_t memtables_waiting = 0;   // full memtables that have not been flushed yet
  std::uint64_t table_memory_bytes = 0;  // memory used by the indexes and filters of open tables
  std::uint64_t block_cache_bytes = 0;
  std::uint64_t memory_budget = 0;  // from the options, or from the last Db::SetMemoryBudget
  std::uint64_t snapshots = 0;
  // The sequence number of the oldest snapshot, or 0 if there are no snapshots.
  std::uint64_t oldest_snapshot_seqno = 0;
  std::uint64_t iterators = 0;
  std::uint64_t pending_compaction_bytes = 0;
  // The error that is currently making background work fail, or an empty string if there is none.
  std::string background_error;

  // Counters of the work done since Open.
  std::uint64_t puts = 0;  // the number of write operations, including deletes
  std::uint64_t gets = 0;  // point lookups, including those that check the preconditions of batches
  std::uint64_t gets_found = 0;
  std::uint64_t batches = 0;  // batches written; rejected batches are not counted
  std::uint64_t commit_groups = 0;
  std::uint64_t user_bytes_written = 0;  // the encoded size of the written batches
  std::uint64_t wal_bytes = 0;
  std::uint64_t wal_syncs = 0;
  // The median, the 99th percentile and the maximum of the WAL sync latency, in microseconds. The
  // percentiles have a relative error of at most 1/16.
  std::uint64_t wal_sync_micros_p50 = 0;
  std::uint64_t wal_sync_micros_p99 = 0;
  std::uint64_t wal_sync_micros_max = 0;
  std::uint64_t flushes = 0;
  std::uint64_t block_cache_hits = 0;
  std::uint64_t block_cache_misses = 0;
  std::uint64_t filter_negatives = 0;  // table lookups that a Bloom filter avoided
  std::uint64_t filter_false_positives = 0;
  std::uint64_t blocks_read = 0;
  std::uint64_t stall_micros = 0;  // the total time that writes were stalled
  std::uint64_t stalls = 0;
  std::uint64_t stall_micros_max = 0;
  std::string stall_reason;  // the cause of the most recent write stall; empty if there was none

  // Amplification factors, measured since Open.
  double write_amplification = 0;  // bytes written to tables, divided by user_bytes_written
  double read_amplification = 0;   // blocks accessed per get, whether cached or not
  // The total size of all tables, divided by the size of the deepest level and the live values.
  double space_amplification = 0;

  // Returns a human-readable summary, with one row per level followed by the main counters.
  std::string ToString() const;

  // Returns all statistics as one JSON object with the field names above.
  std::string ToJson() const;
};

}  // namespace beachdb
