// Asks the kernel to read whole tables into the page cache, on a background thread.
//
// If a table was written with direct I/O, or long ago, readers would have to load it block by block
// even though the machine has free memory. Only the kernel knows how much memory is available,
// especially in a container. Before each prefetch, the fetcher therefore checks one of the tables
// that it fetched earlier, in rotation. While that table is mostly evicted, nothing more is
// fetched.
//
// Thread safety: thread-safe.
// Lifetime: the fetcher must outlive the executor. It holds a table open only while it reads one
// piece, so closing a table never waits longer than that.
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
  // Smaller tables are not prefetched, because a few normal reads load them anyway.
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
  // Only tasks on Lane::kFetch use this queue. Its first table is checked next.
  std::deque<std::weak_ptr<Table>> fetched_;
};

}  // namespace beachdb
