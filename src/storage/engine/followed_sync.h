// Keeps a read-only engine from showing a synced write before that write is durable.
//
// The writer appends a record before it syncs the WAL, and no file says when that sync has ended.
// The reader must show every acknowledged write, so it cannot leave the last records out. It
// therefore syncs the WAL files itself, which needs no permission to write, and which also covers a
// writer that was killed before its sync.
#pragma once

#include <cstdint>

#include "kv/internal_key.h"
#include "manifest/manifest_state.h"
#include "tree/engine_context.h"

namespace beachdb {

// Makes the records that the caller has read durable, unless they are known to need no sync. The
// last of them has the seqno `last`, and is in the WAL file `log`.
// REQUIRES: `state` was read after those records, and context.fs holds no copies of WAL files.
void SyncFollowedLogs(const EngineContext& context, const ManifestState& state, std::uint64_t log,
                      Seqno last);

}  // namespace beachdb
