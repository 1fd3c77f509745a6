// Implements the classes Transaction and Retries, and the methods of Db that create transactions.
#include "beachdb/transaction.h"

#include <utility>

#include "base/home_process.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "engine/active_transaction.h"
#include "engine/engine.h"

namespace beachdb {

Transaction Db::BeginTransaction() {
  if (!Engine::IsOpen(engine_.get())) return {nullptr, Engine::WhyClosed(engine_.get())};
  return {std::make_unique<ActiveTransaction>(*engine_), OkStatus()};
}

Status Db::Transact(const std::function<Status(Transaction&)>& function,
                    const TransactOptions& options) {
  if (!Engine::IsOpen(engine_.get())) return Engine::WhyClosed(engine_.get());
  if (!function) return Error(Code::kInvalidArgument, "Transact needs a function to run");
  if (options.max_attempts == 0) {
    return Error(Code::kInvalidArgument, "TransactOptions::max_attempts must be at least 1");
  }
  Clock& clock = engine_->clock();
  Retries retries;
  for (std::uint32_t conflicts = 0;;) {
    Transaction transaction = BeginTransaction();
    RETURN_IF_ERROR(function(transaction));
    if (!transaction.active()) return OkStatus();
    while (const auto pause = retries.PauseBeforeCommit(transaction, PauseKind::kBlocking)) {
      clock.SleepNanos(pause);
    }
    Status committed = transaction.Commit(options.write);
    if (committed.ok() || committed.error().code() != Code::kConflict) return committed;
    if (++conflicts == options.max_attempts) {
      return std::move(committed).WithContext("giving up after attempt " +
                                              std::to_string(conflicts) + ": ");
    }
    if (const auto pause = retries.PauseAfterConflict()) clock.SleepNanos(pause);
  }
}

Retries::Retries() = default;

Retries::~Retries() { DestroyAtHome(std::move(call_)); }

std::uint64_t Retries::PauseBeforeCommit(const Transaction& transaction, PauseKind kind) {
  if (!transaction.Check().ok() || (call_ != nullptr && !call_->IsHere())) return 0;
  ActiveTransaction& state = *transaction.state_;
  const Engine& engine = state.engine();
  if (conflicts_ == 0 && engine.retries()->empty()) return 0;
  const std::uint64_t now = engine.clock().MonotonicNanos();
  if (call_ == nullptr) call_ = std::make_unique<RetryCall>(engine.retries(), now);
  return call_->PauseBeforeCommit({state.reads(), state.AllWrites().bytes(), conflicts_}, kind,
                                  now);
}

std::uint64_t Retries::PauseAfterConflict() {
  ++conflicts_;
  return call_ != nullptr ? call_->PauseAfterConflict(conflicts_) : 0;
}

Transaction::Transaction(std::unique_ptr<ActiveTransaction> state, Status never_began)
    : state_(std::move(state)), never_began_(std::move(never_began)) {}

Transaction::Transaction(Transaction&& other) noexcept = default;

Transaction& Transaction::operator=(Transaction&& other) noexcept {
  DestroyAtHome(std::exchange(state_, std::move(other.state_)));
  std::swap(never_began_, other.never_began_);
  return *this;
}

Transaction::~Transaction() { Rollback(); }

void Transaction::Rollback() { DestroyAtHome(std::move(state_)); }

bool Transaction::active() const { return state_ != nullptr; }

Status Transaction::Check() const {
  if (state_ != nullptr)
    return state_->IsHere() ? OkStatus() : Engine::WhyClosed(&state_->engine());
  RETURN_IF_ERROR(never_began_);
  return Error(Code::kInvalidArgument,
               "the transaction has ended with a commit or a rollback: begin a new one");
}

Result<std::optional<std::string>> Transaction::Get(std::string_view key) {
  std::string value;
  ASSIGN_OR_RETURN(const bool found, Get(key, &value));
  return found ? std::optional(std::move(value)) : std::nullopt;
}

Result<bool> Transaction::Get(std::string_view key, std::string* value) {
  RETURN_IF_ERROR(Check());
  return state_->Get(key, value);
}

Result<std::vector<std::optional<std::string>>> Transaction::MultiGet(
    std::span<const std::string_view> keys) {
  RETURN_IF_ERROR(Check());
  return state_->MultiGet(keys);
}

Iterator Transaction::NewIterator(const ScanOptions& options) {
  return Check().ok() ? state_->NewIterator(options) : Iterator(nullptr);
}

Status Transaction::Put(std::string_view key, std::string_view value) {
  RETURN_IF_ERROR(Check());
  return state_->Write([&](WriteBatch& writes) { return writes.Put(key, value); });
}

Status Transaction::PutExpiring(std::string_view key, std::string_view value,
                                std::uint64_t expires_at) {
  RETURN_IF_ERROR(Check());
  return state_->Write(
      [&](WriteBatch& writes) { return writes.PutExpiring(key, value, expires_at); });
}

Status Transaction::PutExpiringMs(std::string_view key, std::string_view value,
                                  std::uint64_t expires_at_ms) {
  RETURN_IF_ERROR(Check());
  return state_->Write(
      [&](WriteBatch& writes) { return writes.PutExpiringMs(key, value, expires_at_ms); });
}

Status Transaction::Delete(std::string_view key) {
  RETURN_IF_ERROR(Check());
  return state_->Write([&](WriteBatch& writes) { return writes.Delete(key); });
}

Status Transaction::DeleteRange(std::string_view begin, std::string_view end) {
  RETURN_IF_ERROR(Check());
  return state_->Write([&](WriteBatch& writes) { return writes.DeleteRange(begin, end); });
}

Status Transaction::Write(const WriteBatch& batch) {
  RETURN_IF_ERROR(Check());
  if (HasGuards(batch.bytes())) {
    return Error(Code::kInvalidArgument,
                 "a batch with preconditions cannot be part of a transaction: read those keys in "
                 "the transaction instead");
  }
  return state_->Write([&](WriteBatch& writes) { return writes.Append(batch); });
}

Result<std::int64_t> Transaction::Add(std::string_view key, std::int64_t delta) {
  RETURN_IF_ERROR(Check());
  return state_->Update({ValueUpdate::Op::kAdd, key, delta});
}

Result<std::uint64_t> Transaction::Append(std::string_view key, std::string_view suffix) {
  RETURN_IF_ERROR(Check());
  ASSIGN_OR_RETURN(const std::int64_t length,
                   state_->Update({ValueUpdate::Op::kAppend, key, 0, suffix}));
  return static_cast<std::uint64_t>(length);
}

Status Transaction::Commit(const WriteOptions& options) {
  const Transaction ending = std::move(*this);
  never_began_ = ending.never_began_;
  RETURN_IF_ERROR(ending.Check());
  Writer writer;
  ASSIGN_OR_RETURN(const bool writes, ending.state_->PrepareCommit(writer, options));
  return writes ? ending.state_->engine().Submit(writer) : OkStatus();
}

}  // namespace beachdb
