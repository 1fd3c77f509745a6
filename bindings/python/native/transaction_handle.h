// A TransactionHandle wraps a Transaction under the rules in connection.h, and lets threads share
// it. All methods require the GIL, and raise Python exceptions.
//
// The engine lets only one thread at a time use a transaction and its iterators, so they share a
// mutex. A thread that holds this mutex never waits for the GIL. It is therefore safe to lock the
// mutex both with and without the GIL. A forked child never locks it, because its holder may not
// exist there.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>

#include <nanobind/nanobind.h>

#include "beachdb/db.h"
#include "bytes.h"
#include "connection.h"
#include "scan.h"

namespace beachdb::python {

class TransactionHandle : public Dependent {
 public:
  // Begins a transaction.
  explicit TransactionHandle(Connection& owner);
  ~TransactionHandle() override;

  // Raises ClosedError if the transaction has ended or the database is closed.
  void CheckOpen() const;

  // These methods work like those of Reader, but read the transaction's view.
  nanobind::object Get(const Space& space, nanobind::handle key);
  nanobind::list GetMany(const Space& space, const nanobind::tuple& keys);
  std::optional<std::uint64_t> ExpiresAtMs(std::string_view key);
  std::unique_ptr<Scan> NewScan(const ScanOptions& bounds, const ScanPlan& plan);

  // Calls `function(Transaction&)`, which must not wait, with the GIL. Returns its result.
  template <typename Function>
  auto Use(Function function) {
    CheckOpen();
    return Locked(function);
  }

  // Calls `function(Transaction&)` without the GIL, and returns its Result. Raises ClosedError if
  // the call has failed because another thread ended the transaction first.
  template <typename Function>
  auto Call(Function function) {
    CheckOpen();
    auto result = connection()->Call([&](Db&) { return Locked(function); });
    if (!result.ok()) CheckOpen();
    return result;
  }

  // Commits the transaction, and ends it whatever the outcome.
  void Commit(const WriteOptions& options);

  // Discards the writes and ends the transaction. Does nothing if it has already ended.
  void Rollback();

  // Returns true if Commit or Rollback has been called. Closing the database does not count, so
  // that a later Commit reports the lost writes.
  bool ended() const { return ended_; }

  // Returns true if Commit has raised ConflictError.
  bool conflicted() const { return conflicted_; }

  void Release() override;

 private:
  template <typename Function>
  auto Locked(Function function) {
    const std::lock_guard lock(*mutex_);
    return function(transaction_);
  }

  bool ended_ = false;
  bool conflicted_ = false;
  const std::shared_ptr<std::mutex> mutex_ = std::make_shared<std::mutex>();
  Transaction transaction_;  // guarded by *mutex_
};

}  // namespace beachdb::python
