#include "background/reserve_manager.h"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "tree/sizes.h"

namespace beachdb {
namespace {

std::uint64_t LargestOf(const std::vector<FileRef>& files) {
  std::uint64_t largest = 0;
  for (const FileRef& file : files) largest = std::max(largest, file->size);
  return largest;
}

// Returns the space with which any deletions can be turned into free space, if no table is larger
// than `table_bytes`. One half collects tombstones, and the other half is for rewriting a table.
std::uint64_t ReserveForTablesOf(std::uint64_t table_bytes) {
  return 2 * table_bytes + kReserveBytesMin;
}

}  // namespace

std::uint64_t MinimumReserve(std::uint64_t total_bytes, std::uint64_t largest_bytes,
                             const Options& options) {
  const std::uint64_t share = total_bytes / 16;
  if (share < LogFiles::kBytesMin) return 0;
  return std::clamp(share, kReserveBytesMin,
                    ReserveForTablesOf(std::max<std::uint64_t>(largest_bytes, options.table_size)));
}

void ReserveManager::Release() {
  if (FreeSpares()) retry_jobs_();
}

bool ReserveManager::HasSpaceFor(std::uint64_t bytes) {
  return WithReservedSpace([&] { return context_.reserve.CanAllocate(bytes); });
}

void ReserveManager::Resize(const Version& version) {
  const std::vector<FileRef> files = version.AllFiles();
  const std::uint64_t largest = LargestOf(files);
  largest_table_.store(largest, std::memory_order_relaxed);
  context_.reserve.SetMinimum(MinimumReserve(SizeOf(files), largest, context_.options));
  context_.reserve.Refill();
}

bool ReserveManager::FreeSurplus() {
  const bool has_spares = logs_ != nullptr && !logs_->Spares().empty();
  if (has_spares) logs_->RemoveSpares();
  return context_.reserve.ReleaseSurplus(ReserveForTablesOf(largest_table())) || has_spares;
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
