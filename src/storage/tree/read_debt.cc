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
  // Twice as much as there is: beside readers, who have most of it cached, the merge has to carry
  // that over to the new tables. The small runs count as the one that they can become.
  prices.all = MergePrices::Of(2 * entries, 2 * bytes, compressed);
  prices.runs = runs.size() - (small.empty() ? 0 : small.size() - 1);
  // A large run that a pause has made counts as those that it was made of.
  prices.runs = std::max<std::size_t>(
      prices.runs, above * static_cast<std::uint64_t>(limits.level0_files) / limits.base_size);
  prices.share = static_cast<double>(above) / static_cast<double>(bytes);
  return prices;
}

void ReadDebt::SetPrices(const MergePrices& prices) {
  // The estimates are those of runs that are large beside the level below. Small ones stay in the
  // processor's caches and seldom come next: they cost a quarter, and are not worth a rewrite of
  // that level.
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
  // No less than nothing, while the two change one after the other.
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
