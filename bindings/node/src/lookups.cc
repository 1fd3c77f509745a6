// Implements point lookups. If the data is in memory, a lookup runs on the JavaScript thread and
// returns its result. Otherwise it runs on the pool and returns a promise.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "addon.h"
#include "beachdb/db.h"
#include "job.h"
#include "keys.h"

namespace beachdb::addon {
namespace {

// These limits bound the time that one call spends on the JavaScript thread.
constexpr std::size_t kInlineKeysMax = 1024;
constexpr std::uint64_t kInlineLoadBytesMax = 1u << 20;

// Selects what a lookup returns for a key that exists. lib/native.js has the same numbers.
enum class Wanted : std::uint8_t { kValue, kExpiry };

void RefuseMarked(std::span<KeyLookup> lookups) {
  for (KeyLookup& lookup : lookups) {
    if (lookup.marked()) lookup.status = MarkedValueError(lookup.key);
  }
}

// The arguments that follow the database and the keys.
struct LookupRequest {
  LookupRequest(const Js& js, const Arguments& args, const Store& store)
      : format(js.ToFormat(args[2])),
        snapshot(store.FindSnapshot(js, args[3])),
        fill_cache(js.ToBoolean(args[4])),
        wanted(static_cast<Wanted>(js.ToUint32(args[5]))) {}

  // Returns false if any of the keys needs the disk.
  bool TryInMemory(const Db& db, std::span<KeyLookup> lookups) const {
    const LookupOptions options{
        .snapshot = snapshot.get(), .fill_cache = fill_cache, .memory_only = true};
    if (wanted == Wanted::kExpiry) {
      db.LookupKeys(lookups, options, kInlineLoadBytesMax);
    } else {
      db.LookupBounded(lookups, options, kInlineLoadBytesMax, /*now_ms=*/0);
      RefuseMarked(lookups);
    }
    return std::ranges::none_of(lookups, [](const KeyLookup& lookup) {
      return !lookup.status.ok() && lookup.status.error().code() == Code::kBusy;
    });
  }

  void WaitForDisk(const Db& db, std::span<KeyLookup> lookups) const {
    const LookupOptions options{.snapshot = snapshot.get(), .fill_cache = fill_cache};
    if (wanted == Wanted::kExpiry) {
      db.LookupKeys(lookups, options);
    } else {
      db.LookupMany(lookups, options);
      RefuseMarked(lookups);
    }
  }

  napi_value Answer(const Js& js, const KeyLookup& lookup) const {
    Require(lookup.status);
    if (!lookup.value.has_value()) return js.Undefined();
    if (wanted == Wanted::kExpiry) return js.Number(static_cast<double>(lookup.expires_at_ms));
    return js.Bytes(lookup.value->view(), format);
  }

  napi_value Answers(const Js& js, std::span<const KeyLookup> lookups) const {
    std::vector<napi_value> answers;
    answers.reserve(lookups.size());
    for (const KeyLookup& lookup : lookups) answers.push_back(Answer(js, lookup));
    return js.Array(answers);
  }

  Format format;
  std::shared_ptr<Snapshot> snapshot;
  bool fill_cache;
  Wanted wanted;
};

std::vector<KeyLookup> ToLookups(const std::vector<std::string>& keys) {
  std::vector<KeyLookup> lookups(keys.size());
  for (std::size_t i = 0; i < keys.size(); ++i) lookups[i].key = keys[i];
  return lookups;
}

enum class Shape : std::uint8_t { kOneValue, kArray };

napi_value LookUpOnPool(const Js& js, const std::shared_ptr<Store>& store, LookupRequest request,
                        std::vector<std::string> keys, Shape shape) {
  // abstract-level promises that a read does not see writes that start after the call.
  if (request.snapshot == nullptr) {
    request.snapshot = std::make_shared<Snapshot>(store->db.GetSnapshot());
  }
  return RunOnPool(js, store,
                   [&db = store->db, request, keys = std::move(keys), shape]() -> Job::Reply {
                     auto lookups = std::make_shared<std::vector<KeyLookup>>(ToLookups(keys));
                     request.WaitForDisk(db, *lookups);
                     return [request, lookups, shape](const Js& reply) {
                       return shape == Shape::kArray ? request.Answers(reply, *lookups)
                                                     : request.Answer(reply, lookups->front());
                     };
                   });
}

}  // namespace

napi_value Get(const Js& js, const Arguments& args) {
  const std::shared_ptr<Store>& store = FindStore(js, args);
  const std::string key = StoredKey(js, args[1]);
  const LookupRequest request(js, args, *store);
  KeyLookup lookup{.key = key};
  if (request.TryInMemory(store->db, {&lookup, 1})) return request.Answer(js, lookup);
  return LookUpOnPool(js, store, request, {key}, Shape::kOneValue);
}

napi_value GetSync(const Js& js, const Arguments& args) {
  const Store& store = *FindStore(js, args);
  const std::string key = StoredKey(js, args[1]);
  const LookupRequest request(js, args, store);
  KeyLookup lookup{.key = key};
  request.WaitForDisk(store.db, {&lookup, 1});
  return request.Answer(js, lookup);
}

napi_value GetMany(const Js& js, const Arguments& args) {
  std::vector<std::string> keys = StoredKeys(js, args[1]);
  const std::shared_ptr<Store> store = FindStore(js, args);
  const LookupRequest request(js, args, *store);
  if (keys.size() <= kInlineKeysMax) {
    std::vector<KeyLookup> lookups = ToLookups(keys);
    if (request.TryInMemory(store->db, lookups)) return request.Answers(js, lookups);
  }
  return LookUpOnPool(js, store, request, std::move(keys), Shape::kArray);
}

}  // namespace beachdb::addon
