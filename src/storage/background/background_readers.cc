// What the background does for the readers to come: tables that they find in a cache, and fewer
// runs after a pause.
#include <algorithm>
#include <utility>
#include <vector>

#include "background/background.h"
#include "base/out_of_memory.h"

namespace beachdb {
namespace {

// The top of the tree, which most reads ask: four times a full level 0.
std::uint64_t TopBytes(const CompactionLimits& limits) { return 4 * limits.base_size; }

}  // namespace

// Opens the tables that have warm blocks and fills their slots, before anyone can look for them.
// The references keep them open until they are installed.
std::vector<TableRef> Background::WarmUp(JobResult& job) {
  std::vector<TableRef> opened;
  for (std::size_t i = 0; i < job.outputs.size(); ++i) {
    if (job.warm[i].empty()) continue;
    TableRef slot = tables_.SlotOf(std::make_shared<const FileMetadata>(job.outputs[i]));
    const auto table = slot->Open();
    // Should it not open, the first read will say why.
    if (table.ok()) job.warm[i].Publish(**table);
    opened.push_back(std::move(slot));
  }
  return opened;
}

// How many gets there were since the last flush: are its blocks worth their place in the cache?
std::uint64_t Background::ReadsSinceFlush() {
  const std::uint64_t gets = context_.counters.gets.Sum();
  return gets - std::exchange(gets_at_flush_, gets);
}

std::uint64_t Background::BlockLookups() const {
  return context_.blocks.hits() + context_.blocks.misses();
}

bool Background::IsReadSoon(int level, std::uint64_t bytes) const {
  // So many reads from the device cost what the page cache adds to the time of two flushes.
  constexpr std::uint64_t kLookupsMin = 256;
  if (!tables_.PageCacheHelps()) return false;
  if (context_.idle.is_idle() || BlockLookups() >= lookups_before_flush_ + kLookupsMin) return true;
  // The top of the tree is read by the next merge, or fetched by the next pause.
  const VersionRef version = tree_.version();
  std::uint64_t top = 0;
  for (int upper = 0; upper <= level; ++upper) top += version->LevelBytes(upper);
  return bytes >= TableFetcher::kBytesMin && std::max(top, bytes) <= TopBytes(limits_);
}

void Background::UseIdleTime() {
  MutexLock lock(mu_);
  idle_compactions_ = true;
  paused_.store(true);
  SurviveLocked([&]() REQUIRES(mu_) { ScheduleCompactionsLocked(); });
}

bool Background::HasIdleCompaction() {
  MutexLock lock(mu_);
  return context_.reserve.held() && picker_.PickIdle(*tree_.version(), {}).has_value();
}

// After the merges: their inputs are of no use, and they need the device.
void Background::ScheduleFetchLocked() {
  const VersionRef version = tree_.version();
  if (fetching_ || version == fetched_.lock()) return;
  fetched_ = version;
  std::vector<FileRef> files;
  std::uint64_t bytes = 0;
  for (const auto& level : version->levels) {
    for (const FileRef& file : level) {
      bytes += file->size;
      if (bytes <= TopBytes(limits_) && tables_.IsWorthFetching(*file)) files.push_back(file);
    }
  }
  if (files.empty()) return;
  executor_.Schedule(Lane::kFetch, [this, files = std::move(files)] { FetchTask(files); });
  fetching_ = true;
}

void Background::FetchTask(const std::vector<FileRef>& files) {
  // Where memory runs out there is none for the page cache, either.
  static_cast<void>(CatchOutOfMemory("the fetch of tables", [&] {
    for (const FileRef& file : files) {
      if (!stop_.load()) tables_.SlotOf(file)->Fetch();
    }
    return OkStatus();
  }));
  MutexLock lock(mu_);
  fetching_ = false;
  progress_.NotifyAll();
}

}  // namespace beachdb
