// The table files that all databases of the process have open. They share one limit, since the
// system has only one for the process: half of the files that it may have open, for logs and jobs
// need some, too, and so does the program around us.
//
// Who needs a table beyond it closes some that nobody has used for a while, of the database that
// has most of them open. The same happens before the limit where the program itself has taken the
// descriptors (io/descriptors.h).
//
// Thread safety: all of it. Lock order: a TableSlot that opens its table, this one, a TableCache.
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
  OpenTables();  // only by that

  // One of them, for as long as its file is open.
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

  // A cache whose tables may be closed when nobody uses them. Removed, none of its tables is held
  // here any more; that comes before its executor ends.
  void Add(TableCache& cache) EXCLUDES(mu_);
  void Remove(TableCache& cache) EXCLUDES(mu_);

  // For a table that is about to be opened, while the process may have `files_max` files. nullptr:
  // there is none left, and every table that has one is in use.
  std::shared_ptr<Permit> Take(std::size_t files_max) EXCLUDES(mu_);
  // The same for one that cannot be closed before it is needed no more: these leave half of
  // them to others, and close nothing.
  std::shared_ptr<Permit> TakeForGood(std::size_t files_max);

 private:
  static bool CloseUnusedFiles();
  // Returns how many tables it has closed, at most `count`.
  std::size_t CloseUnused(std::size_t count) EXCLUDES(mu_);

  std::atomic<std::size_t> count_{0};
  Mutex mu_;
  std::vector<TableCache*> caches_ GUARDED_BY(mu_);
};

}  // namespace beachdb
