#include "search/vector/sign_codes.h"

#include <cmath>
#include <cstdint>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/support/doc_example.h"
#include "tests/support/test_world.h"

namespace beachdb::search::sign_codes_test {
namespace {

class SignCodesTest : public testing::Test {
 protected:
  // Most elements are 0, so a code is useless unless the rotation spreads the others.
  Vector Draw(std::size_t dimensions) {
    Vector vector(dimensions);
    for (int i = 0; i < 5; ++i)
      vector[random_.Uniform(dimensions)] += static_cast<double>(random_.Uniform(2001)) / 1000 - 1;
    return vector;
  }

  const std::uint64_t seed_ = SeedFromEnvironment(1);
  const testing::ScopedTrace trace_{__FILE__, __LINE__, "BEACHDB_SEED=" + std::to_string(seed_)};
  Random random_{seed_};
};

// The example also pins the rotation, on which all stored cells depend.
TEST_F(SignCodesTest, TheDocumentedExampleMatchesTheCode) {
  Vector point(130);
  point.front() = 3;
  point.back() = -4;
  std::string code;
  AppendSignCode(Metric::kL2, Rotated(point), Rotated(Vector(130, 1)), code);
  EXPECT_EQ(DocPage("docs/internals/formats/vector-cells.md").Example(0), code);
}

TEST_F(SignCodesTest, TheRotationKeepsDistances) {
  for (const std::size_t dimensions : {5, 64, 65, 384, 1000}) {
    const Vector a = Draw(dimensions), b = Draw(dimensions);
    EXPECT_NEAR(Distance(Metric::kL2, Rotated(a), Rotated(b)), Distance(Metric::kL2, a, b), 1e-9);
  }
}

TEST_F(SignCodesTest, TheErrorOfAnEstimateShrinksWithTheDimensions) {
  for (const std::size_t dimensions : {5, 100, 384, 1536}) {
    for (const Metric metric : {Metric::kL2, Metric::kInnerProduct}) {
      double squared_errors = 0;
      for (int round = 0; round < 100; ++round) {
        const Vector point = Draw(dimensions), centroid = Draw(dimensions),
                     query = Draw(dimensions);
        std::string code;
        AppendSignCode(metric, Rotated(point), Rotated(centroid), code);
        const double error = SignProbe(query).ExcessOf(code.data()) -
                             (Distance(metric, query, point) - Distance(metric, query, centroid));
        squared_errors += error * error / Distance(Metric::kL2, point, centroid) /
                          (Distance(Metric::kL2, query, centroid) + 1);
      }
      const auto bits = static_cast<double>(8 * (SignCodeBytes(dimensions) - 16));
      EXPECT_LT(squared_errors / 100, 4 / bits) << dimensions;
    }
  }
}

TEST_F(SignCodesTest, AllInstructionSetsAgree) {
  for (const std::size_t words : {1, 2, 7}) {
    std::string numbers;
    std::string bits(8 * words, 0);
    std::int64_t expected = 0;
    for (std::size_t i = 0; i < 64 * words; ++i) {
      const int number = words == 1 ? 127 : static_cast<int>(random_.Uniform(256)) - 128;
      numbers += static_cast<char>(number);
      if (random_.OneIn(2)) continue;
      bits[i / 8] = static_cast<char>(bits[i / 8] | 1 << i % 8);
      expected += number;
    }
    for (const MaskedSum sum : SupportedMaskedSums())
      EXPECT_EQ(sum(numbers.data(), bits.data(), words), expected);
  }
}

}  // namespace
}  // namespace beachdb::search::sign_codes_test
