// Holds the state of a transaction from its beginning to its end: a snapshot, a batch of writes,
// and the set of reads that the commit must check (write/read_check.h).
//
// A transaction with few writes and no iterator searches its batch directly. Any other transaction
// builds a WriteIndex, and updates that index only when it reads.
//
// Thread safety: this class is not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/db.h"
#include "engine/engine.h"
#include "engine/transaction_iterator.h"
#include "write/read_check.h"
#include "write/read_set.h"
#include "write/value_update.h"

namespace beachdb {

class ActiveTransaction {
 public:
  explicit ActiveTransaction(Engine& engine) : engine_(engine), snapshot_(engine.TakeSnapshot()) {}
  ActiveTransaction(const ActiveTransaction&) = delete;
  ActiveTransaction& operator=(const ActiveTransaction&) = delete;
  ~ActiveTransaction() {
    if (view_ != nullptr) view_->reads = nullptr;
  }

  bool IsHere() const { return engine_.IsHere(); }
  Engine& engine() const { return engine_; }
  WriteBatch& writes() { return writes_; }
  const ReadSet& reads() const { return reads_; }

  Result<bool> Get(std::string_view key, std::string* value);
  Result<std::vector<std::optional<std::string>>> MultiGet(std::span<const std::string_view> keys);
  Iterator NewIterator(const ScanOptions& options);
  Result<std::int64_t> Update(const ValueUpdate& update);

  // Makes `writer` the commit of this transaction, which must then not be used until it is
  // destroyed. Returns false if there is nothing to commit.
  Result<bool> PrepareCommit(Writer& writer, const WriteOptions& options);

 private:
  // Returns the view, whose index then holds all writes.
  TransactionView& CurrentView();
  // Returns the transaction's newest write that affects `key`.
  std::optional<BatchOp> OwnWrite(std::string_view key);
  KeyState StateAfterOwn(const BatchOp& op) const;
  // Calls `use` with the state of `key` in the transaction's view, and returns its result.
  template <typename T, typename Use>
  Result<T> Read(std::string_view key, Use use);

  Engine& engine_;
  // The database can be closed once the snapshot is released, so it is destroyed last.
  const Snapshot snapshot_;
  WriteBatch writes_;
  ReadSet reads_;
  std::shared_ptr<TransactionView> view_;  // created when it is first needed
  std::optional<ReadCheck> check_;
};

}  // namespace beachdb
