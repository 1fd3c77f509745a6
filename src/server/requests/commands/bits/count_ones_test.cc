#include "commands/bits/count_ones.h"

#include <bit>
#include <string>

#include <gtest/gtest.h>

#include "base/random.h"

namespace beachdb::service::count_ones_test {
namespace {

TEST(CountOnesTest, EveryLengthAndAlignmentCountsEachBitOnce) {
  Random random(1);
  std::string bytes(900, '\xff');
  for (std::size_t i = 300; i < bytes.size(); ++i) bytes[i] = static_cast<char>(random.Next());
  for (std::size_t begin = 0; begin < bytes.size(); ++begin) {
    std::uint64_t expected = 0;
    for (std::size_t end = begin; end < bytes.size(); ++end) {
      ASSERT_EQ(CountOnes(std::string_view(bytes).substr(begin, end - begin)), expected);
      expected += std::popcount(static_cast<unsigned char>(bytes[end]));
    }
  }
}

}  // namespace
}  // namespace beachdb::service::count_ones_test
