// Implements BulkLoad. It validates the entries, has BulkTables build tables from them, and passes
// the tables to the write path.
//
// The entries are written with seqno 0, because their position in the commit order is not known
// until Commit. Commit then stores a base seqno in each table's FileMetadata, and readers use it as
// the seqno of all entries in that table.
//
// Thread safety: not thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/home_process.h"
#include "beachdb/result.h"
#include "io/executor.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"
#include "write/bulk_tables.h"

namespace beachdb {

class WritePath;

class BulkLoadWriter {
 public:
  BulkLoadWriter(EngineContext& context, Executor& executor, LsmTree& tree, WritePath& write_path);
  BulkLoadWriter(const BulkLoadWriter&) = delete;
  BulkLoadWriter& operator=(const BulkLoadWriter&) = delete;

  // Returns false in a forked child, where Add and Commit must not be called.
  bool IsHere() const { return home_.IsHere(); }
  Error Refusal() const { return home_.Refusal("the bulk load"); }

  Status Add(std::string_view key, std::string_view value);
  Status Commit();
  std::uint64_t entries() const { return entries_; }

 private:
  Status Check(std::string_view key, std::string_view value) const;

  const HomeProcess home_;
  const DatabaseId database_;
  WritePath& write_path_;
  BulkTables tables_;
  std::string last_key_;
  std::uint64_t entries_ = 0;
  // The first error of this bulk load, which all later calls return. Commit also stores an error
  // here when it finishes, so that a committed bulk load cannot be used again.
  Status status_;
};

}  // namespace beachdb
