// The units in which the server measures and limits the work of commands, so that no command can
// stall other clients.
//
// One unit corresponds to one byte that is read, copied or written, and takes roughly a nanosecond.
// The Evaluator adds up the units and enforces the limits. Most command handlers need no code for
// this, because Call, KeyIterator and the reply count the work for them. Elapsed time never
// counts as work, so that a busy or throttled machine does not make a command fail.
#pragma once

#include <algorithm>
#include <cstdint>

#include "service/settings.h"
#include "service/time_units.h"

namespace beachdb::service {

// The fixed cost, in work units, of one command, lookup, write or scanned entry. Each of its bytes
// costs one more unit.
inline constexpr std::uint64_t kEntryWork = 128;
// The cost of a deleted or overwritten entry that a scan steps over.
inline constexpr std::uint64_t kSkipWork = kEntryWork / 4;
inline constexpr std::uint64_t kSeekWork = 16 * kEntryWork;
inline constexpr std::uint64_t kRangeDeleteWork = 64 * kEntryWork;
inline constexpr std::uint64_t kGlobStepWork = 4;
// The cost of sending one message to one subscriber.
inline constexpr std::uint64_t kDeliveryWork = 32;

// The work limit for the first attempt to run a command. A command that needs more is undone, and
// runs again later with a larger limit (WorkClass::kLong).
inline constexpr std::uint64_t kShortCommandWork = 1u << 20;
// The length of a time slice. After this much work or time, a thread switches to another
// connection.
inline constexpr std::uint64_t kSliceWork = 2u << 20;
inline constexpr std::uint64_t kSliceNanos = 10 * kMillisecond;

// Returns the work limit for an expensive command or transaction that cannot be paused and resumed.
inline std::uint64_t LongCommandWork(const Settings& settings) {
  return std::max<std::uint64_t>(16 * settings.max_request_size, 64u << 20);
}

// The known cost of a pipeline's next command. It determines the queue in which the pipeline waits.
enum class WorkClass : std::uint8_t {
  kShort,
  kLong,
  // The command calls an engine function whose cost has no limit and that cannot be paused.
  kUnbounded,
};

}  // namespace beachdb::service
