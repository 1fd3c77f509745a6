// Runs random operations on one database from several threads, records their calls and results, and
// checks the recorded history. A Recorder follows a database across crashes. Each period from an
// open to the next crash is called a life.
//
// The threads use every kind of write: puts with and without a TTL, deletes, range deletes,
// conditional batches (some of which are rejected), bulk loads and ingestion. They also use every
// kind of read, including reads of checkpoints and restored backups.
//
// Work may be called concurrently, with a different thread number in each call. Tick is
// thread-safe. Call the other methods from one thread, between lives.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/random.h"
#include "beachdb/db.h"
#include "tests/engine/concurrency/linearizability.h"
#include "tests/engine/concurrency/snapshots.h"

namespace beachdb::concurrency {

// The fixed time of the TTL clock. A put with a TTL either has already expired or never expires.
inline constexpr std::uint64_t kNow = 100;  // seconds

// Holds the state that all threads share during one life of the database.
struct Life {
  Db& db;
  Options options;     // used to open copies of the database and to build external tables
  std::string beside;  // path prefix for those copies and tables
  std::uint64_t seed;
};

class Recorder {
 public:
  static constexpr std::uint32_t kKeys = 10;

  enum class Writes : std::uint8_t { kMixed, kAllSynced };
  // Specifies whether calls are allowed to fail, which they do once a simulated crash has begun.
  enum class Failures : std::uint8_t { kNone, kWhileDying };

  Recorder(std::uint32_t threads, Writes writes, Failures failures)
      : writes_(writes), failures_(failures), logs_(threads) {}

  // Performs `steps` random operations, and stops early if one fails.
  void Work(std::uint32_t thread, const Life& life, int steps);

  // Advances the logical clock that all threads share, and returns the time.
  std::uint64_t Tick() { return clock_.fetch_add(1, std::memory_order_seq_cst); }
  // Records a crash at time `moment`. Operations called later are discarded, and commits that had
  // not returned by then get an unknown outcome.
  void CrashedAt(std::uint64_t moment);
  // Starts a new life. It reads the recovered database to determine which of the commits with an
  // unknown outcome took effect.
  void Recovered(Db& db);

  // Checks the history of all lives. Returns a description of a violation, or an empty string if
  // there is none.
  std::string Verdict() const;

  struct Counts {
    std::uint64_t commits = 0, refused = 0, reads = 0, scans = 0, unknown = 0;
  };
  Counts counts() const;

 private:
  // Records an observation of one key, made by a read or by a precondition that failed.
  struct Seen {
    std::string key;
    KeyOp op;
  };
  // Records the precondition of a commit: `key` must hold the value `found`.
  struct Required {
    std::string key;
    std::uint64_t found;
  };
  struct Log {
    std::uint32_t last_number = 0;
    std::vector<Commit> commits;
    std::map<std::uint32_t, Required> required;  // indexed by commit number
    std::vector<Seen> seen;
    std::vector<Scan> scans;
    std::uint64_t refused = 0;
    std::uint64_t unknown = 0;
    std::string wrong;  // the first error that the thread itself detected
  };
  class Worker;

  const Writes writes_;
  const Failures failures_;
  std::atomic<std::uint64_t> clock_{1};
  std::vector<Log> logs_;
};

}  // namespace beachdb::concurrency
