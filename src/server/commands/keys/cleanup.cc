#include "commands/keys/cleanup.h"

#include <string>

#include "base/try.h"
#include "commands/hashes/hash_steps.h"
#include "commands/sorted_sets/sorted_set_commands.h"
#include "service/call.h"
#include "types/stream/stream_group.h"

namespace beachdb::service {
namespace {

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
      return types::StreamGroup::CleanUp(stream);
    }

    default:
      return OkStatus();
  }
}

}  // namespace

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

}  // namespace beachdb::service
