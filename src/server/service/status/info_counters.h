// The counters that only INFO shows. Unlike the metrics, they return to 0 at CONFIG RESETSTAT.
// Thread safety: thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "service/status/relaxed_atomic.h"

namespace beachdb::service {

class InfoCounters {
 public:
  enum class Name : std::uint8_t {
    kReads,
    kWrites,
    kErrors,
    kSaves,
    kExpiredFields,
    kEvictedScripts,
    kClosedForInput,
    kClosedForOutput,
    kDeniedCommands,
    kDeniedKeys,
    kDeniedChannels
  };
  using ErrorCounts = std::map<std::string, std::uint64_t>;

  void Add(Name name, std::uint64_t count = 1) {
    counts_[static_cast<std::size_t>(name)].Add(count);
  }
  std::uint64_t Of(Name name) const { return counts_[static_cast<std::size_t>(name)]; }
  // Counts an error under the first word of its reply.
  void AddError(const Error& error) EXCLUDES(mu_);
  ErrorCounts errors() const EXCLUDES(mu_);
  void Reset() EXCLUDES(mu_);

 private:
  std::array<RelaxedAtomic, static_cast<std::size_t>(Name::kDeniedChannels) + 1> counts_;
  mutable Mutex mu_;
  ErrorCounts errors_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
