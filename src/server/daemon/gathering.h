// Briefly holds back durable writes on a busy reactor (event loop thread), so that more of them
// share one WAL sync. This saves CPU time, because a sync costs as much as several requests and
// interrupts the reactor several times.
//
// The held writes are released to the sequencer as soon as one of these conditions is true:
//
//   - An event loop iteration finds nothing to do. An idle server therefore adds no latency.
//   - The option gather-time has elapsed since the last release. Infrequent writes are therefore
//     not delayed.
//   - So much work has been held or done since the last release that a sync is cheap in comparison.
//   - Two consecutive writes come from the same connection, which suggests that there are no other
//     writers to wait for.
//   - Half of many writers are held. The other half then send their next writes during the sync.
//
// While many clients write and none reads, the reactor also sleeps briefly between iterations
// without watching its sockets. A client's request then does not have to wake the reactor, which
// can take as long as sending the request.
//
// Only the thread of the owning reactor may use this class.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "service/dispatch/dispatch_context.h"
#include "service/settings.h"

namespace beachdb::server {

class Gathering {
 public:
  explicit Gathering(const service::Settings& settings) : settings_(settings) {}

  // Moves the durable writes out of loop.outgoing and holds them, or releases all held writes into
  // loop.outgoing. The reactor calls this once per iteration, and passes the number of connections
  // that it has served.
  void HoldOrRelease(service::DispatchLoop& loop, std::size_t served);
  // Returns how long the reactor may sleep before it must call HoldOrRelease again, in nanoseconds.
  std::uint64_t timeout() const;
  // Returns how long the reactor should sleep before it looks at its sockets, in nanoseconds.
  std::uint64_t pause() const { return pause_; }
  bool holds_writes() const { return !held_.empty(); }

 private:
  // A Period records which connections wrote during about 10 ms, and whether any client read.
  struct Period {
    std::uint64_t began = 0;
    std::bitset<1024> writers;  // indexed by the connection's ID, so the count is an estimate
    bool has_reads = false;     // includes every request other than a durable write
  };

  // Sets writers_ from the current period, and starts the next one.
  void EndPeriod(std::uint64_t now);

  const service::Settings& settings_;
  std::vector<service::PipelineRef> held_;
  std::uint64_t latest_writer_ = 0;  // the ID of the connection that wrote last
  std::uint64_t released_at_ = 0;
  // work_ and many_readers_ are reset each time the held writes are released.
  // The number of commands held plus the number of connections served since the last release.
  std::size_t work_ = 0;
  bool many_readers_ = false;
  Period period_;
  std::size_t writers_ = 0;  // the writers of the previous period, or 0 after a read
  std::uint64_t pause_ = 0;
};

}  // namespace beachdb::server
