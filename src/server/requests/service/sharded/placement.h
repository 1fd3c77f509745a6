// Finds the slots that a command concerns in a sharded cluster. The result depends only on the
// layout, and never on the present shards, so a split cannot make a command invalid.
#pragma once

#include <cstddef>
#include <cstdint>

#include "beachdb/result.h"
#include "server_base/slots.h"
#include "service/command_spec.h"
#include "service/keyspace.h"

namespace beachdb::service {

class Pipeline;

struct Placement {
  enum class Kind : std::uint8_t {
    kNode,  // The command touches no data, so it runs on this node or with its neighbours.
    kSlot,  // It runs in one slot.
    kKeys,  // It is MGET or a similar command, and its keys have several slots.
    // It concerns all keys of a database, or all shards. For a whole database, `slots` is the home
    // slot.
    kShards,
    kCrossSlot,    // It must be atomic but has several slots, so it gets CrossSlotError.
    kUnsupported,  // A sharded cluster refuses it with UnsupportedWhenSharded.
  };

  bool is_refused() const { return kind == Kind::kCrossSlot || kind == Kind::kUnsupported; }

  Kind kind = Kind::kNode;
  cluster::SlotRange slots = {};  // For kKeys, the range from the lowest to the highest slot.
  // It is false if kSlot is only a default, as for PUBLISH or a script without keys. Such a command
  // may run in any slot as a part of a transaction or a script.
  bool has_key = false;
};

// Returns the placement of one command that runs in `database`. It does not know the keys that a
// script or SORT finds while it runs. REQUIRES: `args` fits the arity of `spec`.
Placement PlacementOf(const cluster::Layout& layout, const CommandSpec& spec, Arguments args,
                      int database, KeyForm form);
// Returns the placement of the pipeline's command `index`. For EXEC it covers the commands of the
// transaction, but not the watched keys.
Placement PlacementOf(const cluster::Layout& layout, const Pipeline& pipeline, std::size_t index);
// Returns the placement of a transaction or script after `member` has become a part of it. The
// result is kSlot, kCrossSlot or kUnsupported. REQUIRES: `enclosing` is one of those too.
Placement Enclose(const Placement& enclosing, const Placement& member);

// Returns false if PlacementOf refuses no request of the command, whatever the layout is.
bool MayBeRefused(const CommandSpec& spec);
// Returns whether PlacementOf knows the command. A command without keys needs a row in its table.
bool HasPlacement(const CommandSpec& spec);

// The error also undoes the enclosing transaction or script (see EndsEnclosingCommand).
Error CrossSlotError();
Error UnsupportedWhenSharded(const CommandSpec& spec);

}  // namespace beachdb::service
