// Tells a Snapshot where to read. All snapshots of a writable engine share one source without a
// state, because its compactions keep the versions that they see. Each snapshot of a read-only
// engine owns a source that keeps a whole ReadState (see invariant 4 in follower.h).
#pragma once

#include "tree/read_state.h"

namespace beachdb {

class Engine;

struct SnapshotSource {
  Engine* engine = nullptr;
  ReadState* state = nullptr;  // if not nullptr, kept alive by ReadState::ShareTreeRef
};

}  // namespace beachdb
