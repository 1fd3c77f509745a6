// Opens, refreshes and closes databases, and opens and closes snapshots.
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "addon.h"
#include "beachdb/db.h"
#include "job.h"

namespace beachdb::addon {
namespace {

// Converts the options, whose types lib/options.js has checked. The engine checks their ranges.
Options ToOptions(const Js& js, napi_value given) {
  const auto flag = [&](const char* name, bool& field) {
    if (const auto value = js.Property(given, name)) field = js.ToBoolean(*value);
  };
  const auto number = [&]<typename T>(const char* name, T& field) {
    if (const auto value = js.Property(given, name)) field = static_cast<T>(js.ToUint64(*value));
  };
  Options options;
  flag("createIfMissing", options.create_if_missing);
  flag("errorIfExists", options.error_if_exists);
  flag("directReads", options.direct_reads);
  flag("directWrites", options.direct_writes);
  number("memoryBudget", options.memory_budget);
  number("writeBuffer", options.write_buffer);
  number("blockSize", options.block_size);
  number("tableSize", options.table_size);
  number("compactionThreads", options.compaction_threads);
  number("filterBitsPerKey", options.filter_bits_per_key);
  number("compression", options.compression);
  number("bottomCompression", options.bottom_compression);
  return options;
}

}  // namespace

napi_value Open(const Js& js, const Arguments& args) {
  const std::string directory = js.ToBytes(args[0]);  // empty for a database in memory
  const Options options = ToOptions(js, args[1]);
  const bool read_only = js.ToBoolean(args[2]);
  return RunOnPool(js, nullptr, [directory, options, read_only]() -> Job::Reply {
    Result<Db> db = directory.empty() ? Db::OpenInMemory(options)
                    : read_only       ? Db::OpenReadOnly(directory, options)
                                      : Db::Open(directory, options);
    if (!db.ok() && db.error().code() == Code::kBusy && !read_only) {
      throw Failure{"LEVEL_LOCKED", db.error().message()};
    }
    return [store = std::make_shared<Store>(Require(std::move(db)))](const Js& reply) {
      return Addon::Of(reply).stores.Add(reply, store);
    };
  });
}

napi_value Close(const Js& js, const Arguments& args) {
  const std::shared_ptr<Store> store = FindStore(js, args);
  Addon::Of(js).stores.Remove(js.ToUint32(args[0]));
  const auto close = [&db = store->db] {
    Require(db.Close());
    return Job::Reply();
  };
  return Job::StartLast(js, store, close).Promise(js);
}

napi_value Refresh(const Js& js, const Arguments& args) {
  return RunWithDb(js, args, [](Db& db) { return ReplyWithStatus(db.Refresh()); });
}

napi_value OpenSnapshot(const Js& js, const Arguments& args) {
  Store& store = *FindStore(js, args);
  return store.snapshots.Add(js, std::make_shared<Snapshot>(store.db.GetSnapshot()));
}

napi_value CloseSnapshot(const Js& js, const Arguments& args) {
  FindStore(js, args)->snapshots.Remove(js.ToUint32(args[1]));
  return js.Undefined();
}

}  // namespace beachdb::addon
