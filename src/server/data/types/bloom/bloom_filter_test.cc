// The filters hash without a random seed, so all results of these tests are the same in each run.
#include "types/bloom/bloom_filter.h"

#include <cmath>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/crc32c.h"
#include "types/bloom/dump.h"
#include "types/body_size.h"
#include "types/checker.h"
#include "types/memory_records_test_util.h"
#include "types/string/string.h"

namespace beachdb::types::bloom_filter_test {
namespace {

using Added = BloomFilter::Added;
using testing::HasSubstr;

class BloomFilterTest : public testing::Test {
 protected:
  Collection Key(std::string_view name) { return *records.Open(name, Type::kBloom); }
  BloomFilter Open(std::string_view name) { return *BloomFilter::Open(Key(name)); }

  // Adds the items "0", "1" and so on until the filter has counted `items`, and saves it. Returns
  // how many it has added, including false positives.
  std::uint64_t Fill(std::string_view name, const BloomOptions& options, std::uint64_t items) {
    BloomFilter filter = *BloomFilter::Reserve(Key(name), options);
    std::uint64_t added = 0;
    while (filter.layout().items() < items && *filter.Add(std::to_string(added)) != Added::kFull)
      ++added;
    EXPECT_EQ(filter.layout().items(), items);
    EXPECT_TRUE(filter.Save().ok());
    return added;
  }

  std::uint64_t CountContained(std::string_view name, std::string_view prefix,
                               std::uint64_t items) {
    BloomFilter filter = Open(name);
    std::uint64_t contained = 0;
    for (std::uint64_t i = 0; i < items; ++i)
      contained += *filter.MayContain(std::string(prefix) + std::to_string(i)) ? 1 : 0;
    return contained;
  }

  // Returns the probability that an absent item finds all of its bits set in some sub-filter. This
  // also works for rates that are too low for sampling.
  double ErrorRateOfBits(std::string_view name) {
    const BloomFilter filter = Open(name);
    double rate = 0;
    std::string block;
    for (const SubFilter& sub : filter.layout().sub_filters()) {
      for (std::uint64_t i = 0; i < sub.blocks(); ++i) {
        EXPECT_TRUE(ReadStringChunk(filter.collection(), sub.first_chunk + i, block).ok());
        double set = 0;
        for (const char byte : block) set += std::popcount(static_cast<unsigned char>(byte));
        rate += std::pow(set / static_cast<double>(8 * sub.block_bytes()), sub.hashes) /
                static_cast<double>(sub.blocks());
      }
    }
    return rate;
  }

  std::vector<BloomPiece> Dump(std::string_view name) {
    std::vector<BloomPiece> pieces;
    for (BloomPiece piece; (piece = *DumpBloomPiece(Open(name), piece.cursor)).cursor != 0;)
      pieces.push_back(piece);
    return pieces;
  }

  // Returns the error of loading a later piece, or "accepted".
  std::string Refusal(std::string_view name, const BloomPiece& piece) {
    BloomFilter filter = Open(name);
    const Status loaded = LoadBloomChunks(filter, piece.cursor, piece.bytes);
    return loaded.ok() ? "accepted" : loaded.error().message();
  }

  MemoryRecords records{1};
};

TEST_F(BloomFilterTest, AFullFilterHasAllItsItemsAndMeetsItsErrorRate) {
  constexpr std::uint64_t kProbes = 10'000;
  const struct {
    BloomOptions options;
    std::uint64_t items;
  } cases[] = {{{0.25, 1, 0}, 1},       {{0.25, 10'000, 0}, 10'000}, {{0.1, 10, 0}, 10},
               {{0.01, 100, 0}, 100},   {{0.01, 1000, 0}, 1000},     {{0.01, 20'000, 0}, 20'000},
               {{1e-3, 5000, 0}, 5000}, {{1e-6, 10'000, 0}, 10'000}, {{1e-12, 3000, 0}, 3000},
               {{1e-20, 1, 0}, 1},      {{1e-20, 2000, 0}, 2000},    {{0.01, 100, 2}, 12'700},
               {{0.1, 1, 2}, 4095},     {{1e-4, 50, 4}, 4250},       {{0.05, 20, 1}, 600}};
  for (const auto& [options, items] : cases) {
    const std::string name =
        fmt::format("{} {} {}", options.error_rate, options.capacity, options.expansion);
    SCOPED_TRACE(name);
    const std::uint64_t added = Fill(name, options, items);
    EXPECT_TRUE(Open(name).layout().is_full());
    EXPECT_EQ(CountContained(name, "", added), added);
    const double rate = ErrorRateOfBits(name);
    EXPECT_LE(rate, options.error_rate);
    // The sample exceeds the prediction if the bits of an item depend on each other.
    const auto mistakes = static_cast<double>(CountContained(name, "absent", kProbes));
    EXPECT_LE(mistakes, rate * kProbes + 4 * std::sqrt(rate * kProbes));
    EXPECT_LE(mistakes, options.error_rate * kProbes);
    EXPECT_TRUE(CheckCollection(Key(name)).ok());
  }
}

TEST_F(BloomFilterTest, BlocksCostLittleMoreThanAnIdealFilter) {
  for (const auto& [rate, factor] : {std::pair(1e-2, 1.08), {1e-6, 1.1}, {1e-12, 1.2}}) {
    const double ideal = 1e6 * -std::log(rate) / std::pow(std::log(2), 2) / 8;
    EXPECT_LT(static_cast<double>(BloomLayout({rate, 1'000'000, 0}).EndOffset()), factor * ideal)
        << rate;
  }
}

TEST_F(BloomFilterTest, AHugeFilterIsCheapToReserveAndAnAddTouchesOneChunk) {
  Fill("huge", {1e-9, BloomOptions::kCapacityMax, 2}, 0);
  EXPECT_EQ(records.all.size(), 3u);  // the metadata, the owner record and the counter of IDs
  BloomFilter filter = Open("huge");
  EXPECT_GT(filter.layout().EndOffset(), std::uint64_t{5} << 30);
  records.accesses = 0;
  EXPECT_EQ(*filter.Add("item"), Added::kNew);
  ASSERT_TRUE(filter.Save().ok());
  EXPECT_EQ(records.accesses, 3u);
  EXPECT_EQ(Dump("huge").size(), 2u);

  filter = Open("huge");
  records.accesses = 0;
  EXPECT_EQ(*filter.Add("item"), Added::kPresent);
  ASSERT_TRUE(filter.Save().ok());
  EXPECT_EQ(records.accesses, 1u);
}

TEST_F(BloomFilterTest, ACommandSeesItsOwnItemsInMoreChunksThanLookupsKeep) {
  BloomFilter filter = *BloomFilter::Reserve(Key("wide"), {0.01, 10'000'000, 2});
  for (const Added expected : {Added::kNew, Added::kPresent}) {
    for (int i = 0; i < 2000; ++i) ASSERT_EQ(*filter.Add(std::to_string(i)), expected);
  }
  ASSERT_TRUE(filter.Save().ok());
  EXPECT_EQ(CountContained("wide", "", 2000), 2000u);
  EXPECT_EQ(CountContained("wide", "absent", 2000), 0u);
}

TEST_F(BloomFilterTest, GrowthEndsAtTheLimitWithinTheErrorRate) {
  BloomLayout layout({BloomOptions::kErrorRateMin, 1, 1});
  for (layout.CountItem(); layout.can_grow(); layout.CountItem()) layout.Grow();
  EXPECT_EQ(layout.sub_filters().size(), BloomLayout::kSubFiltersMax);
  double rate = 0;
  for (const SubFilter& sub : layout.sub_filters()) rate += sub.error_rate;
  EXPECT_LT(rate, 1.001 * BloomOptions::kErrorRateMin);
  EXPECT_TRUE(BloomLayout::Decode(layout.Encode()).ok());
  EXPECT_EQ(*BloomFilter::Create(Key("full"), layout)->Add("item"), Added::kFull);
}

// Eviction would empty a cache to make room for the reserved size of a large filter.
TEST_F(BloomFilterTest, TheEstimatedSizeIsThatOfTheStoredBlocks) {
  const struct {
    BloomOptions options;
    std::uint64_t items;
  } cases[] = {{{0.01, 1u << 30, 2}, 0},
               {{0.01, 1u << 30, 2}, 100},
               {{0.01, 400'000, 2}, 500},
               {{0.01, 10, 32768}, 20},
               {{}, 1000}};
  for (const auto& [options, items] : cases) {
    records.all.clear();
    Fill("key", options, items);
    const BloomFilter filter = Open("key");
    double stored = 0;
    const auto add = [&](std::uint64_t chunk, std::string_view /*bytes*/) -> Result<bool> {
      stored += static_cast<double>(filter.layout().BlockBytesAt(chunk));
      return true;
    };
    ASSERT_TRUE(filter.VisitChunks(0, add).ok());
    EXPECT_NEAR(static_cast<double>(*EstimateBodySize(Key("key"))), stored, stored / 8) << items;
  }
}

// This is the example in docs/internals/formats/collections-bloom.md.
TEST_F(BloomFilterTest, TheStoredBitsNeverChange) {
  Fill("small", {0.25, 4, 2}, 1);
  std::string block;
  ASSERT_TRUE(ReadStringChunk(Key("small"), 0, block).ok());
  const auto hex = [](std::string_view bytes) {
    std::string text;
    for (const char byte : bytes) text += fmt::format("{:02x}", static_cast<unsigned char>(byte));
    return text;
  };
  EXPECT_EQ(hex(Key("small").metadata.payload), "000000000000d03f04020105");
  EXPECT_EQ(hex(block), "10100040");
  Fill("large", {0.01, 1'000'000, 2}, 1);
  const std::uint64_t blocks = Open("large").layout().sub_filters()[0].blocks();
  EXPECT_EQ(Dump("large").back().cursor, 2 + 0x4d737572e710039au % blocks);
}

TEST_F(BloomFilterTest, ImpossibleLayoutsAreRefusedWithTheirCause) {
  const struct {
    double error_rate;
    std::vector<std::uint64_t> numbers;  // capacity, expansion, items and the sizes
    const char* cause;
  } cases[] = {
      {0.01, {100, 2, 0}, "truncated"},           {NAN, {100, 2, 0, 200}, "error rate"},
      {0.5, {100, 2, 0, 200}, "error rate"},      {0.01, {0, 2, 0, 200}, "capacity is"},
      {0.01, {100, 32769, 0, 200}, "expansion"},  {0.01, {100, 2, 0, 99}, "size"},
      {0.01, {100, 2, 0, 1025}, "size"},          {0.01, {100, 2, 0, 1u << 20}, "size"},
      {0.01, {100, 2, 101, 200}, "items exceed"}, {0.01, {100, 2, 100, 200, 400}, "too many"},
      {0.01, {100, 0, 101, 200, 400}, "too many"}};
  for (const auto& [error_rate, numbers, cause] : cases) {
    std::string bytes;
    PutFixed64(bytes, std::bit_cast<std::uint64_t>(error_rate));
    for (const std::uint64_t number : numbers) PutVarint64(bytes, number);
    const Result<BloomLayout> layout = BloomLayout::Decode(bytes);
    ASSERT_FALSE(layout.ok()) << cause;
    EXPECT_THAT(layout.error().message(), HasSubstr(cause));
  }
}

TEST_F(BloomFilterTest, TheCheckerFindsAWrongSizeAndBitsOutsideABlock) {
  Fill("grown", {0.01, 10, 2}, 20);
  Collection longer = Key("grown");
  ++longer.metadata.count;
  EXPECT_THAT(CheckCollection(longer).error().message(), HasSubstr("does not match"));
  records.all[std::string(StringChunkKey(Key("grown"), 0))].value = std::string(500, 'x');
  EXPECT_THAT(CheckCollection(Key("grown")).error().message(), HasSubstr("longer than its block"));
}

TEST_F(BloomFilterTest, ADumpRestoresTheSameFilterFromItsPiecesInAnyOrder) {
  for (const BloomOptions& options : {BloomOptions{0.01, 1'000'000, 2}, {0.01, 10, 2}}) {
    records.all.clear();
    const std::uint64_t added = Fill("source", options, 1000);
    const std::vector<BloomPiece> pieces = Dump("source");
    ASSERT_TRUE(BloomFilter::Create(Key("copy"), *LoadBloomLayout(pieces[0].bytes))->Save().ok());
    for (std::size_t i = pieces.size() - 1; i > 0; --i) {
      BloomFilter copy = Open("copy");
      ASSERT_TRUE(LoadBloomChunks(copy, pieces[i].cursor, pieces[i].bytes).ok());
      ASSERT_TRUE(copy.Save().ok());
    }
    EXPECT_EQ(CountContained("copy", "", added), added);
    EXPECT_TRUE(
        std::ranges::equal(Dump("copy"), pieces, {}, &BloomPiece::bytes, &BloomPiece::bytes));
    EXPECT_TRUE(CheckAllCollections(records)->problems.empty());
  }
}

TEST_F(BloomFilterTest, DamagedOrForeignPiecesAreRefused) {
  Fill("source", {}, 10);
  Fill("other", {0.01, 101, 2}, 0);
  const BloomPiece piece = Dump("source").at(1);
  EXPECT_EQ(Refusal("source", piece), "accepted");
  EXPECT_THAT(Refusal("other", piece), HasSubstr("another filter"));
  EXPECT_THAT(Refusal("source", {3, piece.bytes}), HasSubstr("belongs to the iterator 2"));
  for (std::size_t i = 0; i < piece.bytes.size(); ++i) {
    BloomPiece flipped = piece;
    flipped.bytes[i] ^= 1;
    const char* const cause = i < 8 ? "not a dump of BeachDB" : "checksum";
    EXPECT_THAT(Refusal("source", flipped), HasSubstr(cause));
    EXPECT_THAT(Refusal("source", {piece.cursor, piece.bytes.substr(0, i)}), HasSubstr(cause));
  }
  const auto with_chunks = [&](std::initializer_list<char> chunks) {
    std::string bytes = "BEACHBF1\2";
    PutLengthPrefixed(bytes, Key("source").metadata.payload);
    bytes += chunks;
    PutFixed32(bytes, crc32c::Value(bytes));
    return Refusal("source", {2, bytes});
  };
  EXPECT_EQ(with_chunks({0, 1, 'x'}), "accepted");
  EXPECT_THAT(with_chunks({1, 1, 'x'}), HasSubstr("outside the sub-filters"));
  EXPECT_THAT(with_chunks({0, 2, 'x'}), HasSubstr("malformed"));
  EXPECT_THAT(with_chunks({0, 1, 'x', 0, 1, 'x'}), HasSubstr("malformed"));
  EXPECT_THAT(with_chunks({}), HasSubstr("missing"));
}

}  // namespace
}  // namespace beachdb::types::bloom_filter_test
