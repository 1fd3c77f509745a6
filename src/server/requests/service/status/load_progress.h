// The state of a start that loads the files of Redis. The server already accepts clients then, but
// its database is an empty placeholder, so sessions refuse most commands with LOADING.
//
// Thread safety: the thread that starts the server writes the state, and any thread may read it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "beachdb/result.h"
#include "service/status/relaxed_atomic.h"

namespace beachdb::service {

struct LoadProgress {
  // Makes the server answer its clients, unless an earlier call has done so.
  // REQUIRES: the node's database is not open.
  Status Begin(std::uint64_t now_micros) {
    if (is_running) return {};
    began_micros = now_micros;
    is_running = true;
    return serve_clients ? serve_clients() : Status();
  }

  std::function<Status()> serve_clients;
  // The server clears this once the database and all of its threads are ready for commands.
  std::atomic<bool> is_running{false};
  RelaxedAtomic began_micros;  // since 1970
  RelaxedAtomic total_bytes;
  RelaxedAtomic loaded_bytes;
};

}  // namespace beachdb::service
