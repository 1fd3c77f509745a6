// Implements BEACH.SWEEP, through which the sweeper makes its writes. Each form checks the present
// state again, so it is safe at any time and on any leader.
#include "commands/keys/sweep.h"

#include "base/try.h"
#include "commands/keys/body_deleter.h"
#include "commands/keys/cleanup.h"
#include "commands/keys/purge.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/notify/key_events.h"

namespace beachdb::service {
namespace {

// Returns whether the metadata that the owner record names still has this body.
Result<bool> IsReachable(Call& call, std::uint64_t id, std::string_view name) {
  const Result<Found> read = call.InspectKey(name);
  // A metadata record that cannot be read may still have its body. The sweeper logs that error.
  if (!read.ok()) {
    const Code code = read.error().code();
    return code == Code::kNotSupported || code == Code::kBusy ? Result<bool>(read.error()) : true;
  }
  const Found& value = *read;
  // Expired metadata goes with its body. Otherwise a clock that is set back could revive
  // it alone.
  if (!value && IsClientKey(name))
    RETURN_IF_ERROR(call.Write({.what = Change::What::kDelete, .key = name, .is_cleanup = true}));
  return value && value->is_metadata && types::MayHaveBody(value->bytes, id);
}

// Deletes the unreachable bodies among those from `first_id` on.
Status SweepBodies(Call& call, std::uint64_t first_id) {
  BodyDeleter bodies(call);
  std::uint64_t seen = 0;
  const std::uint64_t work_end = call.work() + kSliceWork;
  const auto visit = [&](const types::Record& owner) -> Result<bool> {
    ASSIGN_OR_RETURN(const std::uint64_t id, BodyDeleter::IdOfOwner(owner));
    ASSIGN_OR_RETURN(const bool is_reachable, IsReachable(call, id, owner.value));
    RETURN_IF_ERROR(is_reachable ? bodies.Keep() : bodies.Delete(id));
    // Large strings under former names must not make the sweep exceed its work limit. The next
    // sweep continues.
    return ++seen < kBodiesPerSweep && (bodies.deleted() == 0 || call.work() < work_end);
  };
  RETURN_IF_ERROR(call.records().Scan(types::OwnerKey(first_id), types::OwnerKey(UINT64_MAX),
                                      ScanOrder::kForward, visit));
  return bodies.Finish();
}

Status Sweep(Call& call) {
  call.reply.Ok();
  if (call.IsSubcommand("indexed", 0, 0)) return FinishExpiryIndex(call);
  if (call.IsSubcommand("unindex", 0, 0)) return DropExpiryIndex(call);
  if (call.IsSubcommand("purge", 2, SIZE_MAX)) return PurgeStep(call);
  if (call.IsSubcommand("index", 1, kKeysPerSweep)) {
    for (const std::string_view key : call.args.subspan(2)) {
      if (key.empty() || key.size() > kMaxKeySize || !IsClientKey(key))
        return InvalidArgument("expected keys as the engine stores them");
      RETURN_IF_ERROR(AddToExpiryIndex(call, key));
    }
    return OkStatus();
  }
  if (call.IsSubcommand("cleanup", 2, 2)) {
    ASSIGN_OR_RETURN(const std::int64_t due_ms, call.Integer(2));
    ASSIGN_OR_RETURN(const std::int64_t id, call.Integer(3));
    return RunCleanup(call, static_cast<std::uint64_t>(due_ms), static_cast<std::uint64_t>(id));
  }
  if (!call.IsSubcommand("bodies", 1, 1) && !call.IsSubcommand("expired", 1, 1))
    return call.NoSubcommand();
  ASSIGN_OR_RETURN(const std::int64_t from, call.Integer(2));
  if (from < 0) return SyntaxError();
  return call.Is(1, "bodies")
             ? SweepBodies(call, static_cast<std::uint64_t>(from))
             : ExpireIndexedKeys(call, static_cast<std::uint64_t>(from), kKeysPerSweep);
}

}  // namespace

std::span<const CommandRow> SweepCommands() {
  // clang-format off
  static constexpr CommandRow kCommands[] = {
      {{"beach.sweep", -2, Route::kWrite, kNoKey, Sweep, "BODIES first-id|CLEANUP unix-ms id|EXPIRED unix-ms|INDEX key [key ...]|INDEXED|UNINDEX|PURGE from to [key ...]", kAdmin | kNotInScripts}, {"beach", kDocWrites, "Deletes unreachable collection bodies, the records of removed elements, indexed keys that have expired, and the keys of other shards. The server runs it by itself.", "O(1), for at most 256 bodies or 2,048 keys"}},
  };
  // clang-format on
  return kCommands;
}

}  // namespace beachdb::service
