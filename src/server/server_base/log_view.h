// The part of a server's log that readers use: barriers that make reads linearizable, and the time
// that decides whether keys have expired. Thread safety: thread-safe.
#pragma once

#include <cstdint>

#include "beachdb/result.h"

namespace beachdb {

class LogView {
 public:
  virtual ~LogView() = default;

  // Requests a read barrier and returns its number. Once the barrier has passed, the database
  // contains every write that was acknowledged before this call.
  virtual std::uint64_t RequestBarrier() = 0;
  virtual bool HasPassed(std::uint64_t barrier) const = 0;

  // Returns the time that decides whether keys have expired, in milliseconds since 1970. This time
  // never decreases.
  virtual std::uint64_t NowMs() = 0;
  // Returns the best estimate of the present time, which is at least NowMs. On a cluster's node,
  // NowMs is the time of the last applied entry, and this estimate keeps running between entries.
  virtual std::uint64_t EstimatedMs() { return NowMs(); }
  // Asks for NowMs to reach `time_ms`, which EstimatedMs has returned. Readers are woken then.
  virtual void RequestTime(std::uint64_t /*time_ms*/) {}
  // Returns how many milliseconds that time is ahead of the system clock, for example because the
  // system clock was set back. Returns 0 if the difference is less than one second. Only a
  // cluster's time can be behind.
  virtual std::int64_t ClockLeadMs() = 0;

  // Returns a TRYAGAIN error with the cause if barriers and writes should not wait any longer, for
  // example because a cluster has had no leader for several seconds.
  virtual Status Available() const { return OkStatus(); }
  // Works like Available, for a read that needs no barrier. It fails only if this server has no
  // valid copy of the data.
  virtual Status AvailableForStaleReads() const { return OkStatus(); }
  // Returns whether a load balancer should send clients to this server, as far as the log knows.
  virtual bool ready() const { return true; }
};

}  // namespace beachdb
