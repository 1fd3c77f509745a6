#include "tree/open_tables.h"

#include <algorithm>
#include <chrono>

#include "base/epoch.h"
#include "base/per_process.h"
#include "io/descriptors.h"
#include "tree/table_cache.h"

namespace beachdb {

OpenTables::OpenTables() { close_unused_files.store(CloseUnusedFiles, std::memory_order_release); }

OpenTables& OpenTables::OfProcess() {
  static constinit PerProcess<OpenTables> tables;
  return tables.Get();
}

void OpenTables::Add(TableCache& cache) {
  MutexLock lock(mu_);
  caches_.push_back(&cache);
}

void OpenTables::Remove(TableCache& cache) {
  MutexLock lock(mu_);
  std::erase(caches_, &cache);
}

std::size_t OpenTables::CloseUnused(std::size_t count) {
  MutexLock lock(mu_);
  std::vector<TableCache*> left = caches_;
  std::size_t closed = 0;
  while (closed < count && !left.empty()) {
    const auto largest =
        std::max_element(left.begin(), left.end(), [](const TableCache* a, const TableCache* b) {
          return a->open_tables() < b->open_tables();
        });
    const std::size_t more = (*largest)->CloseIdle(count - closed);
    closed += more;
    if (more == 0) left.erase(largest);
  }
  return closed;
}

std::shared_ptr<OpenTables::Permit> OpenTables::Take(std::size_t files_max) {
  const std::size_t most = files_max / 2;
  const std::size_t now = count();
  // If the limit on open tables is reached, close some idle tables. Close a few more than needed,
  // because finding idle tables requires a scan of all tables, which is too slow to repeat for
  // every open.
  if (now >= most && CloseUnused(now - most + most / 16 + 1) == 0) return nullptr;
  // Allow the number of open tables to exceed the limit by 50%. This slack is needed because the
  // tables that were just closed still count as open until their last readers release them.
  return count() < most + most / 2 ? std::make_shared<Permit>(*this) : nullptr;
}

std::shared_ptr<OpenTables::Permit> OpenTables::TakeForGood(std::size_t files_max) {
  return count() < files_max / 4 ? std::make_shared<Permit>(*this) : nullptr;
}

bool OpenTables::CloseUnusedFiles() {
  constexpr std::size_t kAtOnce = 16;
  // Do nothing if this thread holds an EpochGuard. The EpochGuard would keep the closed tables from
  // being destroyed, so closing them would not release any file descriptors.
  if (UnderEpochGuard()) return false;
  const bool closed = OfProcess().CloseUnused(kAtOnce) > 0;
  // Wait even if no table was idle. Tables that were closed earlier keep their descriptors for as
  // long as a slow reader holds an EpochGuard. On a busy machine, a background thread can be
  // preempted for several tenths of a second.
  DrainRetiredWithin(std::chrono::seconds(1));
  return closed;
}

}  // namespace beachdb
