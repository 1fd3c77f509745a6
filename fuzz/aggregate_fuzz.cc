// Fuzzes the steps and expressions of FT.AGGREGATE. Each line of the input is one argument. The
// result must not depend on pauses, and all memory must be given back.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.h"
#include "search/aggregate/aggregate_test_util.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace aggregate = beachdb::search::aggregate;
  std::vector<std::string> arguments(1);
  for (std::size_t i = 0; i < size; ++i) {
    if (data[i] != '\n') {
      arguments.back() += static_cast<char>(data[i]);
    } else if (i + 1 < size) {
      arguments.emplace_back();
    }
  }
  const std::vector<aggregate::TestDocument> documents = {
      {{"a", "1700000000"}, {"b", "-0.5"}, {"s", "x, y,z"}, {"t", "12"}},
      {{"a", "0"}, {"b", "inf"}, {"s", ""}, {"t", "%s%%"}},
      {{"a", "0"}, {"s", "x"}}};
  const auto run = [&](std::uint64_t slice_work) {
    aggregate::TestMeter meter;
    meter.slice_work = slice_work;
    meter.work_max = 1u << 20;
    const auto result = aggregate::Aggregate(arguments, documents, meter);
    CHECK(meter.used_bytes() == 0);
    return result.ok() ? result->rows : std::vector{result.error().message()};
  };
  CHECK(run(0) == run(1u << 20));
  return 0;
}
