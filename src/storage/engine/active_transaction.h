// Holds the state of a transaction from its beginning to its end: a snapshot, the time at which it
// reads, its writes, and the set of reads that the commit must check (write/read_check.h).
//
// Each write goes into a batch first, which the transaction searches and commits directly for as
// long as it can. The operations move into a WriteIndex once an iterator needs them, a lookup finds
// too many of them, or they mostly overwrite each other. The index drops overwritten values, and
// the commit then encodes a new batch from it.
//
// Thread safety: this class is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/try.h"
#include "beachdb/db.h"
#include "engine/engine.h"
#include "engine/transaction_iterator.h"
#include "tree/expiry_clock.h"
#include "write/read_check.h"
#include "write/read_set.h"
#include "write/value_update.h"

namespace beachdb {

class ActiveTransaction {
 public:
  explicit ActiveTransaction(Engine& engine)
      : engine_(engine), snapshot_(engine.TakeSnapshot()), time_(engine.context_.expiry) {}
  ActiveTransaction(const ActiveTransaction&) = delete;
  ActiveTransaction& operator=(const ActiveTransaction&) = delete;
  ~ActiveTransaction() {
    if (view_ != nullptr) view_->reads = nullptr;
  }

  bool IsHere() const { return engine_.IsHere(); }
  Engine& engine() const { return engine_; }
  const ReadSet& reads() const { return reads_; }

  Result<bool> Get(std::string_view key, std::string* value);
  Result<std::vector<std::optional<std::string>>> MultiGet(std::span<const std::string_view> keys);
  Iterator NewIterator(const ScanOptions& options);
  Result<std::int64_t> Update(const ValueUpdate& update);
  // Calls `add` with a WriteBatch, to which it adds writes. Returns the Status of that call, or
  // kInvalidArgument if the transaction's writes would no longer fit in one batch.
  template <typename Add>
  Status Write(Add add) {
    MakeRoom();
    RETURN_IF_ERROR(add(recent_));
    return EnforceSizeLimit();
  }
  // Returns the batch that a commit would write. It is valid until the next call of another method.
  const WriteBatch& AllWrites();

  // Makes `writer` the commit of this transaction, which must then not be used until it is
  // destroyed. Returns false if there is nothing to commit.
  Result<bool> PrepareCommit(Writer& writer, const WriteOptions& options);

 private:
  bool HasIndexedWrites() const { return view_ != nullptr && view_->writes.count() > 0; }
  // Moves recent_ into the view's index.
  void IndexRecent();
  // Returns the view, whose index then holds all writes and can be searched.
  TransactionView& CurrentView();
  // Empties recent_ if the index is in use, or if it would save much space.
  void MakeRoom();
  // Undoes the write that has followed MakeRoom if it has made the transaction too large.
  Status EnforceSizeLimit();
  // Returns the transaction's newest write that affects `key`.
  std::optional<BatchOp> OwnWrite(std::string_view key);
  KeyState StateAfterOwn(const BatchOp& op) const;
  // Notes that a lookup has met a value with this expiry time, which may be 0.
  void NoteTtl(Moment expires_at);
  // Calls `use` with the state of `key` in the transaction's view, and returns its result.
  template <typename T, typename Use>
  Result<T> Read(std::string_view key, Use use);

  Engine& engine_;
  // The database can be closed once the snapshot is released, so it is destroyed last.
  const Snapshot snapshot_;
  const FrozenTime time_;
  // MakeRoom looks for overwritten values when recent_ exceeds this size, in bytes.
  std::size_t inspect_at_ = 4096;
  WriteBatch recent_;                  // the writes that are not in the index
  std::optional<WriteBatch> encoded_;  // the last batch that AllWrites has encoded from the index
  ReadSet reads_;
  std::shared_ptr<TransactionView> view_;  // created when it is first needed
  std::optional<ReadCheck> check_;
};

}  // namespace beachdb
