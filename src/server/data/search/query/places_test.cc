// Tests that a radius finds exactly its places, and reads few others.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "search/geo_point.h"
#include "search/query/query_test_util.h"

namespace beachdb::search::places_test {
namespace {

// The places form a grid of 100 columns, half a degree apart, which grows to the north.
void FillGrid(MemoryIndex& index, int count) {
  for (int i = 0; i < count; ++i) {
    const int row = i / 100;
    index.Add(fmt::format("d:{}", i),
              {{"g", fmt::format("{},{}", i % 100 / 2.0 - 25, row / 2.0 - 2)},
               {"t", i == 450 ? "all,rare" : "all"},
               {"n", "1"}});
  }
}

TEST(RadiusCostTest, TheRarestClauseDecidesTheCostAtTenTimesTheSize) {
  MemoryIndex small;
  MemoryIndex large;
  FillGrid(small, 1000);
  FillGrid(large, 10'000);
  // The codes of the squares around (0, 0) are as far apart as codes can be.
  for (const char* text :
       {"@g:[3.5 1 1 km]", "@g:[0 0 60 km]", "@t:{all} @g:[0 0 60 km]", "@n:[0 9] @g:[0 0 60 km]",
        "@t:{rare} @g:[0 0 9000 km]", "@g:[3.5 1 1 km] | @g:[0 0 1 m]"}) {
    const std::uint64_t total = small.Search(text)->total;
    EXPECT_GT(total, 0u) << text;
    EXPECT_EQ(large.Search(text)->total, total) << text;
    EXPECT_LE(large.memory.accesses, small.memory.accesses + 100) << text;
    EXPECT_LT(large.memory.accesses, 1000u) << text;
  }
}

TEST(RadiusTest, ItAgreesWithTheDistancesAtTheEdgesOfTheCircleAndOfTheMap) {
  constexpr std::uint64_t kSeed = 116;
  constexpr double kTop = 85.05112878;
  SCOPED_TRACE(fmt::format("seed {}", kSeed));
  Random random(kSeed);
  const auto draw = [&](double top) {
    const GeoPoint spots[] = {{0, 0}, {180, 10}, {-180, 10}, {180, top}, {-30, -top}, {13, 52}};
    const auto move = [&](double degrees, double max) {
      const double scale = std::pow(10.0, -static_cast<double>(random.Uniform(8)));
      return std::clamp(degrees + (static_cast<double>(random.Uniform(41)) - 20) * scale, -max,
                        max);
    };
    const GeoPoint spot = spots[random.Uniform(std::size(spots))];
    return GeoPoint{move(spot.longitude, 180), move(spot.latitude, top)};
  };
  MemoryIndex index;
  std::vector<GeoPoint> places;
  for (int i = 0; i < 600; ++i) {
    const GeoPoint place = places.emplace_back(draw(kTop));
    index.Add(fmt::format("d:{}", i),
              {{"g", fmt::format("{},{}", place.longitude, place.latitude)}, {"t", "all"}});
  }
  for (int i = 0; i < 1000; ++i) {
    const GeoPoint center = draw(90);
    std::vector<double> distances;
    distances.reserve(places.size());
    for (const GeoPoint& place : places) distances.push_back(center.MetersTo(place));
    std::ranges::sort(distances);
    const double meters = distances[random.Uniform(random.OneIn(4) ? places.size() : 80)];
    const std::string text =
        fmt::format("{}@g:[{:.30f} {:.30f} {:.30f} m]", random.OneIn(2) ? "@t:{all} " : "",
                    center.longitude, center.latitude, meters);
    index.steps_per_slice = random.OneIn(2) ? 3 : UINT64_MAX;
    ASSERT_EQ(
        index.Search(text)->total,
        static_cast<std::uint64_t>(std::ranges::upper_bound(distances, meters) - distances.begin()))
        << text;
  }
}

}  // namespace
}  // namespace beachdb::search::places_test
