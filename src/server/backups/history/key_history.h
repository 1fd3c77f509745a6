// Lists the writes of one key. It needs no disk space, so a server can call it.
//
// Limits: the memory is that of the result, one value, one SegmentChain and one RemoteBase.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "history/query.h"

namespace beachdb::history {

struct KeyQuery {
  int database = 0;
  std::string key;
  // Without `from`, the history starts at the newest base before `to` that a write of the key
  // follows, or else at the oldest base that no gap separates from `to`.
  std::optional<archive::Moment> from = {};
  std::optional<archive::Moment> to = {};
  std::size_t writes_max = 50;  // The newest ones are kept. It must be at least 1.
  // The search goes back to no further base once it has downloaded this much.
  std::uint64_t search_bytes = 256u << 20;
};

struct KeyWrite {
  std::uint64_t time_ms = 0;
  // The moments just before and after the write, in the form of --from and --to.
  std::string before;
  std::string position;
  std::string_view action;  // "created", "changed", "deleted", "expired" or "swept"
  std::string_view type;    // as TYPE reports it; for a key that is gone, its last type
  std::string description;  // one short line of printable text
};

struct KeyHistory {
  Coverage coverage;
  std::string initial;           // describes the key before the first of `writes`
  std::vector<KeyWrite> writes;  // oldest first
  // If the archive may have earlier writes, this is the `to` of the query that finds them.
  std::optional<std::string> older;
};

// Returns kInvalidArgument if a moment cannot be restored, or if a gap lies between the two, and
// kCorruption if it needs a damaged object.
Result<KeyHistory> ReadKeyHistory(const Source& source, const KeyQuery& query);

}  // namespace beachdb::history
