// Bulk loading. A BulkLoad writes sorted input directly to table files, bypassing the write-ahead
// log, the memtable and compaction.
//
//   auto load = db.NewBulkLoad();
//   if (!load.ok()) return load.error();
//   for (const auto& [key, value] : sorted) {
//     if (auto added = load->Add(key, value); !added.ok()) return added;
//   }
//   return load->Commit();
//
// The whole load is one atomic write that takes effect at Commit. Before that, readers see none of
// it. Afterwards, all of it is visible and durable. The new tables are placed as deep in the LSM
// tree as they can go without overlapping existing data. If the key range was empty, they go to the
// bottom level, where they are rewritten only when newer writes are compacted into them.
//
// The tables are built on three threads, including the caller's. A load uses memory in addition to
// Options::memory_budget: five times the table size, but at most five eighths of that budget.
//
// Thread safety: a BulkLoad is not thread-safe. Different threads may run separate loads at the
// same time, concurrently with reads and writes.
//
// Lifetime: destroy a BulkLoad before you close its database, or Db::Close returns kBusy.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb {

class BulkLoadWriter;
class Engine;

// A bulk load in progress. Create one with Db::NewBulkLoad.
class BulkLoad {
 public:
  BulkLoad(BulkLoad&&) noexcept;
  BulkLoad& operator=(BulkLoad&&) noexcept;
  BulkLoad(const BulkLoad&) = delete;
  BulkLoad& operator=(const BulkLoad&) = delete;
  ~BulkLoad();  // Discards all added entries unless Commit has succeeded.

  // Adds an entry, copying the key and the value. Returns kInvalidArgument if the key is not
  // greater than the previous key, or if the key or the value exceeds the size limits. Tables are
  // written in the background, so a file system error may be reported by a later call. After an
  // error, every later call returns the same error.
  Status Add(std::string_view key, std::string_view value);

  // Makes all added entries visible and durable. Call it only once. It does nothing if no entries
  // were added.
  Status Commit();

  // Returns the number of entries added so far.
  std::uint64_t entries() const;

 private:
  friend class Engine;
  explicit BulkLoad(std::unique_ptr<BulkLoadWriter> writer);
  std::unique_ptr<BulkLoadWriter> writer_;
};

}  // namespace beachdb
