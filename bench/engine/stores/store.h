// Defines the interface through which the benchmark uses every engine, so that all engines run the
// same workload code.
//
// Each adapter (<engine>_store.cc) uses its engine as an expert would. It picks the fastest call
// for each job, reuses per-thread state and avoids unnecessary copies. Differences in durability
// are described in Engine::unsynced_writes, and printed with the results.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "bench/engine/stores/store_features.h"
#include "bench/engine/workloads/records.h"

namespace beachdb::bench {

enum class Ack : std::uint8_t {
  kUnsynced,  // a write returns once the operating system has received it
  kSynced,    // a write returns once it is on stable storage
};

enum class Packing : std::uint8_t { kPlain, kLz4 };

// Holds the settings that every engine receives.
struct StoreConfig {
  std::size_t cache_bytes = 256u << 20;  // size of the block cache
  std::size_t write_buffer_bytes = 32u << 20;
  int background_jobs = 2;
  int bloom_bits = 10;
  Packing packing = Packing::kPlain;
  Ack ack = Ack::kUnsynced;
  std::uint64_t expected_bytes = 0;  // total size of all keys and values, for sizing LMDB's map
  bool direct_reads = false;         // bypasses the page cache; requires Engine::can_read_directly
  // True if the workload only reads, so that a combined memory budget needs no share for memtables.
  bool only_reads = false;
  Feature feature = Feature::kNone;  // requires Engine::has_features
};

struct Record {
  std::string_view key;
  std::string_view value;
};

enum class Direction : std::uint8_t { kForward, kReverse };

// Represents one thread's handle to a store. It must be destroyed before the store is closed.
class Session {
 public:
  virtual ~Session() = default;

  virtual Status Put(std::string_view key, std::string_view value) = 0;
  // Writes all records atomically.
  virtual Status PutBatch(std::span<const Record> records) = 0;
  // Writes each record as its own batch, in one call. An engine without such a call writes a single
  // batch.
  virtual Status PutEach(std::span<const Record> records) { return PutBatch(records); }
  virtual Status Delete(std::string_view key) = 0;
  // Atomically deletes all keys in [from, to).
  virtual Status DeleteRange(std::string_view from, std::string_view to) = 0;

  // Passes the value of `key` to checker.Answer. Returns false if the key does not exist.
  virtual Result<bool> Get(std::string_view key, RecordChecker& checker) = 0;
  // Like Get, but reads all keys from one consistent state. Returns the number of keys found.
  virtual Result<std::size_t> MultiGet(std::span<const std::string_view> keys,
                                       RecordChecker& checker) = 0;
  // Passes up to `limit` records to checker.Visit. A forward scan starts at or after `start`, and a
  // reverse scan at or before it. An empty `start` means the first or the last key. Each call opens
  // a new iterator, as an application's query would.
  virtual Status Walk(std::string_view start, std::uint64_t limit, Direction direction,
                      RecordChecker& checker) = 0;

  // The following methods need a store that was opened with their Feature.

  // Moves `amount` between two balances (see EncodeBalance) in a transaction that reads both. It
  // retries after a conflict.
  virtual Status Transfer(std::string_view from, std::string_view to, std::uint64_t amount);
  // Atomically adds to a counter, which is stored in the engine's own format and starts at 0.
  virtual Status Add(std::string_view key, std::uint64_t amount);
  virtual Result<std::uint64_t> GetCounter(std::string_view key);
  // Atomically appends to a value, which starts empty.
  virtual Status Append(std::string_view key, std::string_view suffix);
};

// Describes an activity that an engine reports, such as a flush or a write stall. The times are in
// microseconds since 1970.
struct StoreEvent {
  std::string name;
  std::uint64_t begin_micros = 0;
  std::uint64_t end_micros = 0;
};

class Store {
 public:
  virtual ~Store() = default;  // closes the store

  // Creates a session. This method is thread-safe.
  virtual std::unique_ptr<Session> NewSession() = 0;
  // Returns true if the engine reports background work. Settle (process.h) uses this together with
  // the process's CPU time and written bytes.
  virtual bool Busy() { return false; }
  // Returns the engine's own count of table bytes written per user byte, or nullopt if it has none.
  virtual std::optional<double> WriteAmplification() { return std::nullopt; }
  // Makes all earlier writes durable.
  virtual Status Sync() = 0;
  // Loads the records 0 to count - 1, which are sorted by key, into an empty store. An engine
  // without a bulk load puts them one by one. A record is valid until the next call of `record`.
  using SortedRecords = std::function<Record(std::uint64_t index)>;
  virtual Status LoadSorted(std::uint64_t count, const SortedRecords& record);
  // Runs a full manual compaction, or does nothing if the engine has none. No session may exist.
  virtual Status Compact() { return {}; }
  // Closes the store. No session may exist.
  virtual Status Close() = 0;

  // Starts to record events, or does nothing if the engine reports none.
  virtual Status RecordEvents() { return {}; }
  // Returns the events since the call of RecordEvents.
  virtual std::vector<StoreEvent> RecordedEvents() { return {}; }

  // The following methods need a store that was opened with their Feature.

  // Opens a read-only handle to this store, whose directory is `directory`.
  virtual Result<std::unique_ptr<Store>> OpenReader(const std::string& directory);
  // Moves a handle from OpenReader to the writer's current state.
  virtual Status Refresh();
  virtual Result<std::unique_ptr<KeyspaceSet>> CreateKeyspaces(std::size_t count);
};

struct Engine {
  std::string name;
  std::string version;
  std::string unsynced_writes;  // describes which failures unsynced writes survive
  std::function<std::string(const StoreConfig& config)> describe;
  std::function<Result<std::unique_ptr<Store>>(const std::string& directory,
                                               const StoreConfig& config)>
      open;
  bool has_log = true;  // true if the engine replays a WAL when it opens after a crash
  bool can_read_directly = false;
  bool has_features = false;  // true if the engine has every Feature
};

// Each of these functions returns nullopt if its engine is not part of this build.
std::optional<Engine> BeachDbEngine();
std::optional<Engine> BeachDbReaderEngine();  // reads through a read-only handle
// Returns BeachDB with one option changed, so that the option's effect can be measured. `name` has
// the form "beachdb:block_size=16384". For an invalid name, the kInvalidArgument error lists the
// available options.
Result<Engine> BeachDbVariant(std::string_view name);
std::optional<Engine> RocksDbEngine();
std::optional<Engine> RocksDbBlobEngine();         // stores large values in blob files
std::optional<Engine> RocksDbPartitionedEngine();  // caches indexes and filters in partitions
std::optional<Engine> LevelDbEngine();
std::optional<Engine> LmdbEngine();

// Returns all engines of this build, in report order.
std::vector<Engine> AllEngines();
// Returns AllEngines, followed by the other configurations, which run only if named.
std::vector<Engine> AllConfigurations();

}  // namespace beachdb::bench
