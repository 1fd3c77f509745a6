#include "raft_store/shards_file.h"

#include <string>

#include <gmock/gmock.h>

#include "format/text_line.h"

namespace beachdb::cluster::shards_file_test {
namespace {

using ::testing::ElementsAre;
using enum ShardsFile::State;

ShardsFile Example() {
  return {0xa1, {"hwwwwwwwwwwwwwww"}, {{2, {0, kRetired}}, {3, {7, kDeleted}}, {4, {1, kHeld}}}};
}

std::string FileWith(const std::string& line) {
  return EncodeTextLine("beachdb-shards 1 00000000000000a1 hwwwwwwwwwwwwwww 1") +
         EncodeTextLine(line);
}

TEST(ShardsFileTest, TheFileHasTheDocumentedFormat) {
  const std::string contents = EncodeShardsFile(Example());
  EXPECT_EQ(contents, EncodeTextLine("beachdb-shards 1 00000000000000a1 hwwwwwwwwwwwwwww 3") +
                          EncodeTextLine("2 0 retired") + EncodeTextLine("3 7 deleted") +
                          EncodeTextLine("4 1 held"));
  EXPECT_TRUE(*DecodeShardsFile(contents) == Example());
}

TEST(ShardsFileTest, EveryFlippedBitAndEveryTruncationIsReported) {
  const std::string good = EncodeShardsFile(Example());
  for (std::size_t i = 0; i < good.size(); ++i) {
    EXPECT_EQ(DecodeShardsFile(good.substr(0, i)).error().code(), Code::kCorruption) << i;
    for (int bit = 0; bit < 8; ++bit) {
      std::string damaged = good;
      damaged[i] = static_cast<char>(damaged[i] ^ (1 << bit));
      EXPECT_FALSE(DecodeShardsFile(damaged).ok()) << i;
    }
  }
}

TEST(ShardsFileTest, ImpossibleLinesAndNewerVersionsAreRefused) {
  EXPECT_TRUE(DecodeShardsFile(FileWith("2 1 held")).ok());
  for (const char* line : {"0 1 held", "1 1 held", "32768 1 held", "2 0 held", "2 1 retired",
                           "16384 0 retired", "2 1 lost", "02 1 held", "2 1 held more"})
    EXPECT_FALSE(DecodeShardsFile(FileWith(line)).ok()) << line;
  EXPECT_EQ(DecodeShardsFile(EncodeTextLine("beachdb-shards 2 more")).error().code(),
            Code::kNotSupported);
}

TEST(ShardsFileTest, ARetirementIncludesTheAncestors) {
  ShardsFile file = Example();
  file.Retire(6);
  file.Retire(1);
  EXPECT_THAT(file.LatestRetired(), ElementsAre(2, 6));
  EXPECT_TRUE(file.IsRetired(1) && file.IsRetired(3) && file.IsRetired(6));
  EXPECT_FALSE(file.IsRetired(4) || file.IsRetired(7) || file.IsRetired(12));
  EXPECT_TRUE(file.Holds(4));
  EXPECT_EQ(file.GenerationOf(3), 0u);
}

}  // namespace
}  // namespace beachdb::cluster::shards_file_test
