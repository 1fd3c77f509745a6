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
  // Double the size, because most of this data is cached while it is being read, and the compaction
  // must also cache the new tables. The small runs count as one run, because they can cheaply be
  // compacted into one.
  prices.all = MergePrices::Of(2 * entries, 2 * bytes, compressed);
  prices.runs = runs.size() - (small.empty() ? 0 : small.size() - 1);
  // A large run from an idle compaction counts as the number of normal runs that its size equals.
  prices.runs = std::max<std::size_t>(
      prices.runs, above * static_cast<std::uint64_t>(limits.level0_files) / limits.base_size);
  prices.share = static_cast<double>(above) / static_cast<double>(bytes);
  return prices;
}

void ReadDebt::SetPrices(const MergePrices& prices) {
  // The cost constants apply to runs that are large relative to the base level. Small runs stay in
  // the CPU caches and rarely hold the next key, so they cost as little as a quarter. They do not
  // justify rewriting the base level as early.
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
  // Avoid an underflow, because the two values are not updated atomically together.
  const std::uint64_t since = std::min(owed, small_since_.load(std::memory_order_relaxed));
  return owed - since >= small_price_.load(std::memory_order_relaxed) ? ReadsAsk::kFewerRuns
                                                                      : ReadsAsk::kNothing;
}

bool ReadDebt::Presses() const {
  constexpr std::uint64_t kNoticeable = 16;  // a sixteenth of the price
  return std::max(Owed(), before_.load(std::memory_order_relaxed)) >=
         price_.load(std::memory_order_relaxed) / kNoticeable;
}

}  // namespace beachdb
