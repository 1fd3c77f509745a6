// The number of keys in each database, for INFO and DBSIZE.
//
// A small database is counted on every call. A larger one is counted at most once a second, by one
// thread at a time. Beyond the limits of a count, the sizes of the tables give an estimate.
//
// Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>

#include "base/mutex.h"
#include "io/clock.h"
#include "service/keyspace.h"

namespace beachdb::service {

struct KeyCount {
  void Add(const Iterator& entry, std::uint64_t now_ms);

  std::uint64_t keys = 0;
  std::uint64_t expiring = 0;  // keys with a TTL
  double ttl_ms_sum = 0;
  bool exact = true;
};

class KeyCounts {
 public:
  static constexpr std::uint64_t kKeysCountedMax = 1'000'000;
  enum class Effort : std::uint8_t { kQuick, kThorough };

  // Returns the figures of a database, and adds the cost of finding them to `work`.
  Result<KeyCount> Of(const Db& db, int database, Effort effort, Clock& clock, std::uint64_t now_ms,
                      std::uint64_t& work) EXCLUDES(mu_);
  // Estimates the keys of a database that has more than `counted` of them.
  Result<std::uint64_t> Estimate(const Db& db, int database, std::uint64_t counted) EXCLUDES(mu_);

 private:
  struct CachedCount {
    KeyCount count;
    std::uint64_t seqno = 0;
    std::uint64_t valid_until = 0;  // monotonic nanoseconds
  };

  std::atomic<bool> counting_{false};
  Mutex mu_;
  std::array<std::optional<CachedCount>, kDatabases> cached_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
