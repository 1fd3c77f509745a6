// Defines the Python classes Transaction and Retries. Each function converts its arguments before
// it uses the transaction, because the conversion may run Python code that ends the transaction.
#include <cstdint>
#include <optional>
#include <utility>

#include <nanobind/nanobind.h>

#include "beachdb/db.h"
#include "bind.h"
#include "bind_source.h"
#include "bytes.h"
#include "connection.h"
#include "errors.h"
#include "transaction_handle.h"

namespace beachdb::python {
namespace {

namespace nb = nanobind;

void PutInTransaction(TransactionHandle& handle, const Space& space, nb::handle key,
                      nb::handle value, std::uint64_t expires_at_ms) {
  const Bytes name = Bytes::Key(space, key);
  const Bytes contents(value, "value");
  Check(handle.Use([&](Transaction& transaction) {
    if (expires_at_ms == 0) return transaction.Put(name.view(), contents.view());
    return transaction.PutExpiringMs(name.view(), contents.view(), expires_at_ms);
  }));
}

void DeleteInTransaction(TransactionHandle& handle, const Space& space, nb::handle key) {
  const Bytes name = Bytes::Key(space, key);
  Check(handle.Use([&](Transaction& transaction) { return transaction.Delete(name.view()); }));
}

void WriteInTransaction(TransactionHandle& handle, const WriteBatch& batch) {
  Check(handle.Use([&](Transaction& transaction) { return transaction.Write(batch); }));
}

std::int64_t AddInTransaction(TransactionHandle& handle, const Space& space, nb::handle key,
                              std::int64_t delta) {
  const Bytes name = Bytes::Key(space, key);
  return ValueOf(
      handle.Call([&](Transaction& transaction) { return transaction.Add(name.view(), delta); }));
}

std::uint64_t AppendInTransaction(TransactionHandle& handle, const Space& space, nb::handle key,
                                  nb::handle suffix) {
  const Bytes name = Bytes::Key(space, key);
  const Bytes tail(suffix, "suffix");
  return ValueOf(handle.Call(
      [&](Transaction& transaction) { return transaction.Append(name.view(), tail.view()); }));
}

// Wraps Retries, so that Python can end the priority without waiting for the garbage collector.
// Both pauses are in seconds.
class RetriesHandle {
 public:
  double PauseBeforeCommit(TransactionHandle& handle, bool blocking) {
    const PauseKind kind = blocking ? PauseKind::kBlocking : PauseKind::kAsync;
    return Seconds(handle.Use(
        [&](Transaction& transaction) { return retries_->PauseBeforeCommit(transaction, kind); }));
  }
  double PauseAfterConflict() { return Seconds(retries_->PauseAfterConflict()); }
  void Reset() { retries_.emplace(); }

 private:
  static double Seconds(std::uint64_t nanos) { return static_cast<double>(nanos) / 1e9; }

  std::optional<Retries> retries_{std::in_place};  // never empty
};

}  // namespace

void BindTransactions(nb::module_& module) {
  const auto any = nb::arg().none();
  const auto other = nb::arg();
  BindSource<TransactionHandle>(module, "Transaction")
      .def(nb::init<Connection&>())
      .def("put", &PutInTransaction, other, any, any, other)
      .def("delete", &DeleteInTransaction, other, any)
      .def("write", &WriteInTransaction)
      .def("add", &AddInTransaction, other, any, other)
      .def("append", &AppendInTransaction, other, any, any)
      .def("commit", [](TransactionHandle& self, bool sync) { self.Commit(WriteOptionsOf(sync)); })
      .def("rollback", &TransactionHandle::Rollback)
      .def("ended", &TransactionHandle::ended)
      .def("conflicted", &TransactionHandle::conflicted);
  nb::class_<RetriesHandle>(module, "Retries")
      .def(nb::init<>())
      .def("pause_before_commit", &RetriesHandle::PauseBeforeCommit)
      .def("pause_after_conflict", &RetriesHandle::PauseAfterConflict)
      .def("reset", &RetriesHandle::Reset);
}

}  // namespace beachdb::python
