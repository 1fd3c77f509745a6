// Remembers when and how often the keys of a node were used, in a sixteenth of the option `memory`.
// Nothing is allocated until a policy or OBJECT needs the table, and nothing is stored.
//
// A key's hash selects a bucket of eight cells, which is one cache line. A new key replaces the
// coldest key of a full bucket, so a crowded table keeps the warmest keys. A cell has 64 bits:
//
//   bits  field
//     19  more bits of the hash; at most one key in 65,536 is mistaken for another
//      1  Warmth::is_assigned
//      8  Warmth::frequency
//     36  the last use, in ticks of 10 ms, which last for 20 years of a process
//
// Thread safety: thread-safe. Accesses take no lock, so one of two simultaneous updates of a cell
// may be lost. All times named `now` are in monotonic nanoseconds.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/logger.h"
#include "base/mutex.h"
#include "io/environment.h"
#include "server_base/cache_report.h"
#include "service/keyspace.h"
#include "service/status/relaxed_atomic.h"
#include "service/time_units.h"

namespace beachdb::service {

enum class AccessOrder : std::uint8_t { kLastUse, kLastWrite, kFrequency };

class AccessTable {
 public:
  using Warmth = cluster::Warmth;

  static constexpr int kRankBits = 44;
  static constexpr std::uint64_t kTickNanos = 10 * kMillisecond;
  static constexpr std::uint8_t kNewKeyFrequency = 5;

  enum class Use : std::uint8_t {
    kRead,
    kWrite,
    kUncountedWrite,  // It leaves the frequency alone, for example after a read of the same
                      // command.
  };

  // `memory` is the option, which is read when the table is allocated.
  AccessTable(Clock& clock, const RelaxedAtomic& memory, const Logger& logger);
  AccessTable(const AccessTable&) = delete;
  AccessTable& operator=(const AccessTable&) = delete;
  ~AccessTable();

  static std::uint64_t HashOf(std::string_view stored_key);

  // Sets the order of the policy, and the databases that it ranks, with one bit for each.
  void Configure(AccessOrder order, std::uint16_t databases) EXCLUDES(mu_);
  // Tracks these databases from now on, whatever the policy, for OBJECT IDLETIME and FREQ.
  void Request(std::uint16_t databases) EXCLUDES(mu_);

  AccessOrder order() const { return order_; }
  std::uint16_t requested() const { return requested_; }
  bool is_on() const { return tracked_.load(std::memory_order_relaxed) != 0; }
  bool Tracks(int database) const { return (tracked_ >> database & 1) != 0; }

  // Notes a use, and returns the key's warmth if that has changed. `salt` must differ between
  // the uses of one key at the same `now`. REQUIRES: Tracks has returned true.
  std::optional<Warmth> Note(std::uint64_t hash, Use use, std::uint64_t now, std::uint64_t salt);
  // Keeps the later use and the higher frequency, unless `warmth` is assigned.
  void Merge(const Warmth& warmth, std::uint64_t now);

  // Returns a number below 2^kRankBits that is lower for a colder key, and 0 for an unknown one.
  std::uint64_t RankOf(std::uint64_t hash, std::uint64_t now) const;
  // Returns the time for which the key is known to have been idle.
  std::uint64_t IdleNanos(std::string_view stored_key, std::uint64_t now) const;
  // Returns the key's frequency, which is 0 for an unknown key.
  std::uint8_t FrequencyOf(std::uint64_t hash, std::uint64_t now) const;

 private:
  struct Cell;
  struct Place;

  void UpdateTracked() REQUIRES(mu_);
  std::uint64_t TickAt(std::uint64_t now) const;
  // Returns an empty span until the table is allocated.
  std::span<std::uint64_t> BucketOf(std::uint64_t hash) const;
  // Finds the key's cell, or otherwise the cell that the key would replace.
  Place Locate(std::uint64_t hash, std::uint64_t tick) const;

  Clock& clock_;
  const RelaxedAtomic& memory_;
  const Logger& logger_;
  const std::uint64_t started_;

  Mutex mu_;  // It orders the changes of all following fields.
  std::uint16_t ranked_ GUARDED_BY(mu_) = 0;
  std::atomic<std::uint16_t> requested_{0};
  std::atomic<std::uint16_t> tracked_{0};
  std::atomic<AccessOrder> order_{AccessOrder::kLastUse};
  std::array<RelaxedAtomic, kDatabases> tracked_since_;  // in ticks
  std::size_t bytes_ = 0;                                // is set before `cells_`
  std::atomic<std::uint64_t*> cells_{nullptr};
};

}  // namespace beachdb::service
