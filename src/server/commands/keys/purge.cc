#include "commands/keys/purge.h"

#include <string>

#include "base/try.h"
#include "commands/keys/body_deleter.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/sharded/ownership.h"

namespace beachdb::service {
namespace {

Status PurgeWholeDatabases(Call& call) {
  for (int database = 0; database < kDatabases; ++database) {
    if (OwnsKeysOf(call.shard(), database)) continue;
    for (const KeyRange& range : StoredRanges(database, {}))
      RETURN_IF_ERROR(call.records().DeleteRange(range.from, range.to));
  }
  return OkStatus();
}

// The owner records sort after all keys of clients, so the metadata of these bodies is gone.
Status PurgeBodies(Call& call, KeyRange step) {
  step.NarrowTo(KeyRange::OfPrefix(types::kOwnerPrefix));
  BodyDeleter bodies(call);
  RETURN_IF_ERROR(call.records().Scan(
      step.from, step.to, ScanOrder::kForward, [&](const types::Record& owner) -> Result<bool> {
        ASSIGN_OR_RETURN(const std::uint64_t id, BodyDeleter::IdOfOwner(owner));
        RETURN_IF_ERROR(call.shard().Owns(owner.value) ? bodies.Keep() : bodies.Delete(id));
        return true;
      }));
  return bodies.Finish();
}

}  // namespace

Status PurgeStep(Call& call) {
  if (!call.shard().layout)
    return InvalidArgument("only a shard that has come from a split has foreign keys to purge");
  const KeyRange step{std::string(call.args[2]), std::string(call.args[3])};
  if (step.from >= step.to || step.to > kPurgeEnd) return SyntaxError();
  ASSIGN_OR_RETURN(const Found position, call.Find(kPurgeKey));
  if ((position ? position->bytes : "") != step.from) return OkStatus();

  if (step.from.empty()) RETURN_IF_ERROR(PurgeWholeDatabases(call));
  for (const std::string_view key : call.args.subspan(4)) {
    if (key.empty() || key.size() > kMaxKeySize || call.shard().Owns(key))
      return InvalidArgument("expected foreign keys as the engine stores them");
    RETURN_IF_ERROR(call.Write({.what = Change::What::kDelete, .key = key, .is_cleanup = true}));
  }
  RETURN_IF_ERROR(PurgeBodies(call, step));
  RETURN_IF_ERROR(PurgeExpiryIndex(call, step));
  return call.Write({.key = kPurgeKey, .value = step.to, .is_cleanup = true});
}

}  // namespace beachdb::service
