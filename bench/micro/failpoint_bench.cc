// Measures the overhead of failpoints when none is armed. It times a trivial function alone, inside
// a Step, and with three failpoints, which is the number that a synced commit passes. Compare
// results only within one run. For scale, a commit takes at least a microsecond.
#include <cstdint>

#include <benchmark/benchmark.h>

#include "base/check.h"
#include "base/failpoint.h"

namespace beachdb {
namespace {

Status Tick(std::uint64_t& ticks) {
  benchmark::DoNotOptimize(++ticks);
  return OkStatus();
}

// Checks that no failpoint is armed and that every call was executed.
void CheckAnswers(const benchmark::State& state, std::uint64_t ticks) {
  CHECK(!FailpointsLive() && ticks == static_cast<std::uint64_t>(state.iterations()));
}

void BM_Bare(benchmark::State& state) {
  std::uint64_t ticks = 0;
  for (auto _ : state) benchmark::DoNotOptimize(Tick(ticks).ok());
  CheckAnswers(state, ticks);
}
BENCHMARK(BM_Bare);

void BM_InAStep(benchmark::State& state) {
  std::uint64_t ticks = 0;
  for (auto _ : state) {
    benchmark::DoNotOptimize(Step("wal_append", [&] { return Tick(ticks); }).ok());
  }
  CheckAnswers(state, ticks);
}
BENCHMARK(BM_InAStep);

void BM_AsACommitPassesThem(benchmark::State& state) {
  std::uint64_t ticks = 0;
  for (auto _ : state) {
    benchmark::DoNotOptimize(Step("wal_append", [&] { return Tick(ticks); }).ok());
    CrashPoint("wal_after_append");
    benchmark::DoNotOptimize(ErrorPoint("wal_sync_error").ok());
  }
  CheckAnswers(state, ticks);
}
BENCHMARK(BM_AsACommitPassesThem);

}  // namespace
}  // namespace beachdb
