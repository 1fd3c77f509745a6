// Defines the configuration under which a history runs: the options for each open, and how the
// database is closed between opens. No configuration may change any result.
//
// The text form has one "run" line and one or more "setup" lines. Each open uses the next setup.
//
//   run world=inline|interleaved|real seed=N tasks=N reopen=clean|crash|power|never
//       log=database|caller index=yes|no durability=asked|sync|buffered       (on one line)
//   setup budget=BYTES buffer=BYTES threads=N block=BYTES table=BYTES filter=BITS
//         compression=N bottom=N direct_writes=yes|no direct_reads=yes|no
//         memtable=skiplist|radix                                             (on one line)
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "beachdb/options.h"
#include "beachdb/result.h"

namespace beachdb::metamorphic {

enum class Where : std::uint8_t {
  kInline,       // a simulated disk and one thread, which runs background work while it waits
  kInterleaved,  // a simulated disk and simulated threads, scheduled by the seed
  kReal,         // a real file system and real threads
};

enum class Reopen : std::uint8_t {
  kClean,  // closes the database and opens it again
  kCrash,  // simulates a process crash, and then opens the database
  kPower,  // simulates a power cut; requires Config::SurvivesPowerCut
  kNever,  // only releases snapshots, iterators and pinned values
};

enum class Asked : std::uint8_t { kAsAsked, kAlwaysSync, kAlwaysBuffered };

// Holds the database options that vary between configurations. The runner sets the others.
struct Setup {
  std::size_t memory_budget = 8u << 20;
  std::size_t write_buffer =
      256u << 10;  // small, because each open allocates a WAL file for this size
  int compaction_threads = 1;
  std::size_t block_size = 4096;
  std::size_t table_size = 32u << 20;
  int filter_bits_per_key = 10;
  Compression compression = Compression::kNone;
  Compression bottom_compression = Compression::kNone;
  bool direct_writes = false;
  bool direct_reads = false;
  MemTableKind memtable = MemTableKind::kSkipList;

  bool operator==(const Setup&) const = default;
};

struct Config {
  std::vector<Setup> setups{Setup{}};
  Where world = Where::kInline;
  std::uint64_t seed = 1;  // determines thread interleavings and the effects of a power cut
  int tasks = 8;           // with kInline, background work also runs at one in this many steps
  Reopen reopen = Reopen::kNever;
  LogOwner log_owner = LogOwner::kDatabase;
  bool indexed = false;  // true if writes carry an applied index, which kCaller requires
  Asked durability = Asked::kAsAsked;

  // Returns true if acknowledged writes survive a simulated power cut, because they are all synced
  // or the caller can replay them.
  bool SurvivesPowerCut() const {
    return world != Where::kReal &&
           (durability == Asked::kAlwaysSync || log_owner == LogOwner::kCaller);
  }
  bool operator==(const Config&) const = default;
};

Config RandomConfig(Random& random);

// Returns variants of `config` that are each closer to the default Config. The shrinker tries them
// in order.
std::vector<Config> SimplerConfigs(const Config& config);

std::string ToText(const Config& config);
// Parses one line of the text form into `config`, which should start with no setups. Returns
// kInvalidArgument if the line is malformed.
Status ParseConfigLine(std::string_view line, Config& config);

}  // namespace beachdb::metamorphic
