// Measures CRC-32C for the sizes of a WAL record, a data block and a compaction read.
// docs/internals/decisions/0002-isa-l-for-crc32c.md explains why BeachDB uses ISA-L for it.
#include <cstdint>
#include <string>

#include <benchmark/benchmark.h>

#include "base/check.h"
#include "base/crc32c.h"

namespace beachdb {
namespace {

void BM_Crc32c(benchmark::State& state) {
  CHECK(crc32c::Value("123456789") == 0xe3069283);  // the standard check value of CRC-32C
  const std::string data(static_cast<std::size_t>(state.range(0)), 'x');
  for (auto _ : state) benchmark::DoNotOptimize(crc32c::Value(data));
  state.SetBytesProcessed(state.range(0) * state.iterations());
}
BENCHMARK(BM_Crc32c)->ArgName("bytes")->Arg(24)->Arg(160)->Arg(4096)->Arg(1 << 20);

}  // namespace
}  // namespace beachdb
