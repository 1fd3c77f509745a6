// Helpers for the tests of receipts on a simulated server.
#pragma once

#include <cstdint>
#include <string_view>

#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {

// With the default hold time, an unconfirmed job returns within this time.
inline constexpr std::uint64_t kUntilReturnMs = 22'000;

// Restarts the server, so that each key that begins with q is a job queue.
inline void UseJobQueues(SimServer& sim) {
  sim.settings.job_queues = "q*";
  sim.CutPower();
}

// Closes the connection with an unread reply, which resets it.
inline void ResetConnection(SimServer& sim, RespClient client) {
  for (std::string_view ping = "PING\n"; !ping.empty();)
    ping.remove_prefix(*client.stream().Write(ping));
  sim.Pass();
}

}  // namespace beachdb::server_test
