// Estimates the extra time that reads spend because level 0 is not compacted, and decides when that
// justifies a compaction. This extra time is called the read debt.
//
// Each run (table) in level 0 adds a table search to every seek, merging work to every iterator
// step, and a filter check to every get. Scans must also step over the entries that its tombstones
// hide. Writes trigger a compaction only when there are many runs, so a database that is only read
// would bear these costs forever. Reads therefore add up their extra cost, and a compaction is due
// when the sum reaches its estimated cost, or "price". The total is then at most twice the optimum
// (the ski rental problem; Karlin et al. 1988). With four or more runs, a sixteenth of the price is
// enough, because further writes would soon trigger the compaction anyway.
//
//   Charge      Adds the cost of some reads to the debt.
//   SetPrices   Updates the prices after the tree has changed.
//   Forgive     Clears the debt that a finished compaction has dealt with.
//
// Small runs can be compacted with each other cheaply, long before a compaction into the base level
// is due. That has its own price, and clears only the share of the debt of the runs that it
// removes.
//
// Tombstones in the active memtable also slow scans, and no compaction can drop them there. Forward
// scans skip long sequences of them (empty_ranges.h), but short sequences and reverse scans are not
// helped. A second ReadDebt tracks this cost. When it is due, the next write seals the memtable
// even if it is not full (write/write_path_room.cc).
//
// All amounts are in nanoseconds of CPU time. They are computed from constants that were measured
// once (see decision 12 in docs/internals/decisions), so no clock is read.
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

// Describes the work that reads have done since they last called Charge.
struct ReadWork {
  std::uint64_t runs = 0;  // the level 0 runs that each get and seek searched
  std::uint64_t gets = 0;
  std::uint64_t seeks = 0;  // A seek includes the iterator steps that directly follow it.
  std::uint64_t steps = 0;  // iterator steps, some of which switch to level 0 and back
  std::uint64_t dead = 0;   // skipped entries that a compaction would drop
};

struct MergePrices {
  static constexpr std::uint64_t kNever = ~std::uint64_t{0};
  // Returns the price of compacting tables with this many entries and bytes. `compressed` says
  // whether the output is compressed.
  static constexpr std::uint64_t Of(std::uint64_t entries, std::uint64_t bytes, bool compressed) {
    constexpr std::uint64_t kJob = 10'000'000;  // the fixed cost of any compaction
    return kJob + entries * 70 + (compressed ? bytes * 2 : bytes / 2);
  }

  // This is the price of compacting level 0 into the base level, or kNever if level 0 is empty.
  std::uint64_t all = kNever;
  // This is the price of compacting the small runs with each other, or kNever if there are none.
  std::uint64_t small = kNever;
  std::size_t runs = 1;
  double share = 1;  // level 0's fraction of the bytes to be compacted
};
// Returns the prices for `version`. `compressed` says whether the base level is compressed.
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
  // Clears the whole debt. Call this after level 0 is compacted into the base level, or after the
  // memtable is sealed.
  void Forgive();
  // Clears the share of the debt that belongs to `gone` removed runs, when `left` runs remain.
  // Compacting the remaining runs could not save that cost.
  // REQUIRES: gone > 0.
  void Forgive(std::size_t gone, std::size_t left);

  // Returns the kind of compaction that the current debt justifies.
  ReadsAsk Asks() const;
  // Returns true if the debt is at least a sixteenth of the price, or was so before the last
  // compaction. Readers then benefit from an early compaction.
  bool Presses() const;

 private:
  static constexpr std::uint64_t kFullWeight = 1024;
  // Each thread checks whether a compaction is due after it has charged about this many
  // nanoseconds.
  static constexpr std::uint64_t kLookEvery = 1u << 20;

  std::uint64_t Owed() const { return paid_.Sum() - forgiven_.load(std::memory_order_relaxed); }

  Counter paid_;
  std::atomic<std::uint64_t> forgiven_{0};
  std::atomic<std::uint64_t> before_{0};  // the debt when it was last cleared in full
  std::atomic<std::uint64_t> price_{MergePrices::kNever};
  std::atomic<std::uint64_t> small_price_{MergePrices::kNever};
  std::atomic<std::uint64_t> small_since_{0};       // the debt after runs were last removed
  std::atomic<std::uint64_t> weight_{kFullWeight};  // scales the cost of one run
  std::atomic<std::uint64_t> share_{kFullWeight};
  std::atomic<bool> many_runs_{false};
  std::function<void()> tell_;
};

}  // namespace beachdb
