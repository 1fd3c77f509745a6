// Measures Bloom filter probes with 10 bits per key. Hashing is excluded, because a lookup hashes
// its key once for all tables. Results are per probe.
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include <benchmark/benchmark.h>

#include "base/check.h"
#include "base/hash.h"
#include "bench/micro/fixed_keys.h"
#include "sstable/filter.h"

namespace beachdb {
namespace {

constexpr std::size_t kHashes = 1u << 16;

// Returns the filter for `keys`, which is built on first use and then cached.
const Filter& FilterOf(const fixed::KeySpace& keys) {
  static std::map<std::uint64_t, Filter> filters;
  const auto known = filters.find(keys.count());
  if (known != filters.end()) return known->second;
  FilterBuilder builder(10);
  for (std::uint64_t i = 0; i < keys.count(); ++i) builder.AddHash(Hash64(keys.At(i).view()));
  auto decoded = Filter::Decode(builder.Finish());
  CHECK(decoded.ok());
  return filters.emplace(keys.count(), *std::move(decoded)).first->second;
}

enum class Asked : std::uint8_t { kPresent, kAbsent };

void BM_FilterProbe(benchmark::State& state, Asked asked) {
  const auto count = static_cast<std::uint64_t>(state.range(0));
  const fixed::KeySpace keys(fixed::KeyShape::kHashed, count);
  const Filter& filter = FilterOf(keys);
  std::vector<std::uint64_t> hashes(kHashes);
  std::size_t passed = 0;
  for (std::size_t i = 0; i < kHashes; ++i) {
    const std::uint64_t index = i * 7919 % count;
    const fixed::Key key = asked == Asked::kPresent ? keys.At(index) : keys.Absent(index);
    hashes[i] = Hash64(key.view());
    passed += filter.MayContain(hashes[i]) ? 1 : 0;
  }
  // There must be no false negatives, and less than 2% false positives.
  CHECK(asked == Asked::kPresent ? passed == kHashes : passed < kHashes / 50);

  std::size_t i = 0;
  for (auto _ : state) benchmark::DoNotOptimize(filter.MayContain(hashes[i++ % kHashes]));
  state.SetItemsProcessed(state.iterations());
}
// The larger filter takes 12 MiB, which equals all filters of a 1 GiB database.
BENCHMARK_CAPTURE(BM_FilterProbe, present, Asked::kPresent)
    ->ArgName("keys")
    ->Arg(10'000)
    ->Arg(10'000'000);
BENCHMARK_CAPTURE(BM_FilterProbe, absent, Asked::kAbsent)
    ->ArgName("keys")
    ->Arg(10'000)
    ->Arg(10'000'000);

void BM_Hash(benchmark::State& state) {
  const fixed::Key key = fixed::KeySpace(fixed::KeyShape::kHashed, 100).At(1);
  CHECK(Hash64("") == 0x2d06800538d394c2);  // stored filters depend on this XXH3 result
  for (auto _ : state) benchmark::DoNotOptimize(Hash64(key.view()));
}
BENCHMARK(BM_Hash);

}  // namespace
}  // namespace beachdb
