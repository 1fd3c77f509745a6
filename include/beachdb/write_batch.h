// A batch of operations that commits as one.
//
// The batch is the unit of atomicity, of durability and of replication: readers, a crash and a
// replica see all of it or nothing. The operations apply in order: the last one on a key wins.
//
// Each operation has a status of its own; BatchBuilder remembers the first error for you:
//
//   Status moved = BatchBuilder().Delete("conch").Put("whelk", "spiral").WriteTo(db);
//
// Preconditions (the Require functions) make it conditional: it commits whole if all of them hold
// at its place in the commit order, and otherwise not at all (kConflict). That is compare-and-set,
// and the base of optimistic transactions: read at a Snapshot, note what was read with
// RequireUnchanged, write. Whatever the order of the calls, preconditions look at the state before
// the batch.
//
// Its bytes are the same in memory, in the write-ahead log and on the wire
// (docs/reference/formats/batch.md).
//
// Thread safety: none; a batch and a builder belong to one thread at a time.
// Errors: every operation checks the limits of the data model; a refused one (kInvalidArgument)
// leaves the batch as it was.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/options.h"
#include "beachdb/result.h"
#include "beachdb/snapshot.h"

namespace beachdb {

class Db;

class WriteBatch {
 public:
  WriteBatch();

  // Takes over the bytes of a batch that came from a log or a network. Everything is validated
  // before it is accepted: kCorruption names the operation and the offset.
  static Result<WriteBatch> FromBytes(std::string bytes);

  // kInvalidArgument: key empty or beyond kMaxKeySize, value beyond kMaxValueSize, or the batch
  // would exceed kMaxBatchSize.
  Status Put(std::string_view key, std::string_view value);
  Status Delete(std::string_view key);
  // Deletes every key in [begin, end). kInvalidArgument: either is no key, or begin >= end.
  Status DeleteRange(std::string_view begin, std::string_view end);
  // A put that ends: from second `expires_at` of the database's clock on (Db::SetClock) nobody sees
  // it any more, nor an older value of the key. 0: never, a plain put, as Iterator::expires_at
  // says it. The value may have kMaxValueSize - 8 bytes.
  Status PutExpiring(std::string_view key, std::string_view value, std::uint64_t expires_at);
  // The same to the millisecond.
  Status PutExpiringMs(std::string_view key, std::string_view value, std::uint64_t expires_at_ms);

  // The key has no value.
  Status RequireAbsent(std::string_view key);
  // The key has this value.
  Status RequireEqual(std::string_view key, std::string_view value);
  // The key has the value that it had at the snapshot, not even the same one written again, or has
  // none, as it had none. What that was is read here and now: errors of reading it, kShutDown if
  // the database is closed. The snapshot may be gone when the batch commits.
  Status RequireUnchanged(std::string_view key, const Snapshot& snapshot);

  // Appends the operations of `other`, its preconditions to those of this one.
  Status Append(const WriteBatch& other);

  void Clear();
  std::uint32_t count() const;  // operations, preconditions among them
  bool empty() const { return count() == 0; }
  // The encoded batch; valid until the batch changes.
  std::string_view bytes() const { return rep_; }

 private:
  friend class Engine;
  Status Require(std::string_view key, std::string_view guard);
  bool has_millisecond_ttl() const { return (notes_ & kMillisecondTtl) != 0; }
  std::size_t guards_end() const { return notes_ & ~kMillisecondTtl; }

  static constexpr std::size_t kMillisecondTtl = ~(~std::size_t{0} >> 1);

  std::string rep_;
  // The offset at which the preconditions end, which come first. The top bit is kMillisecondTtl if
  // the batch has such a put. They share a word because the size of this class is part of the ABI.
  std::size_t notes_;
};

// Makes a batch in one go. The operations are those of WriteBatch, by the same names; behind the
// first one that is refused nothing more is added, and nothing will be written.
class BatchBuilder {
 public:
  BatchBuilder& Put(std::string_view key, std::string_view value) {
    return Add([&] { return batch_.Put(key, value); });
  }
  BatchBuilder& Delete(std::string_view key) {
    return Add([&] { return batch_.Delete(key); });
  }
  BatchBuilder& DeleteRange(std::string_view begin, std::string_view end) {
    return Add([&] { return batch_.DeleteRange(begin, end); });
  }
  BatchBuilder& PutExpiring(std::string_view key, std::string_view value,
                            std::uint64_t expires_at) {
    return Add([&] { return batch_.PutExpiring(key, value, expires_at); });
  }
  BatchBuilder& PutExpiringMs(std::string_view key, std::string_view value,
                              std::uint64_t expires_at_ms) {
    return Add([&] { return batch_.PutExpiringMs(key, value, expires_at_ms); });
  }
  BatchBuilder& RequireAbsent(std::string_view key) {
    return Add([&] { return batch_.RequireAbsent(key); });
  }
  BatchBuilder& RequireEqual(std::string_view key, std::string_view value) {
    return Add([&] { return batch_.RequireEqual(key, value); });
  }
  BatchBuilder& RequireUnchanged(std::string_view key, const Snapshot& snapshot) {
    return Add([&] { return batch_.RequireUnchanged(key, snapshot); });
  }
  BatchBuilder& Append(const WriteBatch& other) {
    return Add([&] { return batch_.Append(other); });
  }

  // Ok, or the first error.
  const Status& status() const { return status_; }
  // The batch so far. REQUIRES: status() is ok.
  const WriteBatch& batch() const { return batch_; }
  // Db::Write, or the first error.
  Status WriteTo(Db& db, const WriteOptions& options = {}) const;

 private:
  template <typename Operation>
  BatchBuilder& Add(Operation operation) {
    if (status_.ok()) status_ = operation();
    return *this;
  }

  WriteBatch batch_;
  Status status_;
};

}  // namespace beachdb
