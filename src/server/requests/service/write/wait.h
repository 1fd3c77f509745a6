// The state of a blocking command, such as BLPOP, while it waits. See waiters.h.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>

#include "service/time_units.h"
#include "types/metadata.h"

namespace beachdb::service {

// The reasons for which a wait can end without data. The numbers are sent to other nodes.
enum class WaitEnd : std::uint8_t {
  kNone,
  kTimeout,    // The timeout has passed, or the client has closed its connection.
  kUnblocked,  // CLIENT UNBLOCK has asked for an error.
  kStopping,   // The connection's server is stopping, or has lost its cluster.
  kInputFull,  // The server can read no more of the requests that follow the blocking command.
};

// Returns when a wait of `ms` milliseconds ends, where 0 means never. The time is rounded up, so
// that the timeouts of many connections share one wake-up of the reactor.
inline std::uint64_t EndOfWait(std::uint64_t now, std::uint64_t ms) {
  constexpr std::uint64_t kResolution = 5 * kMillisecond;
  if (ms == 0 || ms > (kForever - now) / kMillisecond / 2) return kForever;
  return (now + ms * kMillisecond + kResolution - 1) / kResolution * kResolution;
}

// Describes what a blocking command waits for. It waits on the keys in its arguments.
struct WaitFor {
  types::Type type = types::Type::kList;  // The command runs again when a key has this type.
  bool only_first_key = false;
  bool or_removal = false;  // If true, it also runs again when a key is deleted or replaced.
  // The handler gets these bytes back from Call::wait_memo when it runs again, also on a new
  // leader. XREAD uses them for the IDs that "$" stood for.
  std::string memo = {};
  std::uint64_t retry_at_ms = kForever;  // It also runs again when Call::now_ms reaches this time.
};

struct Wait {
  static constexpr std::size_t kNoCommand = SIZE_MAX;

  // Prepares for the submission of a pipeline whose next command has the index `next_command`.
  void Reset(std::size_t next_command) {
    command = next_command;
    end.store(WaitEnd::kNone, std::memory_order_relaxed);
    has_begun.store(false, std::memory_order_relaxed);
    is_confirmed = false;
    order = 0;
    wanted.memo.clear();
  }

  // The index of the only command that may wait during this submission of the pipeline. A later
  // blocking command first lets the replies before it return to the connection.
  std::size_t command = kNoCommand;
  // Any thread may use the three atomic fields.
  std::atomic<WaitEnd> end{WaitEnd::kNone};
  std::atomic<bool> has_begun{false};
  // If true, no reply can reach the client, so all its blocking commands end without taking data.
  std::atomic<bool> is_peer_lost{false};
  // In a cluster, true once the turn in which the wait began has committed. Until then the memo may
  // stem from a leader that was already replaced. Only the sequencer uses it.
  bool is_confirmed = false;
  std::uint64_t order = 0;  // Waiters are served in this order. It is 0 until the wait begins.
  WaitFor wanted;
};

}  // namespace beachdb::service
