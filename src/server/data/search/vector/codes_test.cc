#include "search/vector/codes.h"

#include <cmath>
#include <limits>

#include <gtest/gtest.h>

#include "base/random.h"
#include "search/vector/dot_product.h"
#include "tests/support/doc_example.h"
#include "tests/support/test_world.h"

namespace beachdb::search::codes_test {
namespace {

class VectorCodesTest : public testing::Test {
 protected:
  // Returns elements below 2^exponent, which are uniform, sparse, all equal, or all zero.
  Vector Draw(std::size_t dimensions, int exponent, std::uint64_t shape) {
    Vector vector(dimensions);
    for (double& element : vector) {
      const double uniform = static_cast<double>(random_.Next() >> 11) * 0x1p-52 - 1;
      const double shapes[] = {uniform, random_.OneIn(20) ? uniform : 0, 0.99, 0};
      element = uniform == -1 ? 0 : std::ldexp(shapes[shape], exponent);
    }
    return vector;
  }

  static std::string CodeOf(const Vector& vector) {
    std::string code;
    AppendCode(vector, code);
    return code;
  }

  const std::uint64_t seed_ = SeedFromEnvironment(1);
  const testing::ScopedTrace trace_{__FILE__, __LINE__, "BEACHDB_SEED=" + std::to_string(seed_)};
  Random random_{seed_};
};

TEST_F(VectorCodesTest, TheDocumentedExampleMatchesTheCode) {
  EXPECT_EQ(DocPage("docs/internals/formats/vector-codes.md").Example(0), CodeOf({3, -4}));
}

TEST_F(VectorCodesTest, BoundsContainTheDistanceAtEveryMagnitude) {
  constexpr int kExponents[] = {0, 0, 0, 7, 127, -149, 495, 512, 1024, -530, -1022, -1070};
  const auto draw = [&](std::size_t dimensions) {
    return Draw(dimensions, kExponents[random_.Uniform(std::size(kExponents))], random_.Uniform(4));
  };
  for (int round = 0; round < 3000; ++round) {
    const std::size_t dimensions =
        round < 4 ? VectorFormat::kDimensionsMax : 1 + random_.Uniform(random_.OneIn(2) ? 3 : 100);
    const Vector stored = draw(dimensions);
    const Vector query = random_.OneIn(5) ? stored : draw(dimensions);
    for (const Metric metric : {Metric::kL2, Metric::kInnerProduct, Metric::kCosine}) {
      const auto bounds = Probe(metric, query).BoundsOf(CodeOf(stored));
      ASSERT_TRUE(bounds.has_value());
      const double distance = Distance(metric, query, stored);
      ASSERT_LE(bounds->lower, distance) << "round " << round;
      ASSERT_GE(bounds->upper, distance) << "round " << round;
    }
  }
}

TEST_F(VectorCodesTest, BoundsOfTheCosineAreWithinHalfAPercent) {
  for (const std::size_t dimensions : {100, 384, 1536}) {
    const Probe probe(Metric::kCosine, Draw(dimensions, 0, 0));
    const DistanceBounds bounds = probe.BoundsOf(CodeOf(Draw(dimensions, 0, 0))).value();
    EXPECT_LT(bounds.upper - bounds.lower, 0.01);
  }
}

TEST_F(VectorCodesTest, SeveralCodesBoundTheNearestAndPartialCodesAreMalformed) {
  const Probe probe(Metric::kL2, {1, 0});
  const std::string codes = CodeOf({5, 0}) + CodeOf({2, 0}) + CodeOf({0, 9});
  EXPECT_NEAR(probe.BoundsOf(codes).value().lower, 1, 0.01);
  EXPECT_NEAR(probe.BoundsOf(codes).value().upper, 1, 0.01);
  for (std::size_t size = 0; size < codes.size(); ++size) {
    EXPECT_EQ(probe.BoundsOf(codes.substr(0, size)).has_value(), size > 0 && size % 43 == 0);
  }
}

TEST_F(VectorCodesTest, AllInstructionSetsAgreeOnArbitraryBytes) {
  for (std::size_t blocks = 1; blocks < 50; ++blocks) {
    std::vector<std::int16_t> query(blocks * kBlockDimensions);
    std::string code(blocks + query.size(), 0);
    for (std::int16_t& element : query) element = static_cast<std::int16_t>(random_.Next());
    for (char& byte : code) byte = static_cast<char>(random_.Next());
    const std::vector<DotProduct> all = SupportedDotProducts();
    for (const DotProduct dot_product : all) {
      EXPECT_EQ(dot_product(query.data(), code.data(), &code[blocks], blocks),
                all.front()(query.data(), code.data(), &code[blocks], blocks));
    }
  }
}

TEST_F(VectorCodesTest, DistancesAreThoseOfRedis) {
  EXPECT_EQ(Distance(Metric::kL2, {1, 2}, {4, 6}), 25);
  EXPECT_EQ(Distance(Metric::kInnerProduct, {1, 2}, {4, 6}), -15);
  EXPECT_EQ(Distance(Metric::kCosine, {1e300, 0}, {-1e-300, 0}), 2);
  EXPECT_EQ(Distance(Metric::kCosine, {0, 0}, {4, 6}), 1);
}

TEST_F(VectorCodesTest, RoundingKeepsEveryElementThatDecodes) {
  using enum ElementType;
  const std::pair<ElementType, std::size_t> kTypes[] = {
      {kFloat32, 4}, {kFloat64, 8}, {kFloat16, 2}, {kBfloat16, 2}, {kInt8, 1}, {kUint8, 1}};
  for (const auto& [type, bytes] : kTypes) {
    for (int round = 0; round < 2000; ++round) {
      std::string blob(bytes, 0);
      for (char& byte : blob) byte = static_cast<char>(random_.Next());
      const Result<Vector> decoded = DecodeVector({type, 1}, blob);
      if (!decoded.ok()) continue;
      const Result<Vector> rounded = RoundVector({type, 1}, *decoded);
      ASSERT_TRUE(rounded.ok() && *rounded == *decoded) << decoded->front();
    }
    EXPECT_FALSE(DecodeVector({type, 2}, std::string(bytes, 0)).ok());
    EXPECT_FALSE(RoundVector({type, 1}, {std::numeric_limits<double>::infinity()}).ok());
  }
  EXPECT_EQ(*RoundVector({kFloat32, 1}, {0.1}), Vector{0.1F});
  EXPECT_EQ(*RoundVector({kFloat16, 2}, {2049, 65519}), (Vector{2048, 65504}));
  EXPECT_EQ(*DecodeVector({kFloat16, 1}, "\x01\xbc"), Vector{-1 - 0x1p-10});
  EXPECT_FALSE(DecodeVector({kFloat16, 1}, "\x01\x7c").ok());
  EXPECT_FALSE(RoundVector({kFloat16, 1}, {65520}).ok());
  EXPECT_FALSE(RoundVector({kInt8, 1}, {1.5}).ok());
  EXPECT_FALSE(RoundVector({kUint8, 1}, {-1}).ok());
}

}  // namespace
}  // namespace beachdb::search::codes_test
