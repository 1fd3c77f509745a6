// Limits the number of table files that all databases in the process keep open. The limit is shared
// because the operating system limits file descriptors per process. Tables may use half of the
// descriptors, which leaves the rest for WAL files, background jobs and the application.
//
// Opening a table beyond the limit closes idle tables of the database that has the most tables
// open. Idle tables are also closed below the limit if the process runs out of descriptors
// (io/descriptors.h).
//
// Thread safety: thread-safe.
// Lock order: TableSlot::mu_ (held while a table is being opened), then OpenTables::mu_, then
// TableCache::mu_.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <vector>

#include "base/mutex.h"

namespace beachdb {

class TableCache;

class OpenTables {
 public:
  static OpenTables& OfProcess();
  // Do not call this constructor directly. Use OfProcess() to get the single instance.
  OpenTables();

  // Counts one open table against the limit for as long as the permit exists. Keep the permit until
  // the table's file is closed.
  class Permit {
   public:
    explicit Permit(OpenTables& all) : all_(all) {
      all_.count_.fetch_add(1, std::memory_order_relaxed);
    }
    ~Permit() { all_.count_.fetch_sub(1, std::memory_order_relaxed); }
    Permit(const Permit&) = delete;
    Permit& operator=(const Permit&) = delete;

   private:
    OpenTables& all_;
  };

  std::size_t count() const { return count_.load(std::memory_order_relaxed); }

  // These functions register and unregister a table cache. OpenTables may close the idle tables of
  // any registered cache. After Remove returns, OpenTables holds no reference to any of that
  // cache's tables. Remove must be called before the cache's executor is destroyed.
  void Add(TableCache& cache) EXCLUDES(mu_);
  void Remove(TableCache& cache) EXCLUDES(mu_);

  // Returns a permit to open a table, and closes idle tables if necessary. `files_max` is the
  // descriptor limit of the process. Returns nullptr if the limit is reached and all open tables
  // are in use.
  std::shared_ptr<Permit> Take(std::size_t files_max) EXCLUDES(mu_);
  // Returns a permit for a table that will stay open even when it is idle. Returns nullptr if the
  // number of open tables has already reached half of the limit. Unlike Take, this function never
  // closes other tables.
  std::shared_ptr<Permit> TakeForGood(std::size_t files_max);

 private:
  static bool CloseUnusedFiles();
  // Closes up to `count` idle tables, and returns how many it closed.
  std::size_t CloseUnused(std::size_t count) EXCLUDES(mu_);

  std::atomic<std::size_t> count_{0};
  Mutex mu_;
  std::vector<TableCache*> caches_ GUARDED_BY(mu_);
};

}  // namespace beachdb
