// Fuzzes the parser of search queries in both dialects. An accepted query runs on a small index,
// and must have the same result if it pauses at every step.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "search/query/query_test_util.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  beachdb::search::MemoryIndex index;
  index.Add("a", {{"f", "sea shells"}, {"t", "x,y"}, {"n", "1"}, {"g", "1,2"}, {"v", "aa"}});
  index.Add("b", {{"f", "a shell by the blue sea"}, {"t", "x"}, {"n", "-2.5"}, {"v", "az"}});
  index.Add("c", {{"n", "inf"}});
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  for (const int dialect : {1, 2}) {
    index.steps_per_slice = UINT64_MAX;
    const auto whole = index.Search(text, {}, dialect);
    if (!whole.ok()) {
      CHECK(whole.error().code() == beachdb::Code::kInvalidArgument);
      continue;
    }
    CHECK(whole->total <= 3 && whole->hits.size() == whole->total);
    index.steps_per_slice = 1;
    CHECK(index.Search(text, {}, dialect).value() == *whole);
  }
  return 0;
}
