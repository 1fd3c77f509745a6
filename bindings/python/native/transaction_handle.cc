#include "transaction_handle.h"

#include <string>
#include <utility>
#include <vector>

#include "errors.h"

namespace beachdb::python {
namespace {

nanobind::object BytesOrNone(const std::optional<std::string>& value) {
  return value.has_value() ? NewBytes(*value) : nanobind::none();
}

// Returns the expiry time of `key`, or an empty optional if the key does not exist. A scan of this
// one key finds the time without reading a large value.
Result<std::optional<std::uint64_t>> FindExpiry(Transaction& transaction, std::string_view key) {
  const std::string next_key = std::string(key) + '\0';
  Iterator iterator = transaction.NewIterator({.lower = key, .upper = next_key});
  iterator.SkipValues();
  iterator.SeekToFirst();
  if (iterator.Valid()) return std::optional(iterator.expires_at_ms());
  if (const Status status = iterator.status(); !status.ok()) return status.error();
  return std::optional<std::uint64_t>();
}

}  // namespace

TransactionHandle::TransactionHandle(Connection& owner)
    : Dependent(owner.shared_from_this()), transaction_(owner.db().BeginTransaction()) {}

TransactionHandle::~TransactionHandle() {
  if (connection()->inherited()) {
    Abandon(std::move(transaction_));
  } else {
    TransactionHandle::Release();
  }
}

void TransactionHandle::CheckOpen() const {
  connection()->CheckOpen();
  if (ended_) RaiseClosed("the transaction has been committed or rolled back: begin a new one");
}

nanobind::object TransactionHandle::Get(const Space& space, nanobind::handle key) {
  const Bytes name = Bytes::Key(space, key);
  return BytesOrNone(
      ValueOf(Call([&](Transaction& transaction) { return transaction.Get(name.view()); })));
}

nanobind::list TransactionHandle::GetMany(const Space& space, const nanobind::tuple& keys) {
  std::vector<Bytes> names;
  std::vector<std::string_view> views;
  names.reserve(keys.size());
  views.reserve(keys.size());
  for (const nanobind::handle key : keys) {
    views.push_back(names.emplace_back(Bytes::Key(space, key)).view());
  }
  const std::vector<std::optional<std::string>> found =
      ValueOf(Call([&](Transaction& transaction) { return transaction.MultiGet(views); }));
  nanobind::list values;
  for (const std::optional<std::string>& value : found) values.append(BytesOrNone(value));
  return values;
}

std::optional<std::uint64_t> TransactionHandle::ExpiresAtMs(std::string_view key) {
  return ValueOf(Call([&](Transaction& transaction) { return FindExpiry(transaction, key); }));
}

std::unique_ptr<Scan> TransactionHandle::NewScan(const ScanOptions& bounds, const ScanPlan& plan) {
  return Use([&](Transaction& transaction) {
    return std::make_unique<Scan>(connection(), transaction.NewIterator(bounds), plan, mutex_);
  });
}

void TransactionHandle::Commit(const WriteOptions& options) {
  CheckOpen();
  ended_ = true;
  const Status status = connection()->Call([&](Db&) {
    return Locked([&](Transaction& transaction) { return transaction.Commit(options); });
  });
  conflicted_ = !status.ok() && status.error().code() == Code::kConflict;
  Check(status);
}

void TransactionHandle::Rollback() {
  if (!std::exchange(ended_, true) && !connection()->inherited()) Release();
}

void TransactionHandle::Release() {
  Locked([](Transaction& transaction) { transaction.Rollback(); });
}

}  // namespace beachdb::python
