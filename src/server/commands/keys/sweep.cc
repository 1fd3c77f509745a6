// Implements BEACH.SWEEP, through which the sweeper makes its writes. Each form checks the present
// state again, so it is safe at any time and on any leader.
#include "commands/keys/sweep.h"

#include <optional>
#include <utility>

#include "base/try.h"
#include "commands/keys/cleanup.h"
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

// Deletes the unreachable bodies among those from `first_id` on. IDs are never used twice, so
// neighbours share one range delete.
Status SweepBodies(Call& call, std::uint64_t first_id) {
  types::Records& records = call.records();
  std::uint64_t seen = 0, swept = 0, run_begin = 0, run_end = 0;
  const std::uint64_t work_end = call.work() + kSliceWork;
  const auto delete_run = [&] {
    return records.DeleteRange(types::BodyKey(std::exchange(run_begin, run_end)),
                               types::BodyKey(run_end));
  };
  RETURN_IF_ERROR(
      records.Scan(types::OwnerKey(first_id), types::OwnerKey(UINT64_MAX), ScanOrder::kForward,
                   [&](const types::Record& owner) -> Result<bool> {
                     const std::optional<std::uint64_t> id = types::IdOf(owner.key);
                     if (!id)
                       return Error(Code::kCorruption, "the key of an owner record is malformed");
                     ASSIGN_OR_RETURN(const bool is_reachable, IsReachable(call, *id, owner.value));
                     if (is_reachable) {
                       RETURN_IF_ERROR(delete_run());
                     } else {
                       RETURN_IF_ERROR(records.Delete(owner.key));
                       if (run_begin == run_end) run_begin = *id;
                       run_end = *id + 1;
                       ++swept;
                     }
                     // Large strings under former names must not make the sweep exceed its work
                     // limit. The next
                     // sweep continues.
                     return ++seen < kBodiesPerSweep && (swept == 0 || call.work() < work_end);
                   }));
  RETURN_IF_ERROR(delete_run());
  call.AfterCommit([&metrics = call.service.metrics, swept] { metrics.bodies_swept.Add(swept); });
  return OkStatus();
}

Status Sweep(Call& call) {
  call.reply.Ok();
  if (call.IsSubcommand("indexed", 0, 0)) return FinishExpiryIndex(call);
  if (call.IsSubcommand("unindex", 0, 0)) return DropExpiryIndex(call);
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

std::span<const CommandSpec> SweepCommands() {
  static constexpr CommandSpec kCommands[] = {
      {"beach.sweep", -2, Route::kWrite, kNoKey, Sweep,
       "BODIES first-id|CLEANUP unix-ms id|EXPIRED unix-ms|INDEX key [key ...]|INDEXED|UNINDEX",
       kAdmin | kNotInScripts},
  };
  return kCommands;
}

}  // namespace beachdb::service
