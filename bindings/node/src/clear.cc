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

// Deletes everything from the first to the last key of `keys`, in one batch. No other write can
// interfere, because lib/write-queue.js runs one at a time.
Status DeleteAll(Db& db, Iterator& keys, const WriteOptions& options) {
  keys.SeekToFirst();
  if (!keys.Valid()) return keys.status();
  const std::string first(keys.key());
  keys.SeekToLast();
  if (!keys.Valid()) return keys.status();
  return BatchBuilder().DeleteRange(first, keys.key()).Delete(keys.key()).WriteTo(db, options);
}

void ClearRange(Db& db, const ClearRequest& request) {
  Iterator keys = db.NewIterator(request.range.ToScan(request.snapshot.get(), false));
  keys.SkipValues();
  request.reverse ? keys.SeekToLast() : keys.SeekToFirst();
  WriteBatch batch;
  for (std::uint64_t deleted = 0; keys.Valid() && deleted < request.limit; ++deleted) {
    if (batch.count() == kDeletesPerBatch) {
      if (request.snapshot == nullptr && request.limit == UINT64_MAX) {
        Require(DeleteAll(db, keys, request.options));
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

}  // namespace beachdb::addon
