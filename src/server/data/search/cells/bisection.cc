#include "search/cells/bisection.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <numeric>
#include <utility>

namespace beachdb::search {
namespace {

double ProductOf(const Vector& a, const Vector& b) {
  return std::transform_reduce(a.begin(), a.end(), b.begin(), 0.0);
}

Vector MeanOf(std::span<const Vector> points, std::span<const std::size_t> chosen) {
  Vector mean(points.front().size());
  for (const std::size_t i : chosen)
    std::ranges::transform(mean, points[i], mean.begin(), std::plus<>());
  for (double& element : mean) element /= static_cast<double>(chosen.size());
  return mean;
}

// Approximates the direction in which the points spread most, by power iteration.
Vector PrincipalDirection(std::span<const Vector> points, const Vector& mean) {
  constexpr int kIterations = 4;
  Vector direction(mean.size());
  std::ranges::transform(points.back(), mean, direction.begin(), std::minus<>());
  for (int iteration = 0; iteration < kIterations; ++iteration) {
    const double factor = std::ldexp(1.0, -ScaleExponent(direction));
    const double center = ProductOf(mean, direction);
    Vector next(mean.size());
    for (const Vector& point : points) {
      const double weight = (ProductOf(point, direction) - center) * factor;
      for (std::size_t i = 0; i < next.size(); ++i) next[i] += weight * (point[i] - mean[i]);
    }
    const double shrink = std::ldexp(1.0, -ScaleExponent(next));
    for (std::size_t i = 0; i < next.size(); ++i) direction[i] = next[i] * shrink;
  }
  return direction;
}

}  // namespace

std::array<Half, 2> Bisect(std::span<const Vector> points) {
  constexpr int kIterations = 3;
  const auto least = static_cast<std::ptrdiff_t>((points.size() + 3) / 4);
  std::vector<std::size_t> order(points.size());
  std::iota(order.begin(), order.end(), 0);
  Vector boundary = MeanOf(points, order);
  Vector direction = PrincipalDirection(points, boundary);
  std::vector<double> heights(points.size());
  std::array<Half, 2> halves;
  for (int iteration = 0; iteration < kIterations; ++iteration) {
    const double level = ProductOf(boundary, direction);
    for (std::size_t i = 0; i < points.size(); ++i)
      heights[i] = ProductOf(points[i], direction) - level;
    std::ranges::sort(order, {}, [&heights](std::size_t i) { return std::pair(heights[i], i); });
    const auto middle = std::partition_point(order.begin() + least, order.end() - least,
                                             [&heights](std::size_t i) { return heights[i] < 0; });
    halves[0].points.assign(order.begin(), middle);
    halves[1].points.assign(middle, order.end());
    for (Half& half : halves) half.mean = MeanOf(points, half.points);
    for (std::size_t i = 0; i < direction.size(); ++i) {
      direction[i] = halves[1].mean[i] - halves[0].mean[i];
      boundary[i] = (halves[1].mean[i] + halves[0].mean[i]) / 2;
    }
  }
  return halves;
}

}  // namespace beachdb::search
