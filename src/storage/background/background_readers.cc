// Implements the background work that speeds up later reads: filling the block cache and the page
// cache, and compacting level 0 when writes pause.
#include <algorithm>
#include <utility>
#include <vector>

#include "background/background.h"
#include "base/out_of_memory.h"

namespace beachdb {
namespace {

// Returns how many bytes of the upper levels, which most reads visit, are worth keeping in the page
// cache. This is four times the size of a full level 0.
std::uint64_t TopBytes(const CompactionLimits& limits) { return 4 * limits.base_size; }

}  // namespace

// WarmUp runs before the new tables are installed, so even their first reader finds the blocks in
// the cache.
std::vector<TableRef> Background::WarmUp(JobResult& job) {
  std::vector<TableRef> opened;
  const auto publish = [&](WarmBlocks& blocks, const FileMetadata& file) {
    if (blocks.empty()) return;
    TableRef slot = tables_.SlotOf(std::make_shared<const FileMetadata>(file));
    const auto table = slot->Open();
    // Ignore an error here. The first read of the table will report it.
    if (table.ok()) blocks.Publish(**table);
    opened.push_back(std::move(slot));
  };
  for (std::size_t i = 0; i < job.outputs.size(); ++i) publish(job.warm[i], job.outputs[i]);
  for (std::size_t i = 0; i < job.value_tables.size(); ++i) {
    publish(job.warm_values[i], *job.value_tables[i].file);
  }
  return opened;
}

// Returns the number of gets since the previous call of this function. A flush uses the result to
// decide whether to put the new table's blocks into the block cache.
std::uint64_t Background::ReadsSinceFlush() {
  const std::uint64_t gets = context_.counters.gets.Sum();
  return gets - gets_at_flush_.exchange(gets);
}

std::uint64_t Background::BlockLookups() const {
  return context_.blocks.hits() + context_.blocks.misses();
}

bool Background::HasReaders() const {
  // New tables are written through the page cache if readers have recently looked up at least this
  // many blocks. Writing through the page cache is slower than direct I/O, but saves later disk
  // reads. Reading this many blocks from disk takes about as long as the page cache adds to two
  // flushes.
  constexpr std::uint64_t kLookupsMin = 256;
  return tables_.PageCacheHelps() &&
         (context_.idle.is_idle() || BlockLookups() >= lookups_before_flush_ + kLookupsMin);
}

bool Background::IsReadSoon(int level, std::uint64_t bytes) const {
  if (!tables_.PageCacheHelps()) return false;
  if (HasReaders()) return true;
  // Even without readers, tables in the upper levels are read soon. Either the next compaction
  // reads them, or they are prefetched when writes next pause.
  const VersionRef version = tree_.version();
  std::uint64_t top = 0;
  for (int upper = 0; upper <= level; ++upper) top += version->LevelBytes(upper);
  return bytes >= TableFetcher::kBytesMin && std::max(top, bytes) <= TopBytes(limits_);
}

// The collector reads every value table again, at the latest when its values have been overwritten.
// The page cache saves that read only if it can hold the table for so long, which limits the size.
bool Background::AreValuesReadSoon() const {
  constexpr std::uint64_t kValuesPerTop = 4;
  return HasReaders() ||
         (tables_.PageCacheHelps() &&
          ValueTotals::Of(tree_.version()->values).file_bytes <= kValuesPerTop * TopBytes(limits_));
}

void Background::ChooseValueWrites(Separation& separation) const {
  if (AreValuesReadSoon()) separation.io = IoMode::kBuffered;
}

void Background::UseIdleTime() {
  // Overwritten values can take far more space than their references suggest, so look for them now.
  if (!tree_.version()->values.empty()) context_.idle.RemindIn(0);
  MutexLock lock(mu_);
  idle_compactions_ = true;
  paused_.store(true);
  SurviveLocked([&]() REQUIRES(mu_) { ScheduleCompactionsLocked(); });
}

bool Background::HasIdleCompaction() {
  MutexLock lock(mu_);
  return context_.reserve.held() && picker_.PickIdle(*tree_.version(), {}).has_value();
}

// Schedules a task that loads the tables of the upper levels, and then the newest value tables,
// into the page cache. This function is not called while a compaction runs, because that replaces
// tables and needs the disk bandwidth.
void Background::ScheduleFetchLocked() {
  const VersionRef version = tree_.version();
  if (fetching_ || version == fetched_.lock()) return;
  fetched_ = version;
  std::vector<FileRef> files;
  std::uint64_t bytes = 0;
  const auto add = [&](const FileRef& file) {
    bytes += file->size;
    if (bytes <= TopBytes(limits_) && tables_.IsWorthFetching(*file)) files.push_back(file);
  };
  for (const auto& level : version->levels) std::for_each(level.begin(), level.end(), add);
  for (auto newest = version->values.rbegin(); newest != version->values.rend(); ++newest)
    add(newest->file);
  if (files.empty()) return;
  executor_.Schedule(Lane::kFetch, [this, files = std::move(files)] { FetchTask(files); });
  fetching_ = true;
}

void Background::FetchTask(const std::vector<FileRef>& files) {
  // The prefetch is optional, so ignore an out-of-memory error. The page cache would have no memory
  // for the tables in that case anyway.
  static_cast<void>(CatchOutOfMemory("the fetch of tables", [&] {
    for (const FileRef& file : files) {
      if (!stop_.load()) tables_.SlotOf(file)->Fetch();
    }
    return OkStatus();
  }));
  MutexLock lock(mu_);
  fetching_ = false;
  if (context_.idle.is_idle() && compactions_running_ == 0 && !stop_.load()) {
    // A compaction may have ended in the meantime, and left tables that this task did not know.
    SurviveLocked([&]() REQUIRES(mu_) { ScheduleFetchLocked(); });
  }
  progress_.NotifyAll();
}

}  // namespace beachdb
