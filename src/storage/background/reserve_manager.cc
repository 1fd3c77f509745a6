#include "background/reserve_manager.h"

#include <algorithm>
#include <cstdint>

#include "beachdb/options.h"

namespace beachdb {
namespace {

// Returns the minimum disk space, in bytes, to keep in reserve in case the disk fills up. To free
// space on a full disk, a compaction must be able to rewrite one table, so the result is normally
// the size of one table. The result is at most a sixteenth of the database size. If that sixteenth
// is too small to be useful, the result is 0.
std::uint64_t MinimumReserve(const Version& version, const Options& options) {
  const std::uint64_t share = SizeOf(version.AllFiles()) / 16;
  return share < LogFiles::kBytesMin ? 0 : std::min<std::uint64_t>(share, options.table_size);
}

}  // namespace

void ReserveManager::Release() {
  FreeSpares();
  retry_jobs_();
}

void ReserveManager::Resize(const Version& version) {
  context_.reserve.SetMinimum(MinimumReserve(version, context_.options));
  if (!context_.reserve.held()) context_.reserve.Refill();
}

void ReserveManager::RefillAfterFlush() {
  if (context_.reserve.held()) return;
  // The disk was recently full, so remove the spare WAL files that were kept for later memtables.
  // This frees space for allocating the emergency reserve file again, which is more important.
  if (logs_ != nullptr) logs_->RemoveSpares();
  context_.reserve.Refill();
}

bool ReserveManager::FreeSpares() {
  bool held = false;
  bool freed = false;
  {
    const SpaceGate::Closed closed(log_gate_);
    held = context_.reserve.held();
    if (logs_ != nullptr) logs_->RemoveSpares();
    freed = context_.reserve.GiveUp();
  }
  if (held && freed) {
    context_.logger.Warning("the disk is full: only deletions are accepted until space is freed");
  }
  return held || freed;
}

}  // namespace beachdb
