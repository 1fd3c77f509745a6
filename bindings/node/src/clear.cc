// Implements clear(), which deletes the keys in a range.
#include <cstdint>
#include <memory>
#include <string>

#include "addon.h"
#include "beachdb/db.h"
#include "job.h"
#include "keys.h"

namespace beachdb::addon {
namespace {

// A range with more keys than this is deleted with a range delete, if the options allow it. Smaller
// ranges are deleted key by key, because every range delete adds work to later reads.
constexpr std::uint32_t kDeletesPerBatch = 1000;

struct ClearRequest {
  KeyRange range;
  std::shared_ptr<Snapshot> snapshot;  // If set, only the keys in this snapshot are deleted.
  bool reverse;
  std::uint64_t limit;  // UINT64_MAX if there is no limit
  WriteOptions options;
};

// Returns a batch that deletes everything from the first to the last key of `keys`.
WriteBatch DeleteAll(Iterator& keys) {
  WriteBatch batch;
  keys.SeekToFirst();
  if (keys.Valid()) {
    const std::string first(keys.key());
    keys.SeekToLast();
    if (keys.Valid()) {
      if (first != keys.key()) Require(batch.DeleteRange(first, keys.key()));
      Require(batch.Delete(keys.key()));
    }
  }
  Require(keys.status());
  return batch;
}

// Returns a batch that deletes up to `limit` keys, from the end of `keys` if `reverse` is true.
// The iterator does not move past the last of them, because a transaction would count that as a
// read.
WriteBatch DeleteSome(Iterator& keys, bool reverse, std::uint64_t limit) {
  WriteBatch batch;
  reverse ? keys.SeekToLast() : keys.SeekToFirst();
  while (keys.Valid()) {
    Require(batch.Delete(keys.key()));
    if (batch.count() >= limit) break;
    reverse ? keys.Prev() : keys.Next();
  }
  Require(keys.status());
  return batch;
}

// No other write can interfere with this function, because lib/write-queue.js runs one at a time.
void ClearRange(Db& db, const ClearRequest& request) {
  Iterator keys = db.NewIterator(request.range.ToScan(request.snapshot.get(), false));
  keys.SkipValues();
  request.reverse ? keys.SeekToLast() : keys.SeekToFirst();
  WriteBatch batch;
  for (std::uint64_t deleted = 0; keys.Valid() && deleted < request.limit; ++deleted) {
    if (batch.count() == kDeletesPerBatch) {
      if (request.snapshot == nullptr && request.limit == UINT64_MAX) {
        Require(db.Write(DeleteAll(keys), request.options));
        return;
      }
      // A sync of the last batch also covers this one.
      Require(db.Write(batch, {.durability = Durability::kBuffered}));
      batch.Clear();
    }
    Require(batch.Delete(keys.key()));
    request.reverse ? keys.Prev() : keys.Next();
  }
  Require(keys.status());
  if (!batch.empty()) Require(db.Write(batch, request.options));
}

}  // namespace

napi_value Clear(const Js& js, const Arguments& args) {
  const std::shared_ptr<Store> store = FindStore(js, args);
  const ClearRequest request{
      .range = KeyRange(js, args[1]),
      .snapshot = store->FindSnapshot(js, args[2]),
      .reverse = js.ToBoolean(args[3]),
      .limit = js.ToUint64(args[4]),  // abstract-level passes -1 for no limit
      .options = {js.ToBoolean(args[5]) ? Durability::kSync : Durability::kBuffered}};
  return RunOnPool(js, store, [&db = store->db, request] {
    if (!request.range.empty()) ClearRange(db, request);
    return Job::Reply();
  });
}

napi_value ClearInTransaction(const Js& js, const Arguments& args) {
  const KeyRange range(js, args[2]);
  const std::shared_ptr<Store> store = FindStore(js, args);
  const std::shared_ptr<Transaction> transaction = store->transactions.Find(js.ToUint32(args[1]));
  const bool reverse = js.ToBoolean(args[3]);
  const std::uint64_t limit = js.ToUint64(args[4]);
  return RunOnPool(js, store, [transaction, range, reverse, limit] {
    if (range.empty()) return Job::Reply();
    Iterator keys = transaction->NewIterator(range.ToScan(nullptr, /*fill_cache=*/false));
    keys.SkipValues();
    return ReplyWithStatus(transaction->Write(
        limit == UINT64_MAX ? DeleteAll(keys) : DeleteSome(keys, reverse, limit)));
  });
}

}  // namespace beachdb::addon
