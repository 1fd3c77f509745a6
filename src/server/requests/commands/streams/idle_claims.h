// The option CLAIM of XREADGROUP, which delivers idle pending entries before new ones.
#pragma once

#include <cstdint>
#include <string_view>

#include "commands/streams/stream_steps.h"
#include "service/write/wait.h"

namespace beachdb::service {

// Serves all streams of one run of the command.
class IdleClaims {
 public:
  IdleClaims(Call& call, std::uint64_t idle_ms_min);

  // Returns whether Deliver may find an entry now. It also notes from when on that holds, so a
  // command that blocks must have called it for the final state of each group.
  Result<bool> Poll(const types::StreamGroup& group);
  // Assigns up to `count` idle entries to the consumer, writes them to the reply, and returns their
  // number.
  Result<std::uint64_t> Deliver(const types::Stream& stream, types::StreamGroup& group,
                                std::string_view consumer, std::uint64_t count,
                                DeliveryBudget& budget);
  // Makes the blocked command run again when an entry may have become idle.
  void AddTo(WaitFor& wanted) const;

 private:
  Call& call_;
  const std::uint64_t idle_ms_min_;
  // A waiter can write without finding an entry, to tidy a queue. It then pauses until this time,
  // which is its memo. Otherwise a disk that refuses the write would keep the sequencer busy.
  std::uint64_t paused_until_ms_ = 0;
  bool has_searched_ = false;
  std::uint64_t next_idle_at_ms_ = kForever;
};

}  // namespace beachdb::service
