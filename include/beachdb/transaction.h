// A Transaction reads and writes several keys as if no other writer were running. Create one with
// Db::BeginTransaction, or let Db::Transact create it, commit it and retry it:
//
//   Status renamed = db.Transact([](Transaction& txn) -> Status {
//     auto value = txn.Get("conch");
//     if (!value.ok()) return value.error();
//     if (!value->has_value()) return OkStatus();
//     if (Status put = txn.Put("whelk", **value); !put.ok()) return put;
//     return txn.Delete("conch");
//   });
//
// A transaction reads the state that the database had when the transaction began, together with
// its own writes. The writes stay in memory, and other readers do not see them before the commit.
// The transaction also reads the clock only when it begins, so no value expires between its reads.
//
// Transactions are optimistic and serializable. They take no locks. Commit writes all changes as
// one atomic batch, but only if nothing that the transaction has read has changed since it began.
// Otherwise it writes nothing and returns kConflict. The reads of a transaction are:
//   - every key that Get, MultiGet, Add or Append looked up in the database, even a missing one;
//   - every key range that one of its iterators has moved over, including the gaps between keys.
// Any kind of write to such a key is a change, even a write of the same value, a range delete, an
// ingestion or a bulk load. Only writes that leave a missing key missing may go unnoticed. The
// expiry of a value that was read is a change too. A key that the transaction only writes causes no
// conflict, and a transaction without writes never conflicts.
//
// Thread safety: only one thread at a time may use a transaction and its iterators, but it need not
// always be the same thread. After the transaction has ended, its iterators are independent of it.
//
// Lifetime: a transaction is active until Commit or Rollback is called or it is destroyed. An
// active transaction holds a snapshot (see snapshot.h), so Db::Close returns kBusy. A transaction
// that has ended holds nothing, and may outlive its database. In a child created by fork(2), calls
// on an inherited transaction return kShutDown, and ending it does not affect the database.
//
// Limits: the writes must fit in one batch (kMaxBatchSize). That batch may leave out the writes
// that later ones have replaced. Each key that is read is kept in memory, but a scan keeps only the
// two ends of the range that it has covered.
//
// Errors: a call that fails writes nothing, and the transaction stays active. The exception is
// Commit, which always ends the transaction. Calls after the end return kInvalidArgument.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/iterator.h"
#include "beachdb/options.h"
#include "beachdb/result.h"
#include "beachdb/write_batch.h"

namespace beachdb {

class ActiveTransaction;
class RetryCall;

// Options for Db::Transact.
struct TransactOptions {
  WriteOptions write = {};  // the options of the commit

  // The number of times that the function may run before Transact returns kConflict. It must be at
  // least 1.
  std::uint32_t max_attempts = 100;
};

// A handle to a transaction. The class is move-only. A moved-from transaction counts as ended.
class Transaction {
 public:
  Transaction(Transaction&& other) noexcept;
  Transaction& operator=(Transaction&& other) noexcept;
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;
  ~Transaction();  // Rolls the transaction back if it is still active.

  // These methods work like the methods of Db with the same names, but read the transaction's view.
  Result<std::optional<std::string>> Get(std::string_view key);
  Result<bool> Get(std::string_view key, std::string* value);
  Result<std::vector<std::optional<std::string>>> MultiGet(std::span<const std::string_view> keys);
  Result<std::vector<std::optional<std::string>>> MultiGet(
      std::initializer_list<std::string_view> keys) {
    return MultiGet(std::span(keys.begin(), keys.size()));
  }

  // Returns an iterator over the transaction's view. It sees the writes that the transaction made
  // before this call, but not the later ones, so it is safe to write during a scan.
  //
  // Only the keys that the iterator moves over count as read. They reach from the target of each
  // seek to the furthest key that the iterator has been positioned on, or to its bound if it has
  // run out of keys. A scan that stops early therefore does not conflict with writes further on.
  //
  // The iterator may outlive the transaction, and then keeps showing the same view, even after a
  // rollback. Like any iterator, it must be destroyed before the database is closed. This call
  // never fails, but Iterator::status() returns kShutDown if the transaction had already ended, and
  // kInvalidArgument if `options` names a snapshot.
  Iterator NewIterator(const ScanOptions& options = {});

  // These methods work like the methods of WriteBatch with the same names.
  Status Put(std::string_view key, std::string_view value);
  Status PutExpiring(std::string_view key, std::string_view value, std::uint64_t expires_at);
  Status PutExpiringMs(std::string_view key, std::string_view value, std::uint64_t expires_at_ms);
  Status Delete(std::string_view key);
  Status DeleteRange(std::string_view begin, std::string_view end);

  // Adds the operations of `batch` to the transaction's writes. Returns kInvalidArgument if the
  // batch has preconditions. Read their keys in the transaction instead.
  Status Write(const WriteBatch& batch);

  // These methods work like Db::Add and Db::Append, but on the transaction's view. They read the
  // key, so unlike the methods of Db they can make the commit conflict.
  Result<std::int64_t> Add(std::string_view key, std::int64_t delta);
  Result<std::uint64_t> Append(std::string_view key, std::string_view suffix);

  // Commits the writes atomically, and ends the transaction whatever the outcome. Returns kConflict
  // and writes nothing if something that the transaction has read has changed. The other errors are
  // those of Db::Write. Concurrent commits and writes share one sync. To commit several
  // transactions of one thread with one sync, use Db::WriteMixed.
  Status Commit(const WriteOptions& options = {});

  // Discards the writes and ends the transaction. Does nothing if it has already ended.
  void Rollback();

  // Returns true until the transaction has ended.
  bool active() const;

 private:
  friend class Db;
  friend class Retries;
  Transaction(std::unique_ptr<ActiveTransaction> state, Status never_began);
  // Returns the reason why the transaction cannot be used, or ok if it can.
  Status Check() const;

  std::unique_ptr<ActiveTransaction> state_;  // nullptr unless the transaction is active
  Status never_began_;                        // an error if the database was not open
};

// Describes how the caller of Retries::PauseBeforeCommit pauses.
enum class PauseKind : std::uint8_t {
  kBlocking,  // The thread sleeps, so none of its other transactions can commit meanwhile.
  kAsync,     // The thread runs other tasks, as an event loop does.
};

// Decides when the attempts of one transaction may begin and commit, so that every caller makes
// progress on a contended key. Db::Transact uses this class. Use it directly for a retry loop that
// must not block its thread. Its methods never wait, but return a pause in nanoseconds:
//
//   const auto pause = [](std::uint64_t /*nanos*/) { /* Run other tasks for that long. */ };
//   Retries retries;
//   for (;; pause(retries.PauseAfterConflict())) {
//     Transaction txn = db.BeginTransaction();
//     if (auto visits = txn.Add("visits", 1); !visits.ok()) return visits.error();
//     while (auto nanos = retries.PauseBeforeCommit(txn, PauseKind::kAsync)) pause(nanos);
//     Status status = txn.Commit();
//     if (status.ok() || status.error().code() != Code::kConflict) return status;
//   }
//
// The first retries follow a short random backoff. After four conflicts, the loop has priority for
// the keys and ranges that its latest attempt has read. Another loop pauses before its commit only
// if it would change those reads, and for about 100 ms at most for each loop that is ahead of it.
// Writes and commits outside such loops never wait.
//
// Thread safety: only one thread at a time may use the object.
//
// Lifetime: use one object for all attempts, and destroy it after the last one, which ends its
// priority. All attempts must belong to one database. The object may outlive that database.
class Retries {
 public:
  Retries();
  Retries(const Retries&) = delete;
  Retries& operator=(const Retries&) = delete;
  ~Retries();

  // Returns 0 if `transaction` may commit now or has ended. Otherwise returns how long to pause
  // before the next call of this method. A blocking caller never waits for a loop of its own
  // thread.
  std::uint64_t PauseBeforeCommit(const Transaction& transaction, PauseKind kind);

  // Records that the commit has conflicted, and returns how long to pause before the next attempt.
  std::uint64_t PauseAfterConflict();

 private:
  std::unique_ptr<RetryCall> call_;  // nullptr until there is contention
  std::uint32_t conflicts_ = 0;
};

}  // namespace beachdb
