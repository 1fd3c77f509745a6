// The units in which the server measures work, so that no command can stall other clients.
//
// One unit is one byte that is read, copied or written, and takes roughly a nanosecond. The
// Evaluator adds up the units and enforces the limits. A command needs no code for that, because
// Call, KeyIterator and the reply count what it does.
#pragma once

#include <algorithm>
#include <cstdint>

#include "service/settings.h"
#include "service/time_units.h"

namespace beachdb::service {

// The cost of a command, an argument, a lookup, a change or a visited entry, without its bytes.
inline constexpr std::uint64_t kEntryWork = 128;
inline constexpr std::uint64_t kRangeDeleteWork = 64 * kEntryWork;
inline constexpr std::uint64_t kGlobStepWork = 4;
inline constexpr std::uint64_t kDeliveryWork = 32;  // one message to one subscriber

// A command that needs more is undone, and runs again as long work.
inline constexpr std::uint64_t kShortCommandWork = 1u << 20;
// After this much work or time, a thread turns to another connection.
inline constexpr std::uint64_t kSliceWork = 2u << 20;
inline constexpr std::uint64_t kSliceNanos = 10 * kMillisecond;

// Returns the limit of a command or a transaction that cannot run in slices.
inline std::uint64_t LongCommandWork(const Settings& settings) {
  return std::max<std::uint64_t>(4 * settings.max_request_size, 64u << 20);
}

// What is known about the cost of a pipeline's next command. This decides its queue.
enum class WorkClass : std::uint8_t {
  kShort,
  kLong,
  kUnbounded,  // one call of the engine that can be neither limited nor sliced
};

}  // namespace beachdb::service
