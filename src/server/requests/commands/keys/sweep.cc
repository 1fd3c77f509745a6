// Implements BEACH.SWEEP, through which the sweeper makes its writes. Each form checks the present
// state again, so it is safe at any time and on any leader.
#include "commands/keys/sweep.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "beachdb/result.h"
#include "commands/hashes/hash_steps.h"
#include "commands/search/index_commands.h"
#include "commands/sorted_sets/sorted_set_commands.h"
#include "commands/table.h"
#include "search/catalog.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/eviction/bounded_cache.h"
#include "service/notify/key_events.h"
#include "service/search/index_updates.h"
#include "service/sharded/ownership.h"
#include "types/body_keys.h"
#include "types/receipt.h"
#include "types/stream/stream_group.h"
#include "types/stream/stream_producers.h"
#include "types/transfer/contents.h"

namespace beachdb::service {
namespace {

// ---- unreachable bodies -------------------------------------------------------------------------

// Deletes bodies of collections during a pass over the owner records. The caller reports each owner
// record in ascending order. IDs are never used twice, so neighbours share one range delete.
class BodyDeleter {
 public:
  explicit BodyDeleter(Call& call) : call_(call) {}

  static Result<std::uint64_t> IdOfOwner(const types::Record& owner) {
    if (const std::optional<std::uint64_t> id = types::IdOf(owner.key)) return *id;
    return Error(Code::kCorruption, "the key of an owner record is malformed");
  }

  // Reports a body that stays.
  Status Keep() {
    return call_.records().DeleteRange(types::BodyKey(std::exchange(run_begin_, run_end_)),
                                       types::BodyKey(run_end_));
  }
  Status Delete(std::uint64_t id) {
    if (run_begin_ == run_end_) run_begin_ = id;
    run_end_ = id + 1;
    ++deleted_;
    return call_.records().Delete(types::OwnerKey(id));
  }
  // The caller must call this after the last owner record.
  Status Finish() {
    RETURN_IF_ERROR(Keep());
    call_.AfterCommit(
        [&metrics = call_.service.metrics, count = deleted_] { metrics.bodies_swept.Add(count); });
    return OkStatus();
  }

  std::uint64_t deleted() const { return deleted_; }

 private:
  Call& call_;
  std::uint64_t run_begin_ = 0;
  std::uint64_t run_end_ = 0;
  std::uint64_t deleted_ = 0;
};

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
  if (!value && (IsClientKey(name) || name.starts_with(types::kStagePrefix)))
    RETURN_IF_ERROR(call.Write({.what = Change::What::kDelete, .key = name, .is_cleanup = true}));
  return value && value->is_metadata && types::MayHaveBody(value->bytes, id);
}

// Deletes the unreachable bodies among those with IDs in [first_id, end_id).
Status SweepBodies(Call& call, std::uint64_t first_id, std::uint64_t end_id) {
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
  RETURN_IF_ERROR(call.records().Scan(types::OwnerKey(first_id), types::OwnerKey(end_id),
                                      ScanOrder::kForward, visit));
  return bodies.Finish();
}

// ---- the work that collections ask for with Collection::ScheduleCleanup -------------------------

// Runs one step, which should stay below kShortCommandWork. A step saves the collection if it has
// changed it, and schedules the next step if work remains. It may find nothing to do.
Status CleanUp(Call& call, types::Collection& collection) {
  switch (collection.metadata.type) {
    case types::Type::kHash:
      return CleanUpHash(call, collection);

    case types::Type::kSortedSet:
      return sorted_sets::CleanUp(call, collection);

    case types::Type::kStream: {
      ASSIGN_OR_RETURN(types::Stream stream, types::Stream::Open(collection));
      RETURN_IF_ERROR(
          types::StreamProducers(stream).CleanUp(static_cast<std::uint64_t>(call.now_ms())));
      return types::StreamGroup::CleanUp(stream);
    }

    default:
      return OkStatus();
  }
}

// Deletes the request for the body `id` at `due_ms`, and runs one step of its collection's cleanup.
// Does nothing if the request does not exist or is not due.
Status RunCleanup(Call& call, std::uint64_t due_ms, std::uint64_t id) {
  if (due_ms != 0 && !call.HasExpired(due_ms)) return OkStatus();
  const std::string request = types::CleanupKey(due_ms, id);
  std::string name;
  ASSIGN_OR_RETURN(const bool is_requested, call.records().Get(request, name));
  if (!is_requested) return OkStatus();
  RETURN_IF_ERROR(call.Delete(request));
  ASSIGN_OR_RETURN(const bool has_owner, call.records().Get(types::OwnerKey(id), name));
  if (!has_owner || !call.shard().Owns(name)) return OkStatus();
  ASSIGN_OR_RETURN(const Found value, call.InspectKey(name));
  if (!value || !value->is_metadata) return OkStatus();
  ASSIGN_OR_RETURN(
      types::Collection collection,
      types::Collection::Open(call.records(), {name, value->bytes, value->expires_at_ms}));
  return collection.metadata.id == id ? CleanUp(call, collection) : OkStatus();
}

// ---- the purge of a shard's foreign keys, which daemon/purger.h finds ---------------------------

// A leader of release 0.5.0 may accept an index after the check that precedes sharding.
Status WarnOfIndexesInHashedDatabases(Call& call) {
  ASSIGN_OR_RETURN(const auto stored, search::ListIndexes(call.records(), std::nullopt));
  for (const search::Index& index : stored) {
    if (!call.shard().layout->IsHashed(index.database)) continue;
    const std::string warning = fmt::format(
        "dropped the search index '{}', which was created while database {} became hashed; its "
        "documents remain, but only a whole database can have an index",
        EscapeBytes(index.name), index.database);
    call.AfterCommit([&logger = call.service.logger, warning] { logger.Warning(warning); });
  }
  return OkStatus();
}

Status PurgeWholeDatabases(Call& call) {
  RETURN_IF_ERROR(WarnOfIndexesInHashedDatabases(call));
  for (int database = 0; database < kDatabases; ++database) {
    if (!HoldsIndexesOf(call.shard(), database)) RETURN_IF_ERROR(DropIndexesOf(call, database));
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

// Returns whether the engine key is a foreign key, or names a receipt that is foreign or gone.
Result<bool> MayPurge(Call& call, std::string_view key) {
  if (key.empty() || key.size() > kMaxKeySize) return false;
  if (!key.starts_with(types::kLastReceiptKey)) return !call.shard().Owns(key);
  ASSIGN_OR_RETURN(const Found receipt, call.Find(key));
  return !receipt || IsForeignReceipt(call.shard(), key, receipt->bytes);
}

// Runs BEACH.SWEEP PURGE from to [key ...], which moves the position of the purge from the engine
// key `from` to `to`. It deletes the given keys, and the foreign bodies and index records in that
// range. The first step also deletes the foreign whole databases. The command does nothing unless
// `from` is the stored position, so a repeated or outdated step is harmless.
Status PurgeStep(Call& call) {
  if (!call.shard().layout)
    return InvalidArgument("only a shard that has come from a split has foreign keys to purge");
  const KeyRange step{std::string(call.args[2]), std::string(call.args[3])};
  if (step.from >= step.to || step.to > kPurgeEnd) return SyntaxError();
  ASSIGN_OR_RETURN(const Found position, call.Find(kPurgeKey));
  if ((position ? position->bytes : "") != step.from) return OkStatus();

  if (step.from.empty()) RETURN_IF_ERROR(PurgeWholeDatabases(call));
  for (const std::string_view key : call.args.subspan(4)) {
    ASSIGN_OR_RETURN(const bool may_purge, MayPurge(call, key));
    if (!may_purge) return InvalidArgument("expected foreign keys as the engine stores them");
    RETURN_IF_ERROR(call.Write({.what = Change::What::kDelete, .key = key, .is_cleanup = true}));
  }
  RETURN_IF_ERROR(PurgeBodies(call, step));
  RETURN_IF_ERROR(PurgeExpiryIndex(call, step));
  return call.Write({.key = kPurgeKey, .value = step.to, .is_cleanup = true});
}

// ---- the victims that eviction/evictor.h has chosen ---------------------------------------------

// Deletes the body of a victim that had one. Returns false if the key may no longer be evicted.
Result<bool> EvictBody(Call& call, std::string_view key) {
  ASSIGN_OR_RETURN(const Found value, call.InspectKey(key));
  if (!value || !value->is_metadata ||
      call.shard().cache->options()->TreatmentOf(
          {key, value->bytes, value->expires_at_ms, /*is_metadata=*/true}) !=
          KeyTreatment::kEvictable)
    return false;
  // This collection does not count as stored, so it leaves the metadata to the caller.
  types::Collection body(call.records(), key, types::Type::kHash);
  ASSIGN_OR_RETURN(body.metadata, types::DecodeMetadata(value->bytes));
  RETURN_IF_ERROR(body.Remove());
  return true;
}

Status EvictVictims(Call& call) {
  call.CountAsRemoval();
  std::uint64_t evicted = 0;
  const std::uint64_t work_end = call.work() + 4 * kSliceWork;
  for (const CachedKey& victim : call.shard().cache->VictimsOf(call.args[2], call.writes())) {
    ASSIGN_OR_RETURN(const bool is_evictable,
                     victim.body_elements ? EvictBody(call, victim.name)
                                          : Result<bool>(!call.HasExpired(victim.expires_at_ms)));
    if (!is_evictable) continue;
    RETURN_IF_ERROR(
        call.Write({.what = Change::What::kDelete, .key = victim.name, .is_eviction = true}));
    RETURN_IF_ERROR(call.Notify(kEvictedEvent, "evicted", victim.name));
    ++evicted;
    // A key in a search index may have many records. The evictor finds the other victims again.
    RETURN_IF_ERROR(UpdateIndexesOf(call, victim.name));
    if (call.shard().indexes != nullptr && call.work() > work_end) break;
  }
  call.AfterCommit(
      [&metrics = call.service.metrics, evicted] { metrics.keys_evicted.Add(evicted); });
  return OkStatus();
}

// ---- the command --------------------------------------------------------------------------------

Status Sweep(Call& call) {
  call.reply.Ok();
  if (call.IsSubcommand("round", 0, 0)) return OkStatus();  // See daemon/receipts/returner.h.
  if (call.IsSubcommand("waiters", 0, 0)) {
    call.shard().waiters.NoteTime(static_cast<std::uint64_t>(call.now_ms()));
    return OkStatus();
  }
  if (call.IsSubcommand("indexed", 0, 0)) return FinishExpiryIndex(call);
  if (call.IsSubcommand("unindex", 0, 0)) return DropExpiryIndex(call);
  if (call.IsSubcommand("evict", 1, 1)) return EvictVictims(call);
  if (call.IsSubcommand("backfill", 1, 1) || call.IsSubcommand("due", 1, 1) ||
      call.IsSubcommand("upgrade", 1, 1))
    return indexes::RunUpkeepStep(call);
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
    call.CountAsRemoval();
    return RunCleanup(call, static_cast<std::uint64_t>(due_ms), static_cast<std::uint64_t>(id));
  }
  if (!call.IsSubcommand("bodies", 1, 2) && !call.IsSubcommand("expired", 1, 1))
    return call.NoSubcommand();
  ASSIGN_OR_RETURN(const std::int64_t from, call.Integer(2));
  ASSIGN_OR_RETURN(const std::int64_t end, call.args.size() > 3 ? call.Integer(3) : INT64_MAX);
  if (from < 0 || end < from) return SyntaxError();
  return call.Is(1, "bodies")
             ? SweepBodies(call, static_cast<std::uint64_t>(from), static_cast<std::uint64_t>(end))
             : ExpireIndexedKeys(call, static_cast<std::uint64_t>(from), kKeysPerSweep);
}

}  // namespace

std::span<const CommandRow> SweepCommands() {
  static constexpr CommandRow kCommands[] = {
      {{.name = "beach.sweep",
        .arity = -2,
        .route = Route::kWrite,
        .run = Sweep,
        .flags = kNoTouch | kAdmin | kNotInScripts},
       {.syntax =
            "BACKFILL id|BODIES first-id [end-id]|CLEANUP unix-ms id|DUE id|EVICT ticket|EXPIRED "
            "unix-ms|INDEX key [key ...]|INDEXED|UNINDEX|UPGRADE id|ROUND|WAITERS|PURGE from to "
            "[key ...]",
        .summary = "Deletes unreachable collection bodies, the records of removed elements, "
                   "indexed keys that have expired, evicted keys, and the keys of other shards, "
                   "and fills search indexes. The server runs it by itself.",
        .cost = "O(1), for at most 256 bodies or 2,048 keys",
        .flags = kDocWrites}},
  };
  return kCommands;
}

}  // namespace beachdb::service
