#include "base/hash.h"

#include <gtest/gtest.h>

namespace beachdb::hash_test {
namespace {

// Bloom filters on disk depend on these hashes, so changing them would change the file format. The
// first value is XXH3's published hash of the empty input. The second comes from a released build.
TEST(HashTest, TheHashThatFiltersAreMadeOfNeverChanges) {
  EXPECT_EQ(Hash64(""), 0x2d06800538d394c2u);
  EXPECT_EQ(Hash64("conch"), 0xfd795a9f3b413c87u);
}

}  // namespace
}  // namespace beachdb::hash_test
