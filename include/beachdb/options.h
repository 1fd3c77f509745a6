// The options for opening, reading and writing a database, and the size limits of keys and values.
// The defaults suit most applications. See docs/operations/tuning.md for advice on changing them.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

namespace beachdb {

class Environment;  // see Options::environment
class Snapshot;

// Selects which failures a write survives once it has been acknowledged.
enum class Durability : std::uint8_t {
  kSync,  // The write is synced to stable storage, so it survives a power failure.
  // The write is handed to the kernel without a sync, so it survives a crash of the process. A
  // power failure may lose the most recent writes. If it loses one write, it also loses all later
  // ones.
  kBuffered,
};

// The compression algorithm for the data blocks of tables.
enum class Compression : std::uint8_t { kNone = 0, kLz4 = 1, kZstd = 2 };

// Selects which log makes writes durable until they are flushed to tables.
enum class LogOwner : std::uint8_t {
  kDatabase,  // The database writes its own write-ahead log (WAL).
  // The caller keeps an external log, such as a Raft log. The database writes no WAL and ignores
  // WriteOptions::durability. After a crash, the database holds exactly the batches up to
  // Db::DurableIndex(), and the caller replays the later batches from its log. Each replayed batch
  // has the same outcome as the first time: it is written, or it fails with kConflict. Any other
  // error means that the batch was not applied. The caller must then retry that batch before it
  // goes on to the next one.
  kCaller,
};

// The data structure of the memtables. Both kinds behave identically. The skip list is slower, and
// exists only for comparison.
enum class MemTableKind : std::uint8_t { kSkipList, kRadixTree };

// The severity of a message passed to Options::log.
enum class LogLevel : std::uint8_t { kDebug, kInfo, kWarning, kError };

// Options for Db::Open and Db::OpenReadOnly. Opening fails with kInvalidArgument if a value is out
// of range.
struct Options {
  // If true, Open creates the database if it does not exist. If false, Open fails in that case.
  bool create_if_missing = true;

  // If true, Open fails if the database already exists. This is useful for tools that must not
  // modify existing data.
  bool error_if_exists = false;

  // The total memory, in bytes, for memtables, the block cache, the indexes and filters of open
  // tables, and iterators. The block cache gets whatever the memtables and open tables do not use.
  // The minimum is 4 MiB. The process needs some memory beyond this budget, especially for very
  // large values (docs/operations/tuning.md). Db::SetMemoryBudget changes it after Open.
  std::size_t memory_budget = 256u << 20;

  // The memory, in bytes, for writes that have not been flushed yet. Each memtable gets half of
  // this size, but at least 64 KiB. A full memtable is flushed to a level 0 table while the next
  // one fills. A larger value gives fewer and larger flushes and less write amplification, but
  // recovery takes longer. The minimum is 64 KiB. A value above a quarter of memory_budget is
  // reduced to that limit.
  std::size_t write_buffer = 32u << 20;

  // The number of compaction threads, from 1 to 64. Flushes run on one additional thread.
  int compaction_threads = 1;

  // The target size, in bytes, of an uncompressed data block, from 256 bytes to 16 MiB. Blocks are
  // the unit of reading and caching. For sizes of 4 KiB or more, the target includes the 48 bytes
  // of overhead that a block has in the cache.
  std::size_t block_size = 4096;

  // The target size, in bytes, of a table file. Tables are the unit of compaction. The minimum is
  // 64 KiB.
  std::size_t table_size = 32u << 20;

  // The number of Bloom filter bits per key, from 0 to 64. With 10 bits, the false positive rate is
  // about 1%. A value of 0 disables the filters.
  int filter_bits_per_key = 10;

  // The compression of data blocks in level 1 and deeper. Level 0 is never compressed.
  Compression compression = Compression::kLz4;

  // The compression of data blocks in the deepest level, which holds about 90% of the data.
  Compression bottom_compression = Compression::kLz4;

  // If true, tables that are unlikely to be read soon are written with direct I/O (O_DIRECT), if
  // the file system supports it. This keeps compactions from evicting pages that readers need from
  // the page cache.
  //
  // Some tables are still written through the page cache: value tables and the upper levels, up to
  // a limit (see docs/operations/tuning.md), and tables written while readers are active or the
  // database is idle. Setting `direct_reads` as well removes these exceptions.
  bool direct_writes = true;

  // If true, tables are read with direct I/O (O_DIRECT), bypassing the page cache. Use this when
  // the data is much larger than memory, so that hot blocks are not cached twice. All memory used
  // for reads then counts against memory_budget, except for a buffer of up to 512 KiB per thread.
  //
  // The drawback is that every block cache miss reads from the disk. The kernel also does no
  // read-ahead, so scans and compactions rely on the database's own read-ahead. MultiGet requests
  // all of its blocks at once. If the file system does not support direct I/O, the database uses
  // buffered reads and logs one message about it.
  bool direct_reads = false;

  // Selects whether the database writes its own WAL. See LogOwner.
  LogOwner log_owner = LogOwner::kDatabase;

  // Selects the data structure of the memtables. See MemTableKind.
  MemTableKind memtable = MemTableKind::kRadixTree;

  // Receives the database's diagnostic messages, one line per call. It may be called from any
  // thread, and must not call back into the database. If it is empty, warnings and errors are
  // printed to stderr.
  std::function<void(LogLevel, std::string_view)> log = {};

  // BeachDB's own tests use this field to simulate the file system, the clock and threads. The
  // Environment class is not part of the public API, so leave this as nullptr.
  Environment* environment = nullptr;
};

// Options for a single write.
struct WriteOptions {
  // Selects whether the write waits for a sync of the WAL.
  Durability durability = Durability::kSync;

  // The position of this batch in an external log, such as a Raft log, or 0 for none. It is stored
  // atomically with the batch. A nonzero index must be greater than that of every earlier batch, or
  // the write fails with kInvalidArgument. See Db::AppliedIndex and Db::DurableIndex.
  std::uint64_t applied_index = 0;
};

// Options for a single read.
struct ReadOptions {
  // The snapshot to read from, or nullptr to read the latest committed state. The snapshot must
  // belong to the same database, and must exist until the call returns. An iterator needs the
  // snapshot only while the iterator is being created.
  const Snapshot* snapshot = nullptr;

  // If true, the blocks that this read loads are added to the block cache. Set it to false for
  // large scans, so that they do not evict frequently used blocks.
  bool fill_cache = true;
};

// Options for Db::LookupMany and Db::LookupBounded.
struct LookupOptions {
  const Snapshot* snapshot = nullptr;  // see ReadOptions::snapshot
  bool fill_cache = true;              // see ReadOptions::fill_cache

  // If true, the lookup never reads from the disk. A key that would require a disk read gets the
  // status kBusy instead. Data in the kernel's page cache counts as being in memory.
  bool memory_only = false;
};

// Options for an iterator. The iterator returns only the keys that satisfy all of `lower`, `upper`
// and `prefix`. An empty bound is ignored. The bounds are copied when the iterator is created.
//
//   auto it = db.NewIterator({.snapshot = &snapshot, .prefix = "tide/"});
struct ScanOptions {
  // Flag is a bool that can be initialized only from a real bool. It keeps overload resolution from
  // mistaking a braced list of IteratorOptions fields for a ScanOptions. With a plain bool that
  // could happen, because a string literal converts implicitly to bool.
  class Flag {
   public:
    constexpr Flag(std::same_as<bool> auto value) : value_(value) {}  // NOLINT(*-explicit-*)
    constexpr operator bool() const { return value_; }                // NOLINT(*-explicit-*)

   private:
    bool value_;
  };

  const Snapshot* snapshot = nullptr;  // see ReadOptions::snapshot
  Flag fill_cache = true;              // see ReadOptions::fill_cache
  std::string_view lower = {};         // inclusive lower bound
  std::string_view upper = {};         // exclusive upper bound
  std::string_view prefix = {};        // if not empty, only keys with this prefix are returned
};

// An alternative to ScanOptions that extends ReadOptions with the bounds. It is convenient when you
// set the fields one at a time. The fields have the same meaning as in ScanOptions.
struct IteratorOptions : ReadOptions {
  std::string_view lower = {};
  std::string_view upper = {};
  std::string_view prefix = {};

  operator ScanOptions() const {  // NOLINT(*-explicit-*)
    return {snapshot, fill_cache, lower, upper, prefix};
  }
};

// The size limits of keys, values and batches. A call that exceeds one of them returns
// kInvalidArgument.
inline constexpr std::size_t kMinKeySize = 1;
inline constexpr std::size_t kMaxKeySize = 64u << 10;   // bytes
inline constexpr std::size_t kMaxValueSize = 1u << 30;  // bytes
// in bytes, of the encoded batch
inline constexpr std::size_t kMaxBatchSize = (1u << 30) + (64u << 20);

}  // namespace beachdb
