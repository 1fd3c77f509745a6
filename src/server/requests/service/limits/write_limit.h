// The limit on the bytes that one command or transaction writes, and a check that refuses a command
// before it has done its work.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "beachdb/result.h"
#include "service/settings.h"

namespace beachdb::service {

class Call;

// Estimates the memory that one write needs in addition to its key and value: the Change object,
// its index entries, and the overhead of its copy in the WriteBatch or in a pub/sub message.
inline constexpr std::size_t kChangeBytes = 192;

// Returns the limit on WriteSet::bytes() for one command or transaction. It exceeds the size of a
// request, because a short request can copy a large collection, and each element needs a key.
inline std::uint64_t CommandWriteBytes(const Settings& settings) {
  return std::min<std::uint64_t>(4 * settings.max_request_size, 1u << 30);
}
// Counts a command that exceeds CommandWriteBytes in the metrics, and returns its error.
Error ExceedWriteLimit(const Call& call);

// A lower bound of what a command has yet to do with the bodies of collections.
struct MinimumCost {
  std::uint64_t reads = 0;          // records
  std::uint64_t writes = 0;         // records that are put or deleted
  std::uint64_t written_bytes = 0;  // the names and values in those records
  std::uint64_t other_work = 0;
};

// Returns the error that the command would meet later if `cost` exceeds a limit on work, written
// bytes or memory. A handler calls it first, so that a hopeless command does not delay other
// writers.
Status CheckCost(Call& call, const MinimumCost& cost);

}  // namespace beachdb::service
