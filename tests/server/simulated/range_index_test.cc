#include "service/write/range_index.h"

#include <gtest/gtest.h>

#include "base/random.h"

namespace beachdb::range_index_test {

TEST(RangeIndexTest, ItAgreesWithAListOfRanges) {
  constexpr std::uint64_t kSeed = 1;
  SCOPED_TRACE(kSeed);
  Random random(kSeed);
  const std::string_view letters = "abcdefghijkl";
  std::vector<std::pair<std::size_t, std::size_t>> ranges;
  service::RangeIndex index;
  for (int step = 0; step < 2000; ++step) {
    if (random.OneIn(6)) {
      ranges.resize(random.Uniform(ranges.size() + 1));
      index.RemoveFrom(ranges.size());
    } else {
      const std::size_t to = 1 + random.Uniform(letters.size() - 1), from = random.Uniform(to);
      index.Add(letters.substr(from, 1), letters.substr(to, 1), ranges.size());
      ranges.emplace_back(from, to);
    }
    for (std::size_t key = 0; key < letters.size(); ++key) {
      std::optional<std::size_t> latest;
      for (std::size_t i = 0; i < ranges.size(); ++i) {
        if (ranges[i].first <= key && key < ranges[i].second) latest = i;
      }
      ASSERT_EQ(index.Find(letters.substr(key, 1)), latest) << "step " << step;
    }
  }
}

}  // namespace beachdb::range_index_test
