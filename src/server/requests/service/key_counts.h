// Counts or estimates the number of keys in each database, for INFO and the status.
//
// An exact count is kept until the database changes or one of its keys expires. Otherwise a small
// database is counted on every call. A larger one is counted by one thread at a time, and the
// result is cached for at least a second unless many writes occur. If a database is too large
// to count within the work limit, the number is estimated from the statistics of its SSTables.
//
// Thread safety: thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "io/clock.h"
#include "server_base/shard_status.h"
#include "service/keyspace.h"

namespace beachdb::service {

struct Shard;

struct KeyCount {
  void Add(const Iterator& entry, std::uint64_t now_ms);
  double AverageTtlMs() const;

  std::uint64_t keys = 0;
  std::uint64_t expiring = 0;  // keys with a TTL
  double ttl_ms_sum = 0;
  bool exact = true;
  std::uint64_t first_expiry_ms = UINT64_MAX;
};

class KeyCounts {
 public:
  // The effort matters only for a large database whose cached result is outdated.
  enum class Effort : std::uint8_t {
    kQuick,     // Returns the cached result, and estimates only if there is none.
    kEstimate,  // Makes a new estimate.
    kThorough,  // Counts the keys up to the work limit.
  };

  // Only the keys that `shard` owns count. The shard may still be under construction.
  explicit KeyCounts(const Shard& shard) : shard_(shard) {}

  // Returns the key statistics of a database, and adds the cost of computing them to `work`.
  Result<KeyCount> Of(const Db& db, int database, Effort effort, Clock& clock, std::uint64_t now_ms,
                      std::uint64_t& work) EXCLUDES(mu_);
  // Returns the result of Of for each database that has keys.
  Result<std::vector<cluster::DatabaseReport>> OfAll(const Db& db, Effort effort, Clock& clock,
                                                     std::uint64_t now_ms, std::uint64_t& work)
      EXCLUDES(mu_);
  // Returns an estimate of the number of keys in a database that is known to have more than
  // `counted` keys.
  Result<std::uint64_t> Estimate(const Db& db, int database, std::uint64_t counted) EXCLUDES(mu_);
  // Tells the estimates that each batch ends with a time stamp (see server_base/time_stamp.h).
  void ExpectTimeStamps() { has_time_stamps_ = true; }

 private:
  struct CachedCount {
    KeyCount count;
    std::uint64_t seqno = 0;
    std::uint64_t valid_until = 0;  // in monotonic nanoseconds
  };

  // A replaced database may repeat a sequence number, but not with the same applied index.
  struct ExactCount {
    KeyCount count;
    std::uint64_t seqno = 0;
    std::uint64_t applied_index = 0;
    std::uint64_t counted_at_ms = 0;
  };

  // Works like Of, without looking at exact_. It updates exact_ if it counts all keys.
  Result<KeyCount> CountOrEstimate(const Db& db, int database, Effort effort, Clock& clock,
                                   ExactCount state, std::uint64_t& work) EXCLUDES(mu_);

  const Shard& shard_;
  std::atomic<bool> counting_{false};
  std::atomic<bool> has_time_stamps_{false};
  Mutex mu_;
  std::array<std::optional<CachedCount>, kDatabases> cached_ GUARDED_BY(mu_);
  std::array<std::optional<ExactCount>, kDatabases> exact_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
