// Recognises WAL files whose writes the database lacks. Such a file was missing during a recovery,
// and has returned since. "A WAL file that returns" in docs/internals/formats/wal.md has the rules.
//
// These functions change no file.
#pragma once

#include <cstdint>
#include <vector>

#include "beachdb/result.h"
#include "manifest/manifest_state.h"
#include "tree/engine_context.h"

namespace beachdb {

// Returns the IDs of the WAL files `numbers`, which recovery is about to replay. Returns
// kCorruption if the database has assigned the seqnos of one of them to other writes.
Result<std::vector<LogId>> IdentifyLogsToReplay(const EngineContext& context,
                                                const ManifestState& state,
                                                const std::vector<std::uint64_t>& numbers);

// Returns whether the obsolete WAL file `number` has records, although `state` shows that no flush
// or recovery has read it.
Result<bool> IsUnreplayed(const EngineContext& context, const ManifestState& state,
                          std::uint64_t number);

}  // namespace beachdb
