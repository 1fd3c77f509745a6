// Implements the calls of a transaction. Any read may need the disk, so all reads run on the pool.
// cursor.cc has the iterators, clear.cc has clear(), and a commit is part of a WriteGroup.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "addon.h"
#include "beachdb/db.h"
#include "job.h"
#include "keys.h"
#include "write_group.h"

namespace beachdb::addon {
namespace {

// Returns an array that has undefined for each missing value. With Format::kNone, it has true for
// each other value.
napi_value ValuesToArray(const Js& js, const std::vector<std::optional<std::string>>& values,
                         Format format) {
  std::vector<napi_value> items;
  items.reserve(values.size());
  for (const std::optional<std::string>& value : values) {
    if (!value.has_value()) {
      items.push_back(js.Undefined());
    } else {
      items.push_back(format == Format::kNone ? js.Boolean(true) : js.Bytes(*value, format));
    }
  }
  return js.Array(items);
}

// Returns true if `key` has a marked value, which only an iterator of a transaction reports.
bool HasMarkedValue(Transaction& transaction, const std::string& key) {
  const std::string next_key = key + '\0';
  Iterator iterator = transaction.NewIterator({.lower = key, .upper = next_key});
  iterator.SkipValues();
  iterator.SeekToFirst();
  return iterator.Valid() && iterator.marked();
}

// Returns the values of `keys`. With Format::kNone, the caller asks only which keys exist, so a
// marked value is no error.
std::vector<std::optional<std::string>> ReadValues(Transaction& transaction,
                                                   const std::vector<std::string>& keys,
                                                   Format format) {
  const std::vector<std::string_view> views(keys.begin(), keys.end());
  auto found = transaction.MultiGet(views);
  if (found.ok() || format != Format::kNone) return Require(std::move(found));
  std::vector<std::optional<std::string>> values;
  values.reserve(keys.size());
  for (const std::string& key : keys) {
    values.push_back(HasMarkedValue(transaction, key) ? std::string()
                                                      : Require(transaction.Get(key)));
  }
  return values;
}

// Performs an add or an append, and returns the new number or length.
std::int64_t UpdateValue(Transaction& transaction, const WriteRequest& request) {
  if (request.kind == RequestKind::kAdd)
    return Require(transaction.Add(request.key, request.delta));
  return static_cast<std::int64_t>(Require(transaction.Append(request.key, request.suffix)));
}

napi_value ToMilliseconds(const Js& js, std::uint64_t nanos) {
  return js.Number(static_cast<double>(nanos) / 1e6);
}

}  // namespace

napi_value OpenTransaction(const Js& js, const Arguments& args) {
  Store& store = *FindStore(js, args);
  return store.transactions.Add(js, std::make_shared<Transaction>(store.db.BeginTransaction()));
}

napi_value GetInTransaction(const Js& js, const Arguments& args) {
  std::vector<std::string> keys = StoredKeys(js, args[2]);
  const std::shared_ptr<Store> store = FindStore(js, args);
  const std::shared_ptr<Transaction> transaction = store->transactions.Find(js.ToUint32(args[1]));
  const Format format = js.ToFormat(args[3]);
  return RunOnPool(js, store, [transaction, keys = std::move(keys), format]() -> Job::Reply {
    return [values = ReadValues(*transaction, keys, format), format](const Js& reply) {
      return ValuesToArray(reply, values, format);
    };
  });
}

napi_value WriteInTransaction(const Js& js, const Arguments& args) {
  const std::shared_ptr<Store> store = FindStore(js, args);
  const std::shared_ptr<Transaction> transaction = store->transactions.Find(js.ToUint32(args[1]));
  const auto group = std::make_shared<WriteGroup>();
  group->encoded = js.View(args[2]).substr(0, js.ToUint64(args[3]));
  const WriteRequest request = group->DecodeOnlyWrite();
  if (request.kind == RequestKind::kBatch) {
    Require(transaction->Write(*request.batch));
    return js.Undefined();
  }
  // The job keeps `group` alive, because `request` points into it.
  return RunOnPool(js, store, [transaction, group, request]() -> Job::Reply {
    const std::int64_t number = UpdateValue(*transaction, request);
    return [number](const Js& reply) { return reply.BigInt(number); };
  });
}

napi_value CloseTransaction(const Js& js, const Arguments& args) {
  FindStore(js, args)->transactions.Remove(js.ToUint32(args[1]));
  return js.Undefined();
}

napi_value OpenRetries(const Js& js, const Arguments& args) {
  return FindStore(js, args)->retries.Add(js, std::make_shared<Retries>());
}

napi_value PauseBeforeCommit(const Js& js, const Arguments& args) {
  const Store& store = *FindStore(js, args);
  const Transaction& transaction = *store.transactions.Find(js.ToUint32(args[1]));
  Retries& retries = *store.retries.Find(js.ToUint32(args[2]));
  return ToMilliseconds(js, retries.PauseBeforeCommit(transaction, PauseKind::kAsync));
}

napi_value PauseAfterConflict(const Js& js, const Arguments& args) {
  Retries& retries = *FindStore(js, args)->retries.Find(js.ToUint32(args[1]));
  return ToMilliseconds(js, retries.PauseAfterConflict());
}

napi_value CloseRetries(const Js& js, const Arguments& args) {
  FindStore(js, args)->retries.Remove(js.ToUint32(args[1]));
  return js.Undefined();
}

}  // namespace beachdb::addon
