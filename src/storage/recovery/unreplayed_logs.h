// Finds obsolete WAL files whose writes the database lacks. Such a file was missing during a
// recovery, and has returned since. "A WAL file that returns" in docs/internals/formats/wal.md
// lists the evidence, and the case that leaves none.
//
// Thread safety: not thread-safe. The class changes no file.
#pragma once

#include <cstdint>

#include "beachdb/result.h"
#include "kv/internal_key.h"
#include "manifest/manifest_state.h"
#include "tree/engine_context.h"

namespace beachdb {

class UnreplayedLogs {
 public:
  // `state` is the state after the replay. Both arguments must outlive this object.
  UnreplayedLogs(EngineContext& context, const ManifestState& state)
      : context_(context), state_(state) {}

  // Returns whether there is evidence that the obsolete WAL file `number` was never replayed.
  // REQUIRES: the numbers ascend from call to call.
  Result<bool> Includes(std::uint64_t number);

 private:
  // Returns whether a table with a seqno from `first` to `last` was flushed from other WAL files.
  Result<bool> HasReusedSeqnos(std::uint64_t number, Seqno first, Seqno last) const;

  EngineContext& context_;
  const ManifestState& state_;
  Seqno continuation_ = 0;  // the seqno after the latest unreplayed file, or 0
};

}  // namespace beachdb
