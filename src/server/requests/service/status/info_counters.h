// The figures that only INFO shows. Unlike the metrics, the counters return to 0 at CONFIG
// RESETSTAT.
//
// Thread safety: thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "service/status/relaxed_atomic.h"

namespace beachdb::service {

// Measures the time during which the cache of at least one shard exceeds its limit. All times are
// in monotonic nanoseconds.
class ExcessTime {
 public:
  struct Durations {
    std::uint64_t current = 0;
    std::uint64_t total = 0;
  };

  // A shard calls these two functions alternately.
  void Begin(std::uint64_t now) EXCLUDES(mu_);
  void End(std::uint64_t now) EXCLUDES(mu_);
  Durations Until(std::uint64_t now) const EXCLUDES(mu_);
  void Reset(std::uint64_t now) EXCLUDES(mu_);

 private:
  std::uint64_t CurrentAt(std::uint64_t now) const REQUIRES(mu_);

  mutable Mutex mu_;
  std::uint64_t shards_ GUARDED_BY(mu_) = 0;
  std::uint64_t since_ GUARDED_BY(mu_) = 0;
  std::uint64_t earlier_ GUARDED_BY(mu_) = 0;  // the duration of the periods that have ended
};

class InfoCounters {
 public:
  enum class Name : std::uint8_t {
    kReads,
    kWrites,
    kPipelines,
    kPipelinedRequests,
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
  // These two functions count an error under the first word of its reply.
  void AddError(const Error& error) EXCLUDES(mu_);
  void AddErrorReply(std::string_view message) EXCLUDES(mu_);
  ErrorCounts errors() const EXCLUDES(mu_);
  void Reset(std::uint64_t now) EXCLUDES(mu_);

  ExcessTime cache_excess;
  // The keys in the snapshot of Redis that this process has loaded at its start.
  RelaxedAtomic keys_loaded, keys_expired_at_load;

 private:
  std::array<RelaxedAtomic, static_cast<std::size_t>(Name::kDeniedChannels) + 1> counts_;
  mutable Mutex mu_;
  ErrorCounts errors_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
