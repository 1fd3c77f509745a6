// Has the kernel bring whole tables into the page cache, in the background.
//
// Of a table that was written past that cache, or long ago, readers would wait for block after
// block, while the machine has memory to spare. Whether it has, only the kernel knows, and a
// container changes the answer. So the tables that were fetched are asked in turn, one before each
// new one; while the kernel has dropped that one, nothing is fetched.
//
// Thread safety: all of it. Lifetime: outlives the executor. Keeps no table open, so nobody waits
// for more than the piece that is being read. Errors: none, they are for whoever reads.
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
  // A smaller table is not worth a thread: its readers have it after a few reads.
  static constexpr std::uint64_t kBytesMin = 1u << 20;

  explicit TableFetcher(Executor& executor) : executor_(executor) {}

  void Schedule(std::weak_ptr<Table> table);
  // What the kernel has answered last.
  bool has_free_memory() const { return has_free_memory_.load(); }

 private:
  void Fetch(const std::weak_ptr<Table>& wanted);
  bool FetchedTablesStayCached();

  Executor& executor_;
  std::atomic<bool> has_free_memory_{true};
  std::deque<std::weak_ptr<Table>> fetched_;  // of the lane; the first is asked next
};

}  // namespace beachdb
