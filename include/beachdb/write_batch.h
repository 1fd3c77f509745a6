// A WriteBatch is a list of operations that Db::Write commits atomically.
//
// The batch is the unit of atomicity, durability and replication. Readers, crash recovery and
// replicas see either all of it or none of it. The operations are applied in order, so the last
// operation on a key wins.
//
// Each method of WriteBatch returns its own status. BatchBuilder lets you chain the calls instead,
// and keeps the first error:
//
//   Status moved = BatchBuilder().Delete("conch").Put("whelk", "spiral").WriteTo(db);
//
// The Require methods add preconditions, which make the batch conditional. The preconditions are
// checked atomically with the commit. If all of them hold, the whole batch is written. Otherwise
// nothing is written, and the write returns kConflict. Preconditions always test the state before
// the batch, regardless of the order in which you added them.
//
// Use RequireEqual for compare-and-set. A Transaction (transaction.h) tracks its reads by itself,
// and also protects the ranges that it has scanned.
//
// A batch has the same encoding in memory, in the write-ahead log and on the network. See
// docs/internals/formats/batch.md.
//
// Thread safety: WriteBatch and BatchBuilder are not thread-safe.
//
// Errors: every method that adds an operation checks the size limits in options.h. If it returns an
// error, the batch is unchanged.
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

  // Returns a batch that takes ownership of `bytes`, an encoded batch from a log or the network
  // (see bytes()). The encoding is fully validated. If it is malformed, the call returns
  // kCorruption with the number and the offset of the bad operation.
  static Result<WriteBatch> FromBytes(std::string bytes);

  // Adds an operation that sets `key` to `value`. Both are copied. Returns kInvalidArgument if the
  // key is empty or longer than kMaxKeySize, if the value is longer than kMaxValueSize, or if the
  // batch would exceed kMaxBatchSize.
  Status Put(std::string_view key, std::string_view value);

  // Adds an operation that deletes `key`.
  Status Delete(std::string_view key);

  // Adds an operation that deletes every key in [begin, end). Returns kInvalidArgument if either
  // bound is not a valid key, or if begin >= end.
  Status DeleteRange(std::string_view begin, std::string_view end);

  // Adds a put with a TTL. `expires_at` is an absolute time in seconds on the database's clock (see
  // Db::SetClock). From that time on, the key behaves as if it had been deleted; its older values
  // do not reappear. If `expires_at` is 0, the value never expires, and this is a plain Put. The
  // value may be at most kMaxValueSize - 8 bytes long.
  Status PutExpiring(std::string_view key, std::string_view value, std::uint64_t expires_at);

  // Works like PutExpiring, but takes the expiry time in milliseconds.
  Status PutExpiringMs(std::string_view key, std::string_view value, std::uint64_t expires_at_ms);

  // Adds a marked put, which is a put with one more attribute. KeyLookup::marked and
  // Iterator::marked report the mark. All other reads return the value as usual, unless you call
  // Db::RefuseMarkedValues. The next write to the key replaces both the value and the mark. beachd
  // uses the mark to tell collections from strings.
  //
  // `expires_at_ms` and the size limit are the same as for PutExpiringMs. Once a marked put has
  // been written, releases that do not know marked puts refuse to open the database. beachd begins
  // the records that release 0.3.0 cannot read with a byte of 0x80 or more, so such a marked value
  // makes that release refuse the database too. A first byte of 0xC0 or more also keeps out
  // release 0.4.0.
  Status PutMarked(std::string_view key, std::string_view value, std::uint64_t expires_at_ms);

  // Adds the precondition that `key` does not exist.
  Status RequireAbsent(std::string_view key);

  // Adds the precondition that `key` exists and has exactly this value.
  Status RequireEqual(std::string_view key, std::string_view value);

  // Adds the precondition that `key` has not changed since `snapshot`. If the key existed in the
  // snapshot, any later write to it is a conflict, even a write of the same value. If the key did
  // not exist, the precondition holds as long as it does not exist at commit time.
  //
  // This call reads the key from the snapshot immediately, so it can return read errors, or
  // kShutDown if the database is closed. The snapshot may be destroyed before the batch is written.
  Status RequireUnchanged(std::string_view key, const Snapshot& snapshot);

  // Appends the operations and the preconditions of `other` to this batch.
  Status Append(const WriteBatch& other);

  // Declares that the puts of this batch only serve to remove or move data, like the new length of
  // a queue after a pop. On a full disk, the batch may then use the space that is reserved for
  // deletions. It still fails with kNoSpace if it would leave too little for plain deletions. The
  // declaration is not part of bytes(), and Append does not copy it.
  void CountAsDeletion();

  // Removes all operations and preconditions, and undoes CountAsDeletion.
  void Clear();
  std::uint32_t count() const;  // Returns the number of operations, including preconditions.
  bool empty() const { return count() == 0; }

  // Returns the encoded batch. The view is valid until the batch is modified or destroyed.
  std::string_view bytes() const { return rep_; }

 private:
  friend class Engine;
  Status Require(std::string_view key, std::string_view guard);
  void NoteMarkedPut(std::string_view value);

  // The feature bits that these kinds of put need in the headers of the database's files.
  static constexpr std::uint32_t kMillisecondTtl = 1;
  static constexpr std::uint32_t kMarkedPut = 2;
  static constexpr std::uint32_t kExtendedPut = 4;
  static constexpr std::uint32_t kReceiptPut = 16;

  std::string rep_;
  // The offset in rep_ at which the preconditions end. They are stored before all other operations.
  std::size_t guards_end_;
  std::uint32_t features_ = 0;
  bool counts_as_deletion_ = false;
};

// Builds a WriteBatch with chained calls. The methods work like the WriteBatch methods with the
// same names. After the first error, the builder ignores further operations, and WriteTo returns
// that error without writing anything.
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
  BatchBuilder& PutMarked(std::string_view key, std::string_view value,
                          std::uint64_t expires_at_ms) {
    return Add([&] { return batch_.PutMarked(key, value, expires_at_ms); });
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

  // Returns the first error, or ok if there was none.
  const Status& status() const { return status_; }

  // Returns the batch built so far. REQUIRES: status() is ok.
  const WriteBatch& batch() const { return batch_; }

  // Writes the batch with Db::Write and returns the result. If an earlier call failed, it returns
  // that error instead.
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
