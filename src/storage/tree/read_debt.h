// What reads have paid because level 0 was not merged yet, and when that is enough to merge it.
//
// Every run of level 0 makes each seek search one table more, each step a merge, and each get ask a
// filter more; and what the deletions in it hide must be stepped over by every scan. Writes alone
// ask for the merge only once there are many runs; until then a database that is merely read
// would pay for ever. So reads count what the runs cost them, and once that is as much as the merge
// would cost, it is due. Whatever comes then, both together are at most twice the lesser of the two
// (the ski rental of Karlin et al. 1988). From four runs on it is due as soon as reads press for
// it: who writes on would soon have to merge them anyway.
//
//   Charge      reads say what they met
//   SetPrices   the tree has changed: what merges cost now
//   Forgive     a merge is done: what was paid for it is forgotten
//
// Small runs can be merged with each other for little, long before the merge with the level below
// has been paid for. That has a price of its own, and forgives what those runs have cost that are
// gone then.
//
// Tombstones in the active memtable cost scans as much, and no merge can drop them there: long rows
// of them are jumped over (empty_ranges.h), but not short ones, nor any on the way back. They have
// a debt of their own; once it is due, the next write seals the memtable, however little is in it
// (write_path_room.cc).
//
// All is in nanoseconds of processor time, by estimates that were measured once (the figures are in
// docs/internals/decisions/0012): no clock is read.
//
// Thread safety: all of it; Charge writes to memory of its own thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/counter.h"
#include "compaction/compaction_picker.h"

namespace beachdb {

// What reads have met since they last said.
struct ReadWork {
  std::uint64_t runs = 0;  // of level 0, that each of these gets and seeks asked
  std::uint64_t gets = 0;
  std::uint64_t seeks = 0;  // with the steps right after them
  std::uint64_t steps = 0;  // of scans; some lead to an entry of level 0, and back
  std::uint64_t dead = 0;   // entries that the merge would drop
};

struct MergePrices {
  static constexpr std::uint64_t kNever = ~std::uint64_t{0};
  // A merge of tables with so many entries and bytes, into tables that are compressed or not.
  static constexpr std::uint64_t Of(std::uint64_t entries, std::uint64_t bytes, bool compressed) {
    constexpr std::uint64_t kJob = 10'000'000;  // of next to nothing
    return kJob + entries * 70 + (compressed ? bytes * 2 : bytes / 2);
  }

  std::uint64_t all = kNever;    // of merging level 0 with the level below it; kNever: it is empty
  std::uint64_t small = kNever;  // its small runs with each other; kNever: there are none
  std::size_t runs = 1;
  double share = 1;  // of level 0, of the bytes to be merged
};
// `compressed`: the level below it.
MergePrices PricesOfMerges(const Version& version, int base_level, const CompactionLimits& limits,
                           bool compressed);

class ReadDebt {
 public:
  // Who is told that a merge is due, by the thread that charges. REQUIRES: before the first Charge.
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
  // Nothing is left to pay for: level 0 was merged with the level below it, or the memtable sealed.
  void Forgive();
  // So many of its runs are gone, so many left. What the former have cost is forgotten: a merge of
  // the others could not spare anybody that again. REQUIRES: gone > 0.
  void Forgive(std::size_t gone, std::size_t left);

  // What has been paid for.
  ReadsAsk Asks() const;
  // Whether reads pay, or did up to the last merge, enough to want the next one done soon.
  bool Presses() const;

 private:
  static constexpr std::uint64_t kFullWeight = 1024;
  static constexpr std::uint64_t kLookEvery = 1u << 20;  // of what one thread has paid

  std::uint64_t Owed() const { return paid_.Sum() - forgiven_.load(std::memory_order_relaxed); }

  Counter paid_;
  std::atomic<std::uint64_t> forgiven_{0};
  std::atomic<std::uint64_t> before_{0};  // what the last merge of all had been paid
  std::atomic<std::uint64_t> price_{MergePrices::kNever};
  std::atomic<std::uint64_t> small_price_{MergePrices::kNever};
  std::atomic<std::uint64_t> small_since_{0};       // of what is owed: paid before small runs went
  std::atomic<std::uint64_t> weight_{kFullWeight};  // of one run
  std::atomic<std::uint64_t> share_{kFullWeight};
  std::atomic<bool> many_runs_{false};
  std::function<void()> tell_;
};

}  // namespace beachdb
