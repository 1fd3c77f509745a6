// Runs each measurement in its own process, and waits for the system to become idle between
// measurements.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <string>

#include "beachdb/result.h"
#include "bench/engine/stores/store.h"

namespace beachdb::bench {

// Runs `work` in a child process, waits for it, and returns its result. The child uses the default
// handlers for SIGINT and SIGTERM. Returns an error if the child cannot be created or does not exit
// normally.
Result<std::string> RunInChild(const std::function<std::string()>& work);
// Like RunInChild, for work that returns only a Status.
Status TryInChild(const std::function<Status()>& work);

// Runs a process that keeps one CPU busy, from Start until this object is destroyed or this process
// exits.
class BusyNeighbour {
 public:
  BusyNeighbour() = default;
  ~BusyNeighbour();
  BusyNeighbour(const BusyNeighbour&) = delete;
  BusyNeighbour& operator=(const BusyNeighbour&) = delete;

  // Starts the process. Call it only once, and before opening a store, because fork would make the
  // store's memory copy-on-write.
  Status Start();

 private:
  pid_t pid_ = -1;
};

// Installs handlers so that SIGINT and SIGTERM terminate only the children, and the parent can
// clean up.
void CatchInterrupts();
bool Interrupted();

// Waits until background work has finished. That is the case when the engine reports no work, and
// neither CPU time nor written bytes have increased for `quiet_ms`. Every engine gets this same
// test. Gives up after `longest_seconds`. Returns the time until the last activity, in seconds.
// That time is accurate to `poll_ms`, which defaults to a tenth of `quiet_ms`.
double Settle(Store& store, int quiet_ms, int longest_seconds = 60, int poll_ms = 0);

// Writes back all dirty pages, and returns the total number of bytes ever written to the device
// that holds `directory`. No other program should be writing to that device.
//
// The kernel's per-process counter is too coarse: it charges a 100-byte write to the page cache for
// a whole group of pages, which can be megabytes. It is used only if no block device is found.
std::uint64_t BytesSentToDevice(const std::string& directory);

// Writes back all dirty pages of the file system that holds `directory`, so that they do not slow
// down the next engine.
void WriteBackEverything(const std::string& directory);

}  // namespace beachdb::bench
