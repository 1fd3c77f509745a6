#include "tree/read_debt.h"

#include <algorithm>
#include <vector>

namespace beachdb {
namespace {

std::uint64_t EntriesOf(const std::vector<FileRef>& files) {
  std::uint64_t entries = 0;
  for (const FileRef& file : files) entries += file->entries;
  return entries;
}

}  // namespace

MergePrices PricesOfMerges(const Version& version, int base_level, const CompactionLimits& limits,
                           bool compressed) {
  MergePrices prices;
  const std::vector<FileRef>& runs = version.levels[0];
  if (runs.empty()) return prices;
  const std::vector<FileRef> small = SmallRuns(version, limits);
  if (!small.empty()) prices.small = MergePrices::Of(EntriesOf(small), SizeOf(small), false);
  const std::vector<FileRef>& base = version.levels[base_level];
  const std::uint64_t above = SizeOf(runs);
  const std::uint64_t bytes = above + SizeOf(base);
  const std::uint64_t entries = EntriesOf(runs) + EntriesOf(base);
  // Estimate the cost of compacting all of level 0, with the entry and byte counts doubled. The
  // doubling accounts for the extra work of putting the new tables into the block cache, since data
  // that is being read is mostly cached. Then count the level 0 tables. All small tables together
  // count as one, because they can cheaply be merged.
  prices.all = MergePrices::Of(2 * entries, 2 * bytes, compressed);
  prices.runs = runs.size() - (small.empty() ? 0 : small.size() - 1);
  // A compaction during idle time can merge level 0 into one large table. Count such a table as the
  // number of normal-sized level 0 tables that would hold the same data.
  prices.runs = std::max<std::size_t>(
      prices.runs, above * static_cast<std::uint64_t>(limits.level0_files) / limits.base_size);
  prices.share = static_cast<double>(above) / static_cast<double>(bytes);
  return prices;
}

void ReadDebt::SetPrices(const MergePrices& prices) {
  // Compute a weight for the estimated time that each level 0 table adds to a read. The constants
  // in Charge assume that level 0 is large relative to the level below. A small level 0 stays in
  // the CPU caches and rarely holds the next key, so its real cost can be as low as a quarter of
  // the estimate. With a lower weight, reads take longer to trigger a compaction.
  constexpr double kLarge = 0.125;
  constexpr std::size_t kManyRuns = 4;
  const double weight = std::clamp(prices.share / kLarge, 0.25, 1.0);
  weight_.store(static_cast<std::uint64_t>(weight * kFullWeight), std::memory_order_relaxed);
  share_.store(static_cast<std::uint64_t>(prices.share * kFullWeight), std::memory_order_relaxed);
  price_.store(prices.all, std::memory_order_relaxed);
  small_price_.store(prices.small, std::memory_order_relaxed);
  many_runs_.store(prices.runs >= kManyRuns, std::memory_order_relaxed);
}

void ReadDebt::Forgive() {
  before_.store(Owed(), std::memory_order_relaxed);
  Forgive(1, 0);
}

void ReadDebt::Forgive(std::size_t gone, std::size_t left) {
  forgiven_.fetch_add(Owed() * gone / (gone + left), std::memory_order_relaxed);
  small_since_.store(Owed(), std::memory_order_relaxed);
}

ReadsAsk ReadDebt::Asks() const {
  const std::uint64_t owed = Owed();
  const bool due = many_runs_.load(std::memory_order_relaxed)
                       ? Presses()
                       : owed >= price_.load(std::memory_order_relaxed);
  if (due) return ReadsAsk::kNoRuns;
  // Clamp small_since_ to `owed` so that the subtraction below cannot underflow. Another thread may
  // have changed either value since `owed` was read.
  const std::uint64_t since = std::min(owed, small_since_.load(std::memory_order_relaxed));
  return owed - since >= small_price_.load(std::memory_order_relaxed) ? ReadsAsk::kFewerRuns
                                                                      : ReadsAsk::kNothing;
}

bool ReadDebt::Presses() const {
  // Reads count as slowed once the time that they have lost reaches 1/16 of the compaction's cost.
  constexpr std::uint64_t kNoticeable = 16;
  return std::max(Owed(), before_.load(std::memory_order_relaxed)) >=
         price_.load(std::memory_order_relaxed) / kNoticeable;
}

}  // namespace beachdb
