// The main header of BeachDB: an ordered, durable key-value store that lives in one directory.
//
//   auto db = Db::Open("/data/shells");
//   if (!db.ok()) return db.error();
//   if (auto put = db->Put("conch", "spiral"); !put.ok()) return put;
//   auto value = db->Get("conch");  // Result<std::optional<std::string>>
//
// Keys and values are arbitrary byte strings. Keys are sorted lexicographically by unsigned byte.
// The size limits are at the end of options.h. In these headers, a "table" is an SSTable (a sorted,
// immutable file), and a "seqno" is the sequence number that every written operation gets.
//
// Thread safety: a Db is thread-safe. Any thread may call any method between Open and Close. All
// writes are committed in one total order, which is the same for readers, the write-ahead log (WAL)
// and recovery. Readers never wait for writers.
//
// Lifetime: only one Db at a time can open a directory for writing. A second Open fails with kBusy
// and names the process that holds the lock, but OpenReadOnly still works. Destroy all iterators,
// snapshots, bulk loads, change feeds and pinned values, and end all transactions, before you close
// the database.
//
// Errors: methods return errors as values (see result.h). After a failed sync, the database is
// read-only until it is reopened: reads continue to work, and writes return kShutDown with the
// original cause. When the disk is full, writes return kNoSpace. They succeed again as soon as
// there is free space, without reopening.
//
// Forking: a database belongs to the process that opened it. In a child created by fork(2), every
// call on an inherited handle returns kShutDown, even if the handle is read-only. Closing or
// destroying the handle in the child does not affect the database. So fork first and open
// afterwards: a child may open its own databases, and may use OpenReadOnly on a database that its
// parent has open. POSIX allows the child of a multithreaded process to make only async-signal-safe
// calls. BeachDB and glibc work in such a child anyway, but other libraries may not (see
// docs/reference/requirements.md). A callback that the database invokes (listener, log, clock or
// progress) may fork, but must not return in the child.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/bulk_load.h"
#include "beachdb/change_feed.h"
#include "beachdb/events.h"
#include "beachdb/explain.h"
#include "beachdb/iterator.h"
#include "beachdb/keyspace.h"
#include "beachdb/options.h"
#include "beachdb/result.h"
#include "beachdb/snapshot.h"
#include "beachdb/stats.h"
#include "beachdb/table_file.h"
#include "beachdb/transaction.h"
#include "beachdb/write_batch.h"

namespace beachdb {

class Engine;
class PinnedTables;

// A value that was read without copying or allocating. It points into the database's own memory,
// which stays valid for as long as this object exists. The class is move-only. Destroy it before
// you close the database, or Db::Close returns kBusy.
class PinnedValue {
 public:
  using Release = void (*)(void* owner);

  // Wraps a value whose memory the storage engine has pinned. Applications do not call this
  // constructor. The destructor calls `release(owner)` to unpin the memory. `release` is nullptr if
  // there is nothing to unpin.
  PinnedValue(std::string_view view, void* owner, Release release)
      : view_(view), owner_(owner), release_(release) {}
  PinnedValue(PinnedValue&& other) noexcept
      : view_(other.view_),
        owner_(other.owner_),
        release_(std::exchange(other.release_, nullptr)) {}
  PinnedValue& operator=(PinnedValue&& other) noexcept {
    std::swap(view_, other.view_);
    std::swap(owner_, other.owner_);
    std::swap(release_, other.release_);
    return *this;
  }
  PinnedValue(const PinnedValue&) = delete;
  PinnedValue& operator=(const PinnedValue&) = delete;

// The pragmas below silence a false warning. GCC 12 reports uninitialized members when an empty
// std::optional<PinnedValue> is destroyed.
#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wmaybe-uninitialized"
#endif
  ~PinnedValue() {
    if (release_ != nullptr) release_(owner_);
  }
#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic pop
#endif

  // Returns the value. The view is valid until this object is destroyed or moved from.
  std::string_view view() const { return view_; }

 private:
  std::string_view view_;
  void* owner_;
  Release release_;
};

// The input and the result of one batch in a call to Db::WriteMany.
struct BatchWrite {
  const WriteBatch* batch = nullptr;  // the batch to write; not modified, so it can be reused
  WriteOptions options = {};          // the write options that apply to this batch
  Status result = {};                 // the outcome of this batch, set by WriteMany
};

// Selects what a WriteRequest does.
enum class RequestKind : std::uint8_t {
  kBatch,   // Db::Write(*batch, options)
  kAdd,     // Db::Add(key, delta, options)
  kAppend,  // Db::Append(key, suffix, options)
  kCommit,  // transaction->Commit(options)
};

// The input and the result of one request in a call to Db::WriteMixed. The call ignores the input
// fields that `kind` does not use.
struct WriteRequest {
  RequestKind kind = RequestKind::kBatch;
  const WriteBatch* batch = nullptr;
  Transaction* transaction = nullptr;  // must belong to the same database
  std::string_view key = {};
  std::int64_t delta = 0;
  std::string_view suffix = {};
  WriteOptions options = {};

  Status result = {};       // the outcome of this request, set by WriteMixed
  std::int64_t number = 0;  // the new number after kAdd, or the new length after kAppend
};

// Returns the kInvalidArgument error with which a read refuses the marked value of `key` (see
// Db::RefuseMarkedValues).
Error MarkedValueError(std::string_view key);

// The input and the result of one key in a call to Db::LookupMany. The caller sets `key`, and the
// call sets the other fields.
struct KeyLookup {
  std::string_view key;
  Status status = {};                     // an error if this key could not be read
  std::optional<PinnedValue> value = {};  // empty if the key does not exist
  std::uint64_t expires_at_ms = 0;        // expiry time in milliseconds; 0 if there is no TTL
  bool is_marked = false;                 // read it with marked()
  std::uint32_t stored_size = 0;          // read it with value_size()

  // Returns true if the key exists and its value was written by WriteBatch::PutMarked.
  bool marked() const { return value.has_value() && is_marked; }

  // Returns the size of the value in bytes, even if Db::LookupKeys has skipped it, or 0 if the key
  // does not exist.
  std::uint64_t value_size() const { return value.has_value() ? stored_size : 0; }
};

// Selects how thoroughly Db::Verify checks the database.
enum class VerifyDepth : std::uint8_t {
  kFiles,  // Checks each file on its own, and compares it with its entry in the manifest.
  // Does the checks of kFiles, and also checks that the tables are consistent with each other. This
  // depth reads every table twice.
  kTree,
};

struct VerifyOptions {
  VerifyDepth depth = VerifyDepth::kFiles;

  // An optional progress callback. Verify calls it on the calling thread, once per table, with the
  // bytes checked so far (`done`) and the total bytes to check (`whole`).
  std::function<void(std::uint64_t done, std::uint64_t whole)> progress = {};
};

// The result of Db::Verify. The counters say how much data was checked.
struct VerifyReport {
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
  std::uint64_t blocks = 0;
  std::uint64_t entries = 0;

  // One message for each problem that was found. A message names the file, the offset, and the
  // expected and actual values. The list is empty if the database is intact.
  std::vector<std::string> problems;
};

// Selects what Db::Ingest does with the source files.
enum class IngestMode : std::uint8_t {
  kCopy,  // Copies each file, and leaves the source unchanged.
  // Removes each source file after it is ingested. The file is hard-linked into the database
  // instead of copied if that is possible and the file has no other hard links.
  kMove,
};

// The result of Db::EstimateRange.
struct RangeEstimate {
  // The space that the range takes in tables and value tables, after compression, and in memtables.
  std::uint64_t bytes = 0;
  std::uint64_t keys = 0;  // the number of keys in the range
};

// A handle to an open database. The class is move-only.
class Db {
 public:
  // Opens the database in `directory` for reading and writing. By default, a missing directory or
  // database is created (see Options::create_if_missing).
  //
  // If the database was not closed cleanly, Open recovers it. Recovery is deterministic: the same
  // files always recover to the same state. The database keeps using the same directory even if the
  // directory is renamed or the working directory changes. Unrelated files in the directory are
  // left alone.
  //
  // Returns kBusy if the database is already open for writing, kInvalidArgument if an option is out
  // of range, kCorruption if its files are damaged, and kNotSupported if they have a newer format.
  static Result<Db> Open(const std::string& directory, const Options& options = {});

  // Opens a read-only view of the current state of the database in `directory`. Another process may
  // be writing to the database at the same time. This call takes no lock and modifies no files; it
  // replays the WAL in memory.
  //
  // The view changes only when you call Refresh. It contains every write that was acknowledged
  // before this call, and possibly a prefix of the later writes. If the writer uses
  // LogOwner::kCaller, there is no WAL, so the view contains only the data that has been flushed to
  // tables. The handle keeps all of its table files open, so their disk space is not freed until it
  // is refreshed or closed.
  //
  // Methods that would modify the database return kInvalidArgument on this handle. The options
  // create_if_missing and error_if_exists are ignored. Returns kInvalidArgument if the directory
  // holds no database, and kBusy if a concurrent writer kept replacing the files during every
  // attempt to read them.
  static Result<Db> OpenReadOnly(const std::string& directory, const Options& options = {});

  // Creates an empty database that keeps its files in memory, for use in tests. It runs the same
  // engine as any other database, and its data is freed when it is closed. Each call creates a
  // separate database. Options::memory_budget does not limit the size of the data, and the options
  // create_if_missing and error_if_exists are ignored.
  //
  // The database touches no file unless you pass it a path. Checkpoint, Ingest and CreateBackup
  // take paths in the real file system, and copy the data to or from there.
  static Result<Db> OpenInMemory(const Options& options = {});

  Db(Db&&) noexcept;
  Db& operator=(Db&&) noexcept;
  Db(const Db&) = delete;
  Db& operator=(const Db&) = delete;

  // Closes the database if it is still open, and prints any error to stderr. Call Close() first if
  // you need to handle that error.
  ~Db();

  // Moves a read-only handle to the current state of the database. Afterwards, the handle sees
  // every write that was acknowledged before this call, and possibly a prefix of the later writes.
  // The writer may have been restarted in the meantime. On a handle that can write, which always
  // sees the current state, the call does nothing.
  //
  // The cost is proportional to what has changed. If nothing has changed, the call makes a few
  // system calls, so a server can call it before every request. Open tables and cached blocks are
  // kept. Other threads may read during the call and never wait for it. Existing iterators,
  // snapshots, transactions and pinned values keep their old state, and the files that it needs.
  //
  // A synced write becomes visible only once it is durable, so a call that finds one waits for a
  // sync. A write that has failed with an I/O error may be visible, and may later disappear again.
  //
  // After an error, the handle keeps its old state, and the call can be repeated. Returns kBusy if
  // the writer kept replacing the files during every attempt to read them. Returns kInvalidArgument
  // if the database was removed, or was replaced by another database or by an older backup.
  Status Refresh();

  // Returns the keyspace `name`, a view of the keys that start with `!name!` (see keyspace.h). The
  // call reads and writes nothing. Returns kInvalidArgument unless the name consists of the ASCII
  // characters from '#' to '~', which excludes spaces, '!' and '"'. As in abstract-level, any '!'
  // at the start or the end of the name is ignored.
  Result<Keyspace> GetKeyspace(std::string_view name);

  // Sets `key` to `value`, replacing any earlier value. Returns kInvalidArgument if the key is
  // empty, or if the key or the value is too large.
  //
  // Like every write method, Put returns after the write is as durable as `options` requests and is
  // visible to all later reads on every thread.
  Status Put(std::string_view key, std::string_view value, const WriteOptions& options = {});

  // Deletes `key`. It is not an error if the key does not exist.
  Status Delete(std::string_view key, const WriteOptions& options = {});

  // Deletes every key in [begin, end). This writes a single record, however many keys the range
  // holds. Returns kInvalidArgument unless both bounds are valid keys and `begin` is less than
  // `end`. Later compactions reclaim the disk space. They drop tables that are entirely inside the
  // range without rewriting them, and read such a table only if it refers to large values.
  Status DeleteRange(std::string_view begin, std::string_view end,
                     const WriteOptions& options = {});

  // Sets `key` to `value` with a TTL. `expires_at` is an absolute time in seconds on the database's
  // clock, or 0 for no expiry. See WriteBatch::PutExpiring.
  Status PutExpiring(std::string_view key, std::string_view value, std::uint64_t expires_at,
                     const WriteOptions& options = {});

  // Works like PutExpiring, but takes the expiry time in milliseconds.
  Status PutExpiringMs(std::string_view key, std::string_view value, std::uint64_t expires_at_ms,
                       const WriteOptions& options = {});

  // Applies `batch` atomically. The batch is not modified and can be reused. Returns kConflict and
  // writes nothing if one of the batch's preconditions does not hold.
  Status Write(const WriteBatch& batch, const WriteOptions& options = {});

  // Commits several batches in the given order, and stores the outcome of each in its `result`
  // field. Each batch is atomic on its own, as if it were passed to Write, and its preconditions
  // see the effects of the batches before it. The batches share one WAL write. If any batch asks
  // for a sync, they also share one sync, and all of them wait for it.
  //
  // If a batch fails with kIoError or kShutDown, its outcome is unknown: it may be present after
  // the database is reopened. After any other error, the batch was not applied. An I/O error that
  // occurs before the batch reaches the WAL, such as running out of file descriptors, is reported
  // as kBusy, and the batch may be retried.
  //
  // A failed batch normally does not affect the others. The exception concerns batches that have an
  // applied index (see WriteOptions). If such a batch fails, all later batches that have an applied
  // index fail too. The errors kConflict and kInvalidArgument do not have this effect.
  void WriteMany(std::span<BatchWrite> writes);

  // Works like WriteMany, but each request may also be an Add, an Append or the commit of a
  // transaction. Each request sees the effects of the requests before it. An event loop can use
  // this call to let its pending writes share one sync. Appends may split the call into several
  // groups, after every 16 MiB of resulting values.
  void WriteMixed(std::span<WriteRequest> requests);

  // Atomically adds `delta` to the number that is stored in `key`, and returns the new number. A
  // number is stored as decimal text, such as "-42", and a missing key counts as 0. The key keeps
  // its TTL. Concurrent calls never conflict, and they share syncs like other writes.
  //
  // Returns kInvalidArgument and changes nothing if the sum does not fit in a signed 64-bit
  // integer, or if the value is not such an integer in its shortest form: no spaces, plus sign or
  // leading zeros are allowed. A value that was written by WriteBatch::PutMarked is refused too.
  Result<std::int64_t> Add(std::string_view key, std::int64_t delta,
                           const WriteOptions& options = {});

  // Atomically appends `suffix` to the value of `key`, and returns the new length in bytes. A
  // missing key counts as empty, and an existing key keeps its TTL. The whole value is written
  // again, so the cost grows with its length. Returns kInvalidArgument and changes nothing if the
  // value would become too large, or if it was written by WriteBatch::PutMarked.
  Result<std::uint64_t> Append(std::string_view key, std::string_view suffix,
                               const WriteOptions& options = {});

  // Begins a transaction on the current state (see transaction.h). This call never fails or waits.
  // If the database is closed, the methods of the transaction return kShutDown. On a read-only
  // handle, only a transaction without writes can commit.
  Transaction BeginTransaction();

  // Runs `function` in a new transaction, and commits the transaction if the function returns ok.
  // If the commit conflicts, Transact runs the function again in another transaction, so the
  // function must be safe to repeat. Returns kConflict after options.max_attempts conflicts.
  //
  // If the function returns an error or throws, Transact rolls the transaction back and passes the
  // error or the exception on without a retry. If the function ends the transaction itself,
  // Transact returns the function's result. The function must not close the database.
  //
  // The first retries follow a short random backoff. A call that keeps conflicting then gets
  // priority: another call of Transact waits before its commit if it would change what the first
  // one has read (see Retries in transaction.h). Other kinds of writes never wait for it.
  Status Transact(const std::function<Status(Transaction&)>& function,
                  const TransactOptions& options = {});

  // Returns a copy of the value of `key`, or an empty optional if the key does not exist or has
  // expired. A read sees every write that was acknowledged before the read began, unless `options`
  // names an older snapshot. Returns kInvalidArgument if the key is empty or too long, and
  // kCorruption or kIoError if a table cannot be read.
  Result<std::optional<std::string>> Get(std::string_view key,
                                         const ReadOptions& options = {}) const;

  // Copies the value of `key` into `*value` and returns true. Returns false and leaves `*value`
  // unchanged if the key does not exist. Reusing one string for many calls avoids allocations.
  Result<bool> Get(std::string_view key, std::string* value, const ReadOptions& options = {}) const;

  // Works like Get, but returns a PinnedValue that points into the database's memory instead of a
  // copy.
  Result<std::optional<PinnedValue>> GetPinned(std::string_view key,
                                               const ReadOptions& options = {}) const;

  // Reads all `keys` from one consistent state, and returns their values in the same order. A key
  // that does not exist yields an empty optional. This is faster than calling Get for each key,
  // because the CPU cache misses and the disk reads of different keys overlap. If any key cannot be
  // read, the whole call fails.
  Result<std::vector<std::optional<std::string>>> MultiGet(std::span<const std::string_view> keys,
                                                           const ReadOptions& options = {}) const;
  Result<std::vector<std::optional<std::string>>> MultiGet(
      std::initializer_list<std::string_view> keys, const ReadOptions& options = {}) const {
    return MultiGet(std::span(keys.begin(), keys.size()), options);
  }

  // Makes Get, GetPinned and MultiGet, also of keyspaces and transactions, fail with
  // MarkedValueError for a value that WriteBatch::PutMarked wrote, until the database is closed.
  // These reads cannot report the mark, and in a server's directory such a value is only the
  // metadata of a collection or a large string. The C API and the packages always call this method.
  void RefuseMarkedValues();

  // Reads many keys from one consistent state, like MultiGet, but is designed for servers. It pins
  // the values instead of copying them, and reports an expiry time and a separate status for each
  // key. With LookupOptions::memory_only, it never waits for the disk.
  void LookupMany(std::span<KeyLookup> lookups, const LookupOptions& options = {}) const;

  // Works like LookupMany, but limits the cost of the call, and returns the actual cost. The cost
  // is the number of bytes read from files plus the number of bytes decompressed. A key gets the
  // status kBusy if loading its block would raise the cost above `load_bytes_max`.
  //
  // `now_ms` is the current time that decides whether a value has expired, or 0 to use the
  // database's clock. An earlier `now_ms` cannot always bring a value back, because compaction may
  // already have removed a value that has expired by the database's clock.
  std::uint64_t LookupBounded(std::span<KeyLookup> lookups, const LookupOptions& options,
                              std::uint64_t load_bytes_max, std::uint64_t now_ms) const;

  // Works like LookupBounded for a caller that needs only to know whether the keys exist, and their
  // expiry times, value sizes and marked values. The call does not read large values, which are
  // stored apart from their keys, so it succeeds even if such a value is damaged. KeyLookup::value
  // is set for every key that exists, but its view may be empty unless the value is marked.
  std::uint64_t LookupKeys(std::span<KeyLookup> lookups, const LookupOptions& options = {},
                           std::uint64_t load_bytes_max = UINT64_MAX,
                           std::uint64_t now_ms = 0) const;

  // Returns an iterator over the keys within the bounds in `options`. The iterator is not
  // positioned yet, so call one of its seek methods first. This call never fails; errors are
  // reported by Iterator::status().
  Iterator NewIterator(const ScanOptions& options = {}) const;

  // Works like NewIterator above, but accepts an IteratorOptions or a braced list of its fields.
  template <typename Values = IteratorOptions>
  Iterator NewIterator(const Values& options) const {
    return NewIterator(ScanOptions(options));
  }

  // Works like NewIterator, but the iterator never waits for the disk (see
  // LookupOptions::memory_only). If a move needs data that is not in memory, the iterator becomes
  // invalid and its status() is kBusy. The keys that it returned until then are correct. A later
  // seek starts afresh, and succeeds if the data that it needs is in memory by then.
  Iterator NewMemoryOnlyIterator(const ScanOptions& options) const;

  // Returns a snapshot of the current state. Pass it in ReadOptions or ScanOptions to read that
  // state later. See snapshot.h.
  Snapshot GetSnapshot() const;

  // Estimates the size and the number of keys of the range [begin, end) without scanning it. The
  // call reads at most ten blocks from each table that holds a bound. An empty bound means that the
  // range is unbounded on that side. Returns kInvalidArgument if `end` is less than `begin`.
  //
  // A value that was overwritten, deleted or has expired may still count until a compaction removes
  // it. docs/guides/library-features.md states the accuracy.
  Result<RangeEstimate> EstimateRange(std::string_view begin = {}, std::string_view end = {}) const;

  // Turns the change feed on (see change_feed.h), or changes its retention limit. The database then
  // keeps the newest WAL files after they have been flushed, up to a total of `bytes`. Choose
  // several times Options::write_buffer, because files are deleted whole. A limit of 0, which is
  // the default, turns the feed off, deletes the retained files and invalidates all positions.
  //
  // The limit is stored durably in the database, but not in its checkpoints and backups. Returns
  // kInvalidArgument for a limit above 0 with LogOwner::kCaller, which has no WAL.
  Status SetChangeRetention(std::uint64_t bytes);

  // Says that no consumer needs the batches up to `position` any more. The database then recycles
  // or deletes the WAL files that hold only such batches. `position` stays valid, but earlier ones
  // may not. Does nothing if `position` is older than the oldest retained one. Returns kNotRetained
  // if it belongs to another history, or if the change feed is off.
  Status ReleaseChanges(const ChangePosition& position);

  // These functions return the oldest retained position, the position after the last acknowledged
  // write, and the position after the last write that `snapshot` sees. They sync the WAL if a crash
  // could still undo the writes before the position. They return kInvalidArgument if the change
  // feed is off, and ChangePositionOf returns kNotRetained if the snapshot is too old.
  Result<ChangePosition> OldestChangePosition();
  Result<ChangePosition> LatestChangePosition();
  Result<ChangePosition> ChangePositionOf(const Snapshot& snapshot);

  // Returns a feed of the batches after the position `after`. Returns kNotRetained if the database
  // does not have that position, which includes the case that the change feed is off. Returns
  // kInvalidArgument on a read-only handle and with LogOwner::kCaller.
  Result<ChangeFeed> NewChangeFeed(const ChangePosition& after);

  // Returns the statistics of the change feed. They are all zero if the database is closed.
  ChangeFeedStats GetChangeFeedStats() const;

  // Reads `key` like Get, and returns a trace of the lookup (see explain.h). The trace lists every
  // memtable and table that was searched or skipped, the block that was searched, and the time of
  // each step. The call counts as a get in Stats.
  Result<GetExplanation> Explain(std::string_view key, const ReadOptions& options = {}) const;

  // Scans the keys within the bounds in `options`, and returns a trace of the work that the scan
  // did. The scan stops after `limit` records, or at the end of the range if `limit` is 0.
  Result<ScanExplanation> ExplainScan(const ScanOptions& options = {},
                                      ScanOrder order = ScanOrder::kForward,
                                      std::uint64_t limit = 0) const;
  template <typename Values = IteratorOptions>
  Result<ScanExplanation> ExplainScan(const Values& options, ScanOrder order = ScanOrder::kForward,
                                      std::uint64_t limit = 0) const {
    return ExplainScan(ScanOptions(options), order, limit);
  }

  // Returns every version of `key` that is still stored, starting with the memtables and ending
  // with the deepest level. This includes versions that no reader can see any more but that
  // compaction has not removed yet.
  Result<std::vector<KeyVersion>> History(std::string_view key) const;

  // Replaces the clock that decides when values with a TTL expire. The function returns seconds
  // since any epoch you choose, and its result must never decrease. An empty function selects the
  // default, which is the system time in seconds since 1970.
  //
  // Reads use the new clock immediately, including reads from snapshots. An iterator or a
  // transaction keeps the time at which it began. Compactions remove expired values permanently.
  // They start doing so only after the application has set a clock, or has written or read a value
  // with a TTL, so set a custom clock before you use such values.
  //
  // Replicas that must agree with each other should set a clock immediately after Open, derive its
  // time from the replicated log, and advance it only between two writes.
  //
  // The database may call the function from any thread. The function must not call back into this
  // database.
  Status SetClock(std::function<std::uint64_t()> seconds);

  // Works like SetClock, but the function returns milliseconds. With a clock in seconds, TTLs in
  // milliseconds are compared with the start of the current second.
  Status SetClockMs(std::function<std::uint64_t()> milliseconds);

  // Replaces Options::memory_budget until the database is closed. The call also works on a
  // read-only handle. Returns kInvalidArgument and changes nothing if `bytes` is below 4 MiB.
  //
  // These limits follow the new budget, in both directions:
  //   - The block cache gets the memory that the other users of the budget leave.
  //   - The indexes and filters of open tables get half of the budget. If they stop fitting, or fit
  //     again, the tables are reopened with partitioned or with resident indexes.
  //   - The memory that flushed memtables leave for reuse is at most a quarter of the budget.
  //   - Bulk loads that start after the call size their buffers by it (see bulk_load.h).
  //
  // Options::write_buffer stays as it was at Open, including its reduction to a quarter of the
  // budget at that time. So do the sizes of memtables, WAL files, levels and the disk reserve. Keep
  // the budget at four times the write buffer or more. A smaller one is accepted, but the memtables
  // may then leave nothing for the block cache, or exceed the budget.
  //
  // After a reduction, the call evicts the excess before it returns, in a time that grows with the
  // size of the cache. Reads and writes continue, but no blocks enter the cache meanwhile. Evicted
  // memory is freed as soon as no read, iterator or pinned value uses it. It returns to the system,
  // except for what malloc keeps, and for huge pages that still hold other blocks. All databases
  // of the process reuse the free space in those pages.
  Status SetMemoryBudget(std::size_t bytes);

  // Syncs the WAL, which makes every write that was acknowledged before this call durable. With
  // LogOwner::kCaller there is no WAL, so this method calls Flush instead.
  Status SyncWal();

  // Writes the active memtable to a table. Returns after that memtable and all older ones have been
  // flushed.
  Status Flush();

  // Compacts all keys in [from, to] down to the deepest level that holds any of them, and returns
  // when that is done. This removes tombstones, expired values, and old versions that no snapshot
  // needs. An empty `from` or `to` means that the range is unbounded on that side. The call does
  // not wait to compact data that other threads write in the meantime. Returns kInvalidArgument if
  // `to` is less than `from`.
  //
  // Expired values are removed only once the clock is in use, so call SetClock({}) first if you
  // have just opened the database. A value table that reaches beyond the range is rewritten only if
  // an eighth of it lies in the range or half of it is dead. Other dead values are left to
  // background work.
  Status CompactRange(std::string_view from = {}, std::string_view to = {});

  // Creates a checkpoint, which is an independent copy of the database, in `directory`. The copy
  // holds at least every write that was acknowledged before this call, and is durable when the call
  // returns. Reads and writes may continue during the call.
  //
  // The checkpoint's tables are hard links, so it costs one flush and almost no disk space, but
  // `directory` must be on the same file system. Open the checkpoint like any other database.
  // Changes to either database never affect the other. Returns kInvalidArgument if `directory`
  // exists and is not empty.
  Status Checkpoint(const std::string& directory);

  // Starts a bulk load, which writes sorted input directly to tables. See bulk_load.h.
  Result<BulkLoad> NewBulkLoad();

  // Adds table files that were created with TableFileBuilder (see table_file.h) to the database, as
  // one atomic and durable write. The key ranges of the files must not overlap each other. Every
  // file is verified completely first. If a file is unsuitable or damaged, the call returns
  // kInvalidArgument or kCorruption with the file's name and the problem, and the database is
  // unchanged.
  Status Ingest(std::span<const std::string> paths, IngestMode mode = IngestMode::kCopy);
  Status Ingest(std::initializer_list<std::string> paths, IngestMode mode = IngestMode::kCopy) {
    return Ingest(std::span(paths.begin(), paths.size()), mode);
  }

  // Returns the highest WriteOptions::applied_index of any committed batch, or 0 if there is none.
  std::uint64_t AppliedIndex() const;

  // Returns the highest applied index (see WriteOptions::applied_index) up to which all batches are
  // stored in synced tables. A caller that keeps its own log (LogOwner::kCaller) may discard the
  // log entries up to this index.
  std::uint64_t DurableIndex() const;

  // Returns the current statistics (see stats.h). They are all zero if the database is closed.
  Stats GetStats() const;

  // Returns the statistics of the value tables, which Stats::levels and Stats::tables do not
  // include. They are all zero if the database is closed or has no large values.
  ValueStats GetValueStats() const;

  // Returns the memtables, newest first. The list is empty if the database is closed.
  std::vector<MemTableStats> MemTables() const;

  // Returns the flushes and compactions that are writing tables now, oldest first.
  std::vector<JobStats> RunningJobs() const;

  // Registers `listener` to be notified of events such as flushes and compactions (see events.h).
  // It replaces any earlier listener, and an empty function removes the listener.
  //
  // The listener first receives the events in RecentEvents, and then every new event. Events are
  // delivered in order, one at a time. An event that a method call causes is delivered before that
  // call returns. Events of background work are delivered on one of the database's threads.
  //
  // The listener may read and write this database and others, but must not close this database. If
  // it throws an exception, the exception is caught and logged.
  Status SetEventListener(std::function<void(const Event&)> listener);

  // Returns the most recent events since Open, up to 256, with the newest last.
  std::vector<Event> RecentEvents() const;

  // Reads every live file completely, and checks its checksums, key order and metadata. Any
  // corruption that is found is listed in the returned report. An error result means that the check
  // itself could not run.
  Result<VerifyReport> Verify(const VerifyOptions& options = {}) const;

  // Flushes the memtables, waits for background work, and releases the lock on the directory. Later
  // calls on this handle return kShutDown. No other thread may use the handle during this call.
  //
  // Returns kBusy and leaves the database open if any iterator, snapshot, bulk load, change feed,
  // pinned value or active transaction still exists.
  //
  // Close succeeds even if the disk is full or an earlier sync failed, because the next Open
  // recovers the unflushed data from the WAL. With LogOwner::kCaller there is no WAL, so a flush
  // that fails on a full disk is returned as an error, and only the batches up to DurableIndex are
  // kept.
  Status Close();

 private:
  friend class Keyspace;
  friend class PinnedTables;   // gives backups access to the engine's table files
  friend class ResidentPages;  // lets the server's cache of collections follow the commits
  explicit Db(std::unique_ptr<Engine> engine);
  std::unique_ptr<Engine> engine_;
};

}  // namespace beachdb
