#include "background/reserve_manager.h"

#include <algorithm>
#include <cstdint>

#include "beachdb/options.h"

namespace beachdb {
namespace {

// Returns the minimum number of bytes to keep in reserve for a full disk. To free space, a
// compaction must be able to rewrite one table without its deleted data, so the result is the size
// of one table. It is capped at a sixteenth of the database, and is 0 if that is too little to
// help.
std::uint64_t MinimumReserve(const Version& version, const Options& options) {
  std::uint64_t bytes = 0;
  for (const auto& level : version.levels) bytes += SizeOf(level);
  const std::uint64_t share = bytes / 16;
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
  // Their space is more useful in the reserve.
  if (logs_ != nullptr) logs_->RemoveSpares();
  context_.reserve.Refill();
}

bool ReserveManager::FreeSpares() {
  const bool held = context_.reserve.held();
  if (logs_ != nullptr) logs_->RemoveSpares();
  const bool freed = context_.reserve.GiveUp();
  if (held && freed) {
    context_.logger.Warning("the disk is full: only deletions are accepted until space is freed");
  }
  return held || freed;
}

}  // namespace beachdb
