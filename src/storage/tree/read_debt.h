// Estimates the extra time that reads spend because level 0 is not compacted, and decides when that
// justifies a compaction. This extra time is called the read debt.
//
// Each run (table) in level 0 adds a table search to every seek, merging work to every iterator
// step, and a filter check to every get. Scans must also step over the entries that its tombstones
// hide. Writes trigger a compaction only when there are many runs, so a database that is only read
// would bear these costs forever.
//
// Reads therefore add up their extra cost, and a compaction is due when the sum reaches the
// estimated cost of that compaction, called its "price". With this rule, reads and compactions
// together cost at most twice as much as with perfect foresight (the ski rental problem; Karlin et
// al. 1988). With four or more runs, the compaction is already due at a sixteenth of its price,
// because further writes would soon trigger it anyway.
//
//   Charge      Adds the cost of some reads to the debt.
//   SetPrices   Updates the prices after the tree has changed.
//   Forgive     Clears the debt that a finished compaction has dealt with.
//
// Small level 0 tables can be merged with each other cheaply, long before a compaction into the
// next level is due. Such a merge has its own, lower price. It clears only part of the debt, in
// proportion to the number of tables that it eliminates.
//
// Tombstones in the active memtable also slow down scans, and compactions cannot remove them until
// the memtable is flushed. Scans skip long sequences of tombstones (empty_ranges.h), but that does
// not help with short sequences. A second ReadDebt object tracks this cost. Once it is high enough,
// the next write starts a flush of the memtable even if it is not full (write/write_path_room.cc).
//
// All amounts are in nanoseconds of CPU time. They are computed from constants that were measured
// once, so no clock is read.
//
// Thread safety: thread-safe. Charge writes to a per-thread counter.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/counter.h"
#include "compaction/compaction_picker.h"

namespace beachdb {

// Describes the work that a reader has done since its last call to ReadDebt::Charge.
struct ReadWork {
  std::uint64_t runs = 0;  // number of level 0 tables that each get and seek had to consider
  std::uint64_t gets = 0;
  // The number of seeks. The estimated cost of a seek includes the first few iterator steps after
  // it.
  std::uint64_t seeks = 0;
  std::uint64_t steps = 0;  // number of calls to Next and Prev
  std::uint64_t dead = 0;   // the number of skipped entries that a compaction would drop
};

// The estimated costs of the possible compactions of level 0, in nanoseconds of CPU time.
struct MergePrices {
  static constexpr std::uint64_t kNever = ~std::uint64_t{0};
  // Returns the estimated CPU time, in nanoseconds, of compacting tables with this many entries and
  // bytes. `compressed` says whether the output is compressed.
  static constexpr std::uint64_t Of(std::uint64_t entries, std::uint64_t bytes, bool compressed) {
    constexpr std::uint64_t kJob = 10'000'000;  // the fixed cost of any compaction
    return kJob + entries * 70 + (compressed ? bytes * 2 : bytes / 2);
  }

  // The estimated cost of compacting level 0 into the level below, or kNever if level 0 is empty.
  std::uint64_t all = kNever;
  // The estimated cost of merging the small level 0 tables into one, or kNever if there are no such
  // tables to merge.
  std::uint64_t small = kNever;
  std::size_t runs = 1;
  double share = 1;  // size of level 0 divided by the combined size of level 0 and the level below
};
// Returns the estimated costs of compacting level 0 of `version`. `base_level` is the level that
// level 0 is compacted into, and `compressed` says whether that level is compressed.
MergePrices PricesOfMerges(const Version& version, int base_level, const CompactionLimits& limits,
                           bool compressed);

class ReadDebt {
 public:
  // Sets the callback that is called when a compaction is due. It runs on the thread that calls
  // Charge.
  // REQUIRES: Charge has not been called yet.
  void OnDue(std::function<void()> tell) { tell_ = std::move(tell); }

  void Charge(const ReadWork& met) {
    constexpr std::uint64_t kGet = 40, kSeek = 250, kForeign = 100, kDead = 60;
    const std::uint64_t runs = met.runs * (met.gets * kGet + met.seeks * kSeek);
    const std::uint64_t nanos =
        runs * weight_.load(std::memory_order_relaxed) / kFullWeight +
        met.steps * kForeign * share_.load(std::memory_order_relaxed) / kFullWeight +
        met.dead * kDead;
    const std::uint64_t paid = paid_.Add(nanos);
    if ((paid ^ (paid - nanos)) >= kLookEvery && Asks() != ReadsAsk::kNothing) tell_();
  }
  void SetPrices(const MergePrices& prices);
  // Resets the counter of time that reads have lost to uncompacted data. Call this function once
  // the cause of the slowdown is gone: after level 0 has been compacted into the level below, or
  // after the active memtable has been replaced.
  void Forgive();
  // Reduces the counter of time that reads have lost to level 0, after a compaction has eliminated
  // some level 0 tables. `gone` tables were eliminated and `left` tables remain. The counter is
  // reduced by the fraction gone / (gone + left). That fraction was caused by the eliminated
  // tables, so it does not justify compacting the remaining ones.
  // REQUIRES: gone > 0.
  void Forgive(std::size_t gone, std::size_t left);

  // Returns which compaction of level 0, if any, is worth running, given the time that reads have
  // lost searching level 0.
  ReadsAsk Asks() const;
  // Returns true if level 0 slows down reads enough that an early compaction is worthwhile. That is
  // the case once reads have lost at least 1/16 of the time that the compaction would take. The
  // result is also true if the lost time was that high just before the last Forgive(), because such
  // reads are probably still going on.
  bool Presses() const;

 private:
  static constexpr std::uint64_t kFullWeight = 1024;
  // Limits how often Charge() checks whether a compaction is due. A thread checks again only after
  // it has reported about this many more nanoseconds of read overhead.
  static constexpr std::uint64_t kLookEvery = 1u << 20;

  std::uint64_t Owed() const { return paid_.Sum() - forgiven_.load(std::memory_order_relaxed); }

  Counter paid_;
  std::atomic<std::uint64_t> forgiven_{0};
  // The read overhead (Owed) that had accumulated when Forgive() last reset it to zero.
  std::atomic<std::uint64_t> before_{0};
  std::atomic<std::uint64_t> price_{MergePrices::kNever};
  std::atomic<std::uint64_t> small_price_{MergePrices::kNever};
  // The read overhead (Owed) that remained after a compaction last reduced the number of level 0
  // tables.
  std::atomic<std::uint64_t> small_since_{0};
  // A fixed-point factor that scales the estimated read overhead of each level 0 table. The value
  // kFullWeight represents 1.0.
  std::atomic<std::uint64_t> weight_{kFullWeight};
  std::atomic<std::uint64_t> share_{kFullWeight};
  std::atomic<bool> many_runs_{false};
  std::function<void()> tell_;
};

}  // namespace beachdb
