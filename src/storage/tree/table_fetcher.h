// Asks the kernel to read whole tables into the page cache, on a background thread.
//
// A table that was written with direct I/O, or long ago, is not in the page cache. Without
// prefetching, readers would load it block by block even if the machine has free memory. Only the
// kernel knows how much memory is available, especially in a container. Before each prefetch, the
// fetcher therefore checks whether one of the tables that it fetched earlier is still cached,
// taking those tables in rotation. If the kernel has evicted over a quarter of that table, memory
// is short and the prefetch is skipped.
//
// Thread safety: thread-safe.
// Lifetime: the fetcher must outlive the executor. It holds a reference to a table only while it
// reads one 4 MiB piece, so it delays the closing of a table by at most one such read.
// Errors: all errors are ignored, because a later read will report them.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>

#include "io/executor.h"
#include "sstable/table.h"

namespace beachdb {

class TableFetcher {
 public:
  // The minimum size of a table to prefetch, in bytes. Prefetching a smaller table gains little,
  // because a few ordinary reads load all of it anyway.
  static constexpr std::uint64_t kBytesMin = 1u << 20;

  explicit TableFetcher(Executor& executor) : executor_(executor) {}

  void Schedule(std::weak_ptr<Table> table);
  // Returns false if the latest check found that the kernel had evicted a prefetched table.
  bool has_free_memory() const { return has_free_memory_.load(); }

 private:
  void Fetch(const std::weak_ptr<Table>& wanted);
  bool FetchedTablesStayCached();

  Executor& executor_;
  std::atomic<bool> has_free_memory_{true};
  // The tables that were prefetched earlier. The table at the front is the next one to be checked
  // for whether it is still in the page cache. No lock is needed, because only the prefetch thread
  // (Lane::kFetch) uses this queue.
  std::deque<std::weak_ptr<Table>> fetched_;
};

}  // namespace beachdb
