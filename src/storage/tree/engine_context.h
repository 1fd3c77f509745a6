// Holds the state that all parts of the engine share: the directory, the environment, the options,
// the memory budget and the statistics. It is created first and destroyed last.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "base/counter.h"
#include "base/histogram.h"
#include "base/home_process.h"
#include "base/logger.h"
#include "base/mutex.h"
#include "base/page_pool.h"
#include "beachdb/options.h"
#include "cache/block_cache.h"
#include "format/file_header.h"
#include "format/file_names.h"
#include "io/environment.h"
#include "manifest/version.h"
#include "tree/empty_ranges.h"
#include "tree/event_log.h"
#include "tree/expiry_clock.h"
#include "tree/idle_timer.h"
#include "tree/ingested_tables.h"
#include "tree/pinned_values.h"
#include "tree/read_debt.h"
#include "tree/read_state.h"
#include "tree/snapshot_list.h"
#include "tree/space_reserve.h"
#include "wal/retained_logs.h"

namespace beachdb {

// Records a histogram of sync latencies, in nanoseconds. A mutex makes it thread-safe. That is
// cheap enough, because locking takes about a thousandth of the time of a sync.
class SyncTimes {
 public:
  void Add(std::uint64_t nanos) {
    MutexLock lock(mu_);
    nanos_.Add(nanos);
  }
  Histogram Read() const {
    MutexLock lock(mu_);
    return nanos_;
  }

 private:
  mutable Mutex mu_;
  Histogram nanos_ GUARDED_BY(mu_);
};

// Counts the work done since the database was opened. The read path uses sharded counters to avoid
// contention. The other counters are updated rarely, or by one thread at a time.
struct EngineCounters {
  Counter gets, gets_found, blocks_touched, filter_negatives, filter_false_positives;
  Counter iterators;                         // number of open iterators
  std::atomic<std::uint64_t> bulk_loads{0};  // number of bulk loads in progress
  std::atomic<std::uint64_t> feeds{0};       // number of open change feeds

  // Only the holder of the commit lock may change the next five counters.
  std::atomic<std::uint64_t> operations{0}, batches{0}, commit_groups{0};
  std::atomic<std::uint64_t> user_bytes{0}, wal_bytes{0};
  SyncTimes wal_sync_times;
  std::atomic<std::uint64_t> stalls{0}, stall_nanos{0}, stall_nanos_max{0};
  std::atomic<const char*> stall_reason{""};

  std::atomic<std::uint64_t> flushes{0};
  struct Level {
    std::atomic<std::uint64_t> bytes_read{0}, bytes_written{0}, bytes_in{0};
    std::atomic<std::uint64_t> compactions{0}, trivial_moves{0}, entries_dropped{0};
  };
  std::array<Level, kLevels> levels;
  // The work done on value tables. Flushes and compactions separate values, and value GC copies
  // them.
  struct Values {
    std::atomic<std::uint64_t> bytes_separated{0}, gc_runs{0}, bytes_read{0}, bytes_copied{0};
  } values;
};

struct EngineContext {
  // `entered` is the file system of `env`, bound to the database directory (see
  // recovery/database_directory.h).
  EngineContext(std::string where, std::shared_ptr<FileSystem> entered, Options with,
                Environment& env)
      : directory(std::move(where)),
        options(std::move(with)),
        environment(env),
        view(std::move(entered)),
        fs(*view),
        outside(env.file_system()),
        clock(env.clock()),
        logger(options.log),
        expiry(clock),
        events(fs, clock, logger, JoinPath(directory, kEventsName)),
        reserve(fs, JoinPath(directory, kReserveName)),
        ingested(fs, directory),
        blocks(options.memory_budget),
        memtable_pages(options.write_buffer, [this](std::int64_t bytes) { blocks.Charge(bytes); }) {
  }

  const HomeProcess home;
  const std::string directory;
  const Options options;  // as at Open; the current memory budget is blocks.budget()
  Environment& environment;
  const std::shared_ptr<FileSystem> view;
  FileSystem& fs;       // for all paths inside `directory`
  FileSystem& outside;  // for paths from the user, such as checkpoints and files to ingest
  Clock& clock;
  const Logger logger;
  ExpiryClock expiry;
  EventLog events;
  SpaceReserve reserve;
  IngestedTables ingested;
  DatabaseId database{};  // set once, during open

  BlockCache blocks;  // the block cache; it also tracks the whole memory budget
  PagePool memtable_pages;
  SnapshotList snapshots;
  PinnedValues pinned_values;
  EngineCounters counters;
  ReadDebt read_debt;        // extra time that reads have spent because of level 0 tables
  ReadDebt deletion_debt;    // extra time that scans have spent on the active memtable's tombstones
  EmptyRanges empty_ranges;  // Readers use EmptyRangesOf.
  IdleTimer idle{clock};
  RetainedLogs retained_logs{fs, clock, logger, directory, database};
};

// Returns the empty ranges that hold for a reader of `state`.
inline EmptyRanges& EmptyRangesOf(EngineContext& context, const ReadState& state) {
  return state.followed_ranges != nullptr ? *state.followed_ranges : context.empty_ranges;
}

// Returns an empty memtable that counts against the memory budget until the memtable is destroyed.
// Code that inserts entries must charge the additional memory to the budget. `full_bytes` is the
// size at which the memtable counts as full.
inline MemTableRef NewMemTable(EngineContext& context, std::size_t full_bytes) {
  BlockCache& budget = context.blocks;
  auto* table = new MemTable(context.options.memtable, full_bytes, &context.memtable_pages);
  budget.Charge(static_cast<std::int64_t>(table->MemoryUsage()));
  return {table, [&budget](MemTable* dead) {
            budget.Charge(-static_cast<std::int64_t>(dead->MemoryUsage()));
            delete dead;
          }};
}

}  // namespace beachdb
