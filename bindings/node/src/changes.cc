// Implements the change feed. No function here waits for a write. Every write to a database comes
// from the thread that opened it, so lib/changes.js can wait for the next one in JavaScript.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "addon.h"
#include "beachdb/db.h"
#include "job.h"
#include "keys.h"

namespace beachdb::addon {
namespace {

// A read of the feed ends with the batch that reaches this size.
constexpr std::size_t kFeedChunkBytes = 128u << 10;

struct CopiedChange {
  ChangeKind kind;
  std::string key;
  std::string value;
  std::uint64_t expires_at_ms;
};

struct CopiedBatch {
  std::string position;
  std::vector<CopiedChange> changes;
};

struct FeedChunk {
  std::vector<CopiedBatch> batches;
  // The duration of the slowest step, which is the sync if there was one. It is 0 if the chunk is
  // full, so that a consumer that has fallen behind does not pause.
  std::chrono::duration<double, std::milli> slowest_step{};
};

// Returns the next batches, or none at the end of the feed. An error is thrown only if no batch
// precedes it. Otherwise the next call meets the same error.
//
// The chunk ends with the last batch that was committed before the call, so that it needs at most
// one sync. lib/changes.js pauses between syncs, because a timeout would occupy a thread of the
// pool.
FeedChunk ReadChunk(const Db& db, ChangeFeed& feed) {
  const std::uint64_t latest = db.GetChangeFeedStats().latest_seqno;
  FeedChunk chunk;
  std::vector<CopiedBatch>& batches = chunk.batches;
  for (std::size_t bytes = 0; batches.empty() || feed.position().seqno < latest;) {
    if (bytes >= kFeedChunkBytes) return {.batches = std::move(batches)};
    const auto started = std::chrono::steady_clock::now();
    Result<bool> found = feed.Next();
    chunk.slowest_step = std::max<decltype(chunk.slowest_step)>(
        chunk.slowest_step, std::chrono::steady_clock::now() - started);
    if (!found.ok() && !batches.empty()) break;
    if (!Require(std::move(found))) break;
    batches.push_back({feed.position().ToString(), {}});
    for (const Change& change : feed.changes()) {
      const bool is_range = change.kind == ChangeKind::kDeleteRange;
      batches.back().changes.push_back(
          {change.kind, std::string(UserKey(change.key)),
           std::string(is_range ? UserKey(change.value) : change.value), change.expires_at_ms});
      bytes += sizeof(CopiedChange) + change.key.size() + change.value.size();
    }
  }
  return chunk;
}

// Returns the array [position, kind, key, value, expiry, kind, key, value, expiry, ...].
napi_value BatchToArray(const Js& js, const CopiedBatch& batch, Format keys, Format values) {
  std::vector<napi_value> items = {js.Bytes(batch.position, Format::kUtf8)};
  for (const CopiedChange& change : batch.changes) {
    items.push_back(js.Number(static_cast<double>(change.kind)));
    items.push_back(js.Bytes(change.key, keys));
    items.push_back(js.Bytes(change.value, change.kind == ChangeKind::kPut ? values : keys));
    items.push_back(js.Number(static_cast<double>(change.expires_at_ms)));
  }
  return js.Array(items);
}

}  // namespace

napi_value SetChangeRetention(const Js& js, const Arguments& args) {
  return RunWithDb(js, args, [bytes = js.ToUint64(args[1])](Db& db) {
    return ReplyWithStatus(db.SetChangeRetention(bytes));
  });
}

napi_value GetChangePosition(const Js& js, const Arguments& args) {
  return RunWithDb(js, args, [snapshot = FindStore(js, args)->FindSnapshot(js, args[1])](Db& db) {
    const ChangePosition position =
        Require(snapshot == nullptr ? db.LatestChangePosition() : db.ChangePositionOf(*snapshot));
    return ReplyWithText(position.ToString());
  });
}

napi_value GetOldestChangePosition(const Js& js, const Arguments& args) {
  return RunWithDb(js, args, [](Db& db) {
    return ReplyWithText(Require(db.OldestChangePosition()).ToString());
  });
}

napi_value OpenFeed(const Js& js, const Arguments& args) {
  const std::shared_ptr<Store>& store = FindStore(js, args);
  const ChangePosition after = Require(ChangePosition::FromString(js.ToBytes(args[1])));
  return RunOnPool(js, store, [&opened = *store, after]() -> Job::Reply {
    auto feed = std::make_shared<ChangeFeed>(Require(opened.db.NewChangeFeed(after)));
    return [&opened, feed](const Js& reply) { return opened.feeds.Add(reply, feed); };
  });
}

napi_value ReadFeed(const Js& js, const Arguments& args) {
  const std::shared_ptr<Store>& store = FindStore(js, args);
  const std::shared_ptr<ChangeFeed>& feed = store->feeds.Find(js.ToUint32(args[1]));
  // Only the store and a running job refer to a feed.
  if (feed.use_count() > 1) throw Failure{"LEVEL_ITERATOR_BUSY", "Change feed is busy"};
  const Format keys = js.ToFormat(args[2]);
  const Format values = js.ToFormat(args[3]);
  return RunOnPool(js, store, [&db = store->db, feed, keys, values]() -> Job::Reply {
    return [chunk = ReadChunk(db, *feed), keys, values](const Js& reply) {
      std::vector<napi_value> items;
      items.reserve(1 + chunk.batches.size());
      items.push_back(reply.Number(chunk.slowest_step.count()));
      for (const CopiedBatch& batch : chunk.batches) {
        items.push_back(BatchToArray(reply, batch, keys, values));
      }
      return reply.Array(items);
    };
  });
}

napi_value CloseFeed(const Js& js, const Arguments& args) {
  FindStore(js, args)->feeds.Remove(js.ToUint32(args[1]));
  return js.Undefined();
}

}  // namespace beachdb::addon
