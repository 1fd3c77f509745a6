// Implements statistics, traces, compactions and backups. All of them run on the pool.
#include <cstdint>
#include <memory>
#include <string>

#include "addon.h"
#include "beachdb/backup.h"
#include "beachdb/db.h"
#include "job.h"
#include "keys.h"

namespace beachdb::addon {
namespace {

// Replies with the array [JSON, text for people].
template <typename Report>
Job::Reply ReplyWithReport(const Report& report) {
  return [json = report.ToJson(), text = report.ToString()](const Js& js) {
    const napi_value items[] = {js.Bytes(json, Format::kUtf8), js.Bytes(text, Format::kUtf8)};
    return js.Array(items);
  };
}

}  // namespace

napi_value GetStats(const Js& js, const Arguments& args) {
  return RunWithDb(js, args, [](Db& db) { return ReplyWithReport(db.GetStats()); });
}

napi_value GetValueStats(const Js& js, const Arguments& args) {
  return RunWithDb(js, args, [](Db& db) { return ReplyWithReport(db.GetValueStats()); });
}

napi_value GetChangeStats(const Js& js, const Arguments& args) {
  return RunWithDb(js, args, [](Db& db) { return ReplyWithReport(db.GetChangeFeedStats()); });
}

napi_value EstimateRange(const Js& js, const Arguments& args) {
  return RunWithDb(js, args, [range = KeyRange(js, args[1])](Db& db) -> Job::Reply {
    RangeEstimate estimate;
    if (!range.empty()) estimate = Require(db.EstimateRange(range.lower, range.upper));
    return [estimate](const Js& reply) {
      const napi_value items[] = {reply.Number(static_cast<double>(estimate.bytes)),
                                  reply.Number(static_cast<double>(estimate.keys))};
      return reply.Array(items);
    };
  });
}

napi_value Explain(const Js& js, const Arguments& args) {
  const std::string key = StoredKey(js, args[1]);
  const auto snapshot = FindStore(js, args)->FindSnapshot(js, args[2]);
  return RunWithDb(js, args, [key, snapshot](Db& db) {
    return ReplyWithReport(Require(db.Explain(key, {.snapshot = snapshot.get()})));
  });
}

napi_value ExplainScan(const Js& js, const Arguments& args) {
  const KeyRange range(js, args[1]);
  const auto snapshot = FindStore(js, args)->FindSnapshot(js, args[2]);
  const ScanOrder order = js.ToBoolean(args[3]) ? ScanOrder::kReverse : ScanOrder::kForward;
  const std::uint64_t limit = js.ToUint64(args[4]);
  return RunWithDb(js, args, [range, snapshot, order, limit](Db& db) {
    const ScanOptions options = range.ToScan(snapshot.get(), /*fill_cache=*/true);
    return ReplyWithReport(Require(db.ExplainScan(options, order, limit)));
  });
}

napi_value SyncWal(const Js& js, const Arguments& args) {
  return RunWithDb(js, args, [](Db& db) { return ReplyWithStatus(db.SyncWal()); });
}

napi_value Flush(const Js& js, const Arguments& args) {
  return RunWithDb(js, args, [](Db& db) { return ReplyWithStatus(db.Flush()); });
}

napi_value CompactRange(const Js& js, const Arguments& args) {
  const std::string from = js.IsUndefined(args[1]) ? "" : StoredKey(js, args[1]);
  const std::string to = js.IsUndefined(args[2]) ? "" : StoredKey(js, args[2]);
  return RunWithDb(js, args, [from, to](Db& db) {
    const Status chosen = db.SetClock({});  // Expired values stay until a clock is chosen.
    return ReplyWithStatus(chosen.ok() ? db.CompactRange(from, to) : chosen);
  });
}

napi_value Checkpoint(const Js& js, const Arguments& args) {
  return RunWithDb(js, args, [directory = js.ToBytes(args[1])](Db& db) {
    return ReplyWithStatus(db.Checkpoint(directory));
  });
}

napi_value Backup(const Js& js, const Arguments& args) {
  return RunWithDb(js, args, [repository = js.ToBytes(args[1])](Db& db) {
    return ReplyWithText(Require(CreateBackup(db, repository)).ToJson());
  });
}

napi_value ListRepository(const Js& js, const Arguments& args) {
  return RunOnPool(js, nullptr, [repository = js.ToBytes(args[0])] {
    return ReplyWithText(Require(ListBackups(repository)).ToJson());
  });
}

napi_value VerifyRepository(const Js& js, const Arguments& args) {
  return RunOnPool(js, nullptr, [repository = js.ToBytes(args[0]), id = js.ToUint64(args[1])] {
    return ReplyWithText(Require(VerifyBackups(repository, id)).ToJson());
  });
}

napi_value PruneRepository(const Js& js, const Arguments& args) {
  return RunOnPool(js, nullptr, [repository = js.ToBytes(args[0]), keep = js.ToUint64(args[1])] {
    return ReplyWithText(Require(PruneBackups(repository, keep)).ToJson());
  });
}

napi_value Restore(const Js& js, const Arguments& args) {
  const std::string repository = js.ToBytes(args[0]);
  const std::uint64_t id = js.ToUint64(args[1]);
  const std::string directory = js.ToBytes(args[2]);
  return RunOnPool(js, nullptr, [repository, id, directory] {
    return ReplyWithStatus(RestoreBackup(repository, id, directory));
  });
}

}  // namespace beachdb::addon
