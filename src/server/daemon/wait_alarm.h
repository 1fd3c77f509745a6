// Has a shard's sequencer run the blocked commands whose WaitFor::retry_at_ms has come. It sends a
// command for that, which also wakes a shard that sleeps.
//
// Thread safety: one thread calls Tick.
#pragma once

#include <cstdint>

#include "daemon/server_command.h"

namespace beachdb::server {

class WaitAlarm {
 public:
  WaitAlarm(service::Shard& shard, const CommandSender::Submit& submit)
      : shard_(shard), sender_(shard, submit) {}

  // Sends the command if it is due, and returns the time of the next call.
  std::uint64_t Tick(std::uint64_t now);

 private:
  service::Shard& shard_;
  CommandSender sender_;
  std::uint64_t quiet_until_ = 0;
};

}  // namespace beachdb::server
