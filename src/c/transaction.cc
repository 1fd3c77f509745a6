// The C functions for transactions, counters and appends.
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/try.h"
#include "c/guard.h"
#include "c/handles.h"

using beachdb::Guarded;
using beachdb::OkStatus;
using beachdb::Status;
using beachdb::ToWriteOptions;
using beachdb::View;

namespace {

// Runs `update`, which returns a Result<Number>, and stores the number unless `out` is NULL.
template <typename Number, typename Update>
beachdb_error_t* Updated(Number* out, Update update) {
  if (out != nullptr) *out = 0;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const Number number, update());
    if (out != nullptr) *out = number;
    return OkStatus();
  });
}

beachdb::Result<beachdb::WriteRequest> ToWriteRequest(const beachdb_write_request_t& from) {
  beachdb::WriteRequest request{.key = View(from.key, from.key_size),
                                .delta = from.delta,
                                .suffix = View(from.suffix, from.suffix_size)};
  ASSIGN_OR_RETURN(request.kind,
                   beachdb::ToEnum(from.kind, beachdb::RequestKind::kCommit, "a request's kind"));
  ASSIGN_OR_RETURN(request.options, ToWriteOptions(from.options));
  if (from.batch != nullptr) request.batch = &from.batch->batch;
  if (from.transaction != nullptr) request.transaction = &from.transaction->transaction;
  return request;
}

}  // namespace

beachdb_error_t* beachdb_add(beachdb_t* db, const beachdb_write_options_t* options, const char* key,
                             size_t key_size, int64_t delta, int64_t* number) {
  return Updated(number, [&]() -> beachdb::Result<int64_t> {
    ASSIGN_OR_RETURN(const beachdb::WriteOptions write, ToWriteOptions(options));
    return db->db.Add(View(key, key_size), delta, write);
  });
}

beachdb_error_t* beachdb_append(beachdb_t* db, const beachdb_write_options_t* options,
                                const char* key, size_t key_size, const char* suffix,
                                size_t suffix_size, uint64_t* length) {
  return Updated(length, [&]() -> beachdb::Result<uint64_t> {
    ASSIGN_OR_RETURN(const beachdb::WriteOptions write, ToWriteOptions(options));
    return db->db.Append(View(key, key_size), View(suffix, suffix_size), write);
  });
}

beachdb_error_t* beachdb_write_mixed(beachdb_t* db, size_t count,
                                     beachdb_write_request_t* requests) {
  for (size_t i = 0; i < count; ++i) {
    requests[i].result = nullptr;
    requests[i].number = 0;
  }
  return Guarded([&]() -> Status {
    std::vector<beachdb::WriteRequest> converted(count);
    for (size_t i = 0; i < count; ++i) {
      ASSIGN_OR_RETURN(converted[i], ToWriteRequest(requests[i]));
    }
    db->db.WriteMixed(converted);
    for (size_t i = 0; i < count; ++i) {
      requests[i].result = beachdb::ToHandle(converted[i].result);
      requests[i].number = converted[i].number;
    }
    return OkStatus();
  });
}

beachdb_error_t* beachdb_begin_transaction(beachdb_t* db, beachdb_transaction_t** transaction) {
  *transaction = nullptr;
  return Guarded([&] {
    *transaction = new beachdb_transaction_t{db->db.BeginTransaction()};
    return OkStatus();
  });
}

void beachdb_transaction_free(beachdb_transaction_t* transaction) { delete transaction; }

beachdb_error_t* beachdb_transact(beachdb_t* db, const beachdb_write_options_t* options,
                                  uint32_t max_attempts, beachdb_transaction_function function,
                                  void* context) {
  beachdb_error_t* failure = nullptr;
  const auto run = [&](beachdb::Transaction& transaction) {
    beachdb_transaction_t handle{std::move(transaction)};
    failure = function(context, &handle);
    // After a failure, the handle rolls the transaction back, and Transact has nothing to commit.
    if (failure == nullptr) transaction = std::move(handle.transaction);
    return OkStatus();
  };
  beachdb_error_t* const error = Guarded([&]() -> Status {
    if (function == nullptr) return db->db.Transact(nullptr);
    beachdb::TransactOptions transact;
    ASSIGN_OR_RETURN(transact.write, ToWriteOptions(options));
    if (max_attempts != 0) transact.max_attempts = max_attempts;
    return db->db.Transact(run, transact);
  });
  return error != nullptr ? error : failure;
}

beachdb_error_t* beachdb_transaction_get(beachdb_transaction_t* transaction, const char* key,
                                         size_t key_size, char** value, size_t* value_size) {
  *value = nullptr;
  *value_size = 0;
  return Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const std::optional<std::string> found,
                     transaction->transaction.Get(View(key, key_size)));
    if (!found.has_value()) return OkStatus();
    *value = beachdb::CopyText(*found);
    *value_size = found->size();
    return OkStatus();
  });
}

beachdb_error_t* beachdb_transaction_multi_get(beachdb_transaction_t* transaction, size_t count,
                                               const char* const* keys, const size_t* key_sizes,
                                               beachdb_values_t** values) {
  *values = nullptr;
  return Guarded([&]() -> Status {
    std::vector<std::string_view> views(count);
    for (size_t i = 0; i < count; ++i) views[i] = View(keys[i], key_sizes[i]);
    ASSIGN_OR_RETURN(auto found, transaction->transaction.MultiGet(views));
    *values = new beachdb_values_t{std::move(found)};
    return OkStatus();
  });
}

beachdb_error_t* beachdb_transaction_new_iterator(beachdb_transaction_t* transaction,
                                                  const beachdb_iterator_options_t* options,
                                                  beachdb_iterator_t** iterator) {
  *iterator = nullptr;
  return Guarded([&] {
    *iterator = new beachdb_iterator_t{
        transaction->transaction.NewIterator(beachdb::ToIteratorOptions(options))};
    return OkStatus();
  });
}

beachdb_error_t* beachdb_transaction_put(beachdb_transaction_t* transaction, const char* key,
                                         size_t key_size, const char* value, size_t value_size) {
  return Guarded(
      [&] { return transaction->transaction.Put(View(key, key_size), View(value, value_size)); });
}

beachdb_error_t* beachdb_transaction_put_expiring(beachdb_transaction_t* transaction,
                                                  const char* key, size_t key_size,
                                                  const char* value, size_t value_size,
                                                  uint64_t expires_at) {
  return Guarded([&] {
    return transaction->transaction.PutExpiring(View(key, key_size), View(value, value_size),
                                                expires_at);
  });
}

beachdb_error_t* beachdb_transaction_put_expiring_ms(beachdb_transaction_t* transaction,
                                                     const char* key, size_t key_size,
                                                     const char* value, size_t value_size,
                                                     uint64_t expires_at_ms) {
  return Guarded([&] {
    return transaction->transaction.PutExpiringMs(View(key, key_size), View(value, value_size),
                                                  expires_at_ms);
  });
}

beachdb_error_t* beachdb_transaction_delete(beachdb_transaction_t* transaction, const char* key,
                                            size_t key_size) {
  return Guarded([&] { return transaction->transaction.Delete(View(key, key_size)); });
}

beachdb_error_t* beachdb_transaction_delete_range(beachdb_transaction_t* transaction,
                                                  const char* begin, size_t begin_size,
                                                  const char* end, size_t end_size) {
  return Guarded([&] {
    return transaction->transaction.DeleteRange(View(begin, begin_size), View(end, end_size));
  });
}

beachdb_error_t* beachdb_transaction_write(beachdb_transaction_t* transaction,
                                           const beachdb_batch_t* batch) {
  return Guarded([&] { return transaction->transaction.Write(batch->batch); });
}

beachdb_error_t* beachdb_transaction_add(beachdb_transaction_t* transaction, const char* key,
                                         size_t key_size, int64_t delta, int64_t* number) {
  return Updated(number, [&] { return transaction->transaction.Add(View(key, key_size), delta); });
}

beachdb_error_t* beachdb_transaction_append(beachdb_transaction_t* transaction, const char* key,
                                            size_t key_size, const char* suffix, size_t suffix_size,
                                            uint64_t* length) {
  return Updated(length, [&] {
    return transaction->transaction.Append(View(key, key_size), View(suffix, suffix_size));
  });
}

beachdb_error_t* beachdb_transaction_commit(beachdb_transaction_t* transaction,
                                            const beachdb_write_options_t* options) {
  beachdb_error_t* const error = Guarded([&]() -> Status {
    ASSIGN_OR_RETURN(const beachdb::WriteOptions write, ToWriteOptions(options));
    return transaction->transaction.Commit(write);
  });
  transaction->transaction.Rollback();  // Invalid options end the transaction too.
  return error;
}

void beachdb_transaction_rollback(beachdb_transaction_t* transaction) {
  transaction->transaction.Rollback();
}

bool beachdb_transaction_active(const beachdb_transaction_t* transaction) {
  return transaction->transaction.active();
}

beachdb_retries_t* beachdb_retries_create() { return beachdb::NewHandle<beachdb_retries_t>(); }

void beachdb_retries_free(beachdb_retries_t* retries) { delete retries; }

beachdb_error_t* beachdb_retries_pause_before_commit(beachdb_retries_t* retries,
                                                     const beachdb_transaction_t* transaction,
                                                     int kind, uint64_t* nanos) {
  return Updated(nanos, [&]() -> beachdb::Result<uint64_t> {
    ASSIGN_OR_RETURN(const beachdb::PauseKind pause_kind,
                     beachdb::ToEnum(kind, beachdb::PauseKind::kAsync, "the kind of a pause"));
    return retries->retries.PauseBeforeCommit(transaction->transaction, pause_kind);
  });
}

uint64_t beachdb_retries_pause_after_conflict(beachdb_retries_t* retries) {
  return retries->retries.PauseAfterConflict();
}
