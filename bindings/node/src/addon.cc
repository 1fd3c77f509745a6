// Registers the addon's functions with Node.
#include "addon.h"

#include <cstddef>
#include <exception>

namespace beachdb::addon {
namespace {

// Throws the C++ exception that is being handled into JavaScript.
void ThrowIntoJs(napi_env env) {
  const Failure failure = ToFailure(std::current_exception());
  // This call fails only if an exception is already pending or the thread is being terminated.
  napi_throw_error(env, failure.code, failure.message.c_str());
}

template <napi_value (*kFunction)(const Js&, const Arguments&)>
napi_value Enter(napi_env env, napi_callback_info info) {
  try {
    const Js js(env);
    Arguments args;
    std::size_t count = args.size();
    js.Check(napi_get_cb_info(env, info, &count, args.data(), nullptr, nullptr));
    return kFunction(js, args);
  } catch (...) {
    ThrowIntoJs(env);
    return nullptr;
  }
}

constexpr struct {
  const char* name;
  napi_callback callback;
} kExports[] = {
    {"open", Enter<Open>},
    {"close", Enter<Close>},
    {"refresh", Enter<Refresh>},
    {"openSnapshot", Enter<OpenSnapshot>},
    {"closeSnapshot", Enter<CloseSnapshot>},
    {"get", Enter<Get>},
    {"getSync", Enter<GetSync>},
    {"getMany", Enter<GetMany>},
    {"openCursor", Enter<OpenCursor>},
    {"readCursor", Enter<ReadCursor>},
    {"seekCursor", Enter<SeekCursor>},
    {"closeCursor", Enter<CloseCursor>},
    {"write", Enter<Write>},
    {"clear", Enter<Clear>},
    {"openTransaction", Enter<OpenTransaction>},
    {"getInTransaction", Enter<GetInTransaction>},
    {"writeInTransaction", Enter<WriteInTransaction>},
    {"clearInTransaction", Enter<ClearInTransaction>},
    {"closeTransaction", Enter<CloseTransaction>},
    {"openRetries", Enter<OpenRetries>},
    {"pauseBeforeCommit", Enter<PauseBeforeCommit>},
    {"pauseAfterConflict", Enter<PauseAfterConflict>},
    {"closeRetries", Enter<CloseRetries>},
    {"setChangeRetention", Enter<SetChangeRetention>},
    {"changePosition", Enter<GetChangePosition>},
    {"oldestChangePosition", Enter<GetOldestChangePosition>},
    {"openFeed", Enter<OpenFeed>},
    {"readFeed", Enter<ReadFeed>},
    {"closeFeed", Enter<CloseFeed>},
    {"changeStats", Enter<GetChangeStats>},
    {"estimateRange", Enter<EstimateRange>},
    {"stats", Enter<GetStats>},
    {"valueStats", Enter<GetValueStats>},
    {"explain", Enter<Explain>},
    {"explainScan", Enter<ExplainScan>},
    {"syncWal", Enter<SyncWal>},
    {"flush", Enter<Flush>},
    {"compactRange", Enter<CompactRange>},
    {"checkpoint", Enter<Checkpoint>},
    {"backup", Enter<Backup>},
    {"listBackups", Enter<ListRepository>},
    {"verifyBackups", Enter<VerifyRepository>},
    {"pruneBackups", Enter<PruneRepository>},
    {"restoreBackup", Enter<Restore>},
};

// Node calls this function when a thread exits, after the thread's jobs have finished.
void DestroyAddon(napi_env env, void* data, void* /*hint*/) {
  const std::unique_ptr<Addon> addon(static_cast<Addon*>(data));
  if (addon->array_of != nullptr) napi_delete_reference(env, addon->array_of);
}

void Register(const Js& js, napi_value exports) {
  auto owned = std::make_unique<Addon>();
  js.Check(napi_set_instance_data(js.env(), owned.get(), DestroyAddon, nullptr));
  Addon* addon = owned.release();

  napi_value found = nullptr;
  js.Check(napi_get_global(js.env(), &found));
  js.Check(napi_get_named_property(js.env(), found, "Array", &found));
  js.Check(napi_get_named_property(js.env(), found, "of", &found));
  js.Check(napi_create_reference(js.env(), found, 1, &addon->array_of));

  for (const auto& [name, callback] : kExports) {
    napi_value function = nullptr;
    js.Check(napi_create_function(js.env(), name, NAPI_AUTO_LENGTH, callback, nullptr, &function));
    js.Check(napi_set_named_property(js.env(), exports, name, function));
  }
}

}  // namespace

Addon& Addon::Of(const Js& js) {
  void* addon = nullptr;
  js.Check(napi_get_instance_data(js.env(), &addon));
  return *static_cast<Addon*>(addon);
}

}  // namespace beachdb::addon

NAPI_MODULE_INIT() {
  try {
    beachdb::addon::Register(beachdb::addon::Js(env), exports);
  } catch (...) {
    beachdb::addon::ThrowIntoJs(env);
  }
  return exports;
}
