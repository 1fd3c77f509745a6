// The state that all shards share consists of the libraries of functions and the stored options.
// Only the *first shard*, which owns slot 0, accepts changes of it, so its log orders them. The
// other shards import copies of the whole state.
//
// Invariants:
//  1. Once the first shard has exported a copy, each change raises its revision.
//  2. Once another shard has imported a copy, only a copy of the same or a higher revision changes
//     its state. Copies may therefore be lost, repeated and reordered.
//
// The client's node distributes a copy before it replies (routing/spanning_shared.cc). The first
// shard's leader does so too, in case that node fails (sharding/shared_state_repair.h).
// docs/internals/formats/shard-keys.md specifies the records and the copies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::service {

class Call;
struct Service;

// A sender adds no further copy to those in flight once they have this size.
inline constexpr std::size_t kSharedCopiesBytesMax = 1u << 20;

// A command calls this when it changes the state. It returns an error on a shard that takes only
// copies, and does nothing in an unsharded server.
Status NoteSharedChange(Call& call);
// Returns an error if the state has grown too large for a copy.
Status CheckSharedStateSize(Call& call);

// Returns a copy of the first shard's state, whose revision it first raises to `revision_min`.
Result<std::string> ExportSharedState(Call& call, std::uint64_t revision_min);
// Replaces the shard's state unless it is newer than the copy. Returns the revision of that newer
// state, or 0 if the shard now has the copy's state.
Result<std::uint64_t> ImportSharedState(Call& call, std::string_view copy);

}  // namespace beachdb::service
