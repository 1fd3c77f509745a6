#include "background/cache_warmer.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/out_of_memory.h"
#include "tree/output_context.h"

namespace beachdb {
namespace {

// Returns how many bytes of the upper levels, which most reads visit, are worth keeping in the page
// cache. This is four times the size of a full level 0.
std::uint64_t TopBytes(const CompactionLimits& limits) { return 4 * limits.base_size; }

}  // namespace

OutputContext CacheWarmer::OutputWith(BlockCache* cache) const {
  OutputContext output = OutputOf(jobs_.engine, jobs_.tree, jobs_.stop, cache);
  if (AreValuesReadSoon()) output.separation.io = IoMode::kBuffered;
  return output;
}

// A flush caches its blocks if the gets since the previous flush were at least as many.
OutputContext CacheWarmer::PrepareFlush(std::uint64_t memtable_bytes) {
  EngineContext& engine = jobs_.engine;
  const std::uint64_t gets = engine.counters.gets.Sum();
  const std::uint64_t recent_gets = gets - std::exchange(gets_at_flush_, gets);
  lookups_before_flush_ = std::exchange(lookups_at_flush_, BlockLookups());
  const bool cached = recent_gets >= memtable_bytes / engine.options.block_size;
  OutputContext output = OutputWith(cached ? &engine.blocks : nullptr);
  if (IsReadSoon(0, memtable_bytes)) output.io = IoMode::kBuffered;
  return output;
}

OutputContext CacheWarmer::PrepareMerge(const CompactionPlan& plan) const {
  OutputContext output = OutputWith(BlockLookups() > 0 ? &jobs_.engine.blocks : nullptr);
  if (IsReadSoon(plan.output_level, SizeOf(plan.inputs))) output.io = IoMode::kBuffered;
  return output;
}

OutputContext CacheWarmer::PrepareValueGc() const { return OutputWith(&jobs_.engine.blocks); }

std::vector<TableRef> CacheWarmer::WarmUp(JobResult& job) const {
  std::vector<TableRef> opened;
  const auto publish = [&](WarmBlocks& blocks, const FileMetadata& file) {
    if (blocks.empty()) return;
    TableRef slot = jobs_.tables.SlotOf(std::make_shared<const FileMetadata>(file));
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

std::uint64_t CacheWarmer::BlockLookups() const {
  return jobs_.engine.blocks.hits() + jobs_.engine.blocks.misses();
}

bool CacheWarmer::HasReaders() const {
  // New tables are written through the page cache if readers have recently looked up at least this
  // many blocks. Writing through the page cache is slower than direct I/O, but saves later disk
  // reads. Reading this many blocks from disk takes about as long as the page cache adds to two
  // flushes.
  constexpr std::uint64_t kLookupsMin = 256;
  return jobs_.tables.PageCacheHelps() &&
         (jobs_.engine.idle.is_idle() || BlockLookups() >= lookups_before_flush_ + kLookupsMin);
}

bool CacheWarmer::IsReadSoon(int level, std::uint64_t bytes) const {
  if (!jobs_.tables.PageCacheHelps()) return false;
  if (HasReaders()) return true;
  // Even without readers, tables in the upper levels are read soon. Either the next compaction
  // reads them, or they are prefetched when writes next pause.
  const VersionRef version = jobs_.tree.version();
  std::uint64_t top = 0;
  for (int upper = 0; upper <= level; ++upper) top += version->LevelBytes(upper);
  return bytes >= TableFetcher::kBytesMin && std::max(top, bytes) <= TopBytes(jobs_.limits);
}

// Value GC reads every value table again, at the latest when its values have been overwritten. The
// page cache saves that read only if it can hold the table for so long, which limits the size.
bool CacheWarmer::AreValuesReadSoon() const {
  constexpr std::uint64_t kValuesPerTop = 4;
  if (!jobs_.tables.PageCacheHelps()) return false;
  return HasReaders() || ValueTotals::Of(jobs_.tree.version()->values).file_bytes <=
                             kValuesPerTop * TopBytes(jobs_.limits);
}

void CacheWarmer::ScheduleFetch() {
  const VersionRef version = jobs_.tree.version();
  MutexLock lock(mu_);
  if (jobs_.stop.load() || version == fetched_.lock()) return;
  fetched_ = version;
  std::vector<FileRef> files;
  std::uint64_t bytes = 0;
  const auto add = [&](const FileRef& file) {
    bytes += file->size;
    if (bytes <= TopBytes(jobs_.limits) && jobs_.tables.IsWorthFetching(*file))
      files.push_back(file);
  };
  for (const auto& level : version->levels) std::for_each(level.begin(), level.end(), add);
  for (auto newest = version->values.rbegin(); newest != version->values.rend(); ++newest)
    add(newest->file);
  to_fetch_ = std::move(files);
  if (fetching_ || to_fetch_.empty()) return;
  jobs_.executor.Schedule(Lane::kFetch, [this] { FetchTask(); });
  fetching_ = true;
}

void CacheWarmer::FetchTask() {
  for (;;) {
    std::vector<FileRef> files;
    {
      MutexLock lock(mu_);
      files.swap(to_fetch_);
      if (files.empty()) {
        fetching_ = false;
        ended_.NotifyAll();
        return;
      }
    }
    // The prefetch is optional, so ignore an out-of-memory error. The page cache would have no
    // memory for the tables in that case anyway.
    static_cast<void>(CatchOutOfMemory("the fetch of tables", [&] {
      for (const FileRef& file : files) {
        if (!jobs_.stop.load()) jobs_.tables.SlotOf(file)->Fetch();
      }
      return OkStatus();
    }));
  }
}

void CacheWarmer::AwaitStopped() {
  MutexLock lock(mu_);
  while (fetching_) jobs_.executor.Wait(mu_, ended_);
}

}  // namespace beachdb
