#include "types/geo/geohash.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <string_view>

namespace beachdb::types::geo {
namespace {

constexpr double kGridSize = 1u << kGridBits;

// Returns the index of the column or row of `degrees`, on an axis from -max to max.
std::uint32_t GridIndexOf(double degrees, double max) {
  return static_cast<std::uint32_t>((degrees + max) / (2 * max) * kGridSize);
}

double DegreesAtIndex(double index, double grid_size, double max) {
  return -max + index / grid_size * (2 * max);
}

double MiddleOfIndex(std::uint32_t index, double max) {
  const double low = DegreesAtIndex(index, kGridSize, max);
  const double high = DegreesAtIndex(index + 1, kGridSize, max);
  return std::clamp((low + high) / 2, -max, max);
}

// Moves bit i to position 2i.
std::uint64_t SpreadBits(std::uint64_t bits) {
  bits = (bits | bits << 16) & 0x0000ffff0000ffff;
  bits = (bits | bits << 8) & 0x00ff00ff00ff00ff;
  bits = (bits | bits << 4) & 0x0f0f0f0f0f0f0f0f;
  bits = (bits | bits << 2) & 0x3333333333333333;
  return (bits | bits << 1) & 0x5555555555555555;
}

// Moves bit 2i to position i, and drops the odd bits.
std::uint32_t GatherBits(std::uint64_t bits) {
  bits &= 0x5555555555555555;
  bits = (bits | bits >> 1) & 0x3333333333333333;
  bits = (bits | bits >> 2) & 0x0f0f0f0f0f0f0f0f;
  bits = (bits | bits >> 4) & 0x00ff00ff00ff00ff;
  bits = (bits | bits >> 8) & 0x0000ffff0000ffff;
  return static_cast<std::uint32_t>(bits | bits >> 16);
}

}  // namespace

bool IsOnMap(Position position) {
  return std::abs(position.longitude) <= kLongitudeMax &&
         std::abs(position.latitude) <= kLatitudeMax;
}

Square SquareAt(Position position) {
  return {GridIndexOf(position.longitude, kLongitudeMax),
          GridIndexOf(position.latitude, kLatitudeMax)};
}

Position CornerOf(Square square, int bits) {
  const double grid_size = 1u << bits;
  return {DegreesAtIndex(square.column, grid_size, kLongitudeMax),
          DegreesAtIndex(square.row, grid_size, kLatitudeMax)};
}

Position CenterOf(Square square) {
  return {MiddleOfIndex(square.column, kLongitudeMax), MiddleOfIndex(square.row, kLatitudeMax)};
}

std::uint64_t CodeOf(Square square) {
  return SpreadBits(square.column) << 1 | SpreadBits(square.row);
}

Square SquareOfCode(std::uint64_t code) { return {GatherBits(code >> 1), GatherBits(code)}; }

// A score outside the range of a code gives the result that Redis has on x86-64.
std::uint64_t CodeInScore(double score) {
  if (score < 0)
    return static_cast<std::uint64_t>(static_cast<std::int64_t>(std::max(score, -0x1p63)));
  return score < 0x1p64 ? static_cast<std::uint64_t>(score) : 0;
}

std::array<char, 11> GeohashText(Position position) {
  constexpr std::string_view kAlphabet = "0123456789bcdefghjkmnpqrstuvwxyz";
  constexpr double kPole = 90;  // The standard grid reaches the poles.
  const std::uint64_t code = CodeOf(
      {GridIndexOf(position.longitude, kLongitudeMax), GridIndexOf(position.latitude, kPole)});
  std::array<char, 11> text = {};
  for (std::size_t i = 0; i + 1 < text.size(); ++i)
    text[i] = kAlphabet[(code >> (2 * std::size_t{kGridBits} - 5 * (i + 1))) % kAlphabet.size()];
  text.back() = '0';
  return text;
}

double MetersBetweenLatitudes(double a, double b) {
  return kEarthRadiusMeters * std::abs(b * kRadiansPerDegree - a * kRadiansPerDegree);
}

double MetersBetween(Position a, Position b) {
  const double across =
      std::sin((b.longitude * kRadiansPerDegree - a.longitude * kRadiansPerDegree) / 2);
  if (across == 0) return MetersBetweenLatitudes(a.latitude, b.latitude);
  const double from = a.latitude * kRadiansPerDegree;
  const double to = b.latitude * kRadiansPerDegree;
  const double along = std::sin((to - from) / 2);
  const double haversine = along * along + std::cos(from) * std::cos(to) * across * across;
  return 2 * kEarthRadiusMeters * std::asin(std::min(std::sqrt(haversine), 1.0));
}

Window::Window(Position center, double half_width_meters, double half_height_meters) {
  constexpr double kMargin = 1e-5;  // degrees; far more than any rounding error
  const double rise = half_height_meters / kEarthRadiusMeters / kRadiansPerDegree + kMargin;
  const auto row_at = [](double latitude) {
    return SquareAt({0, std::clamp(latitude, -kLatitudeMax, kLatitudeMax)}).row;
  };
  low_.row = row_at(center.latitude - rise);
  if (center.latitude + rise < kLatitudeMax) high_.row = row_at(center.latitude + rise);

  // By the haversine formula, sin(longitudes / 2) <= sin(angle / 2) / cos(highest latitude).
  const double angle = half_width_meters / kEarthRadiusMeters;
  const double latitude = std::abs(center.latitude);
  const double highest = std::max(latitude, std::min(latitude + rise, kLatitudeMax));
  const double sine = angle / 2 / std::cos(highest * kRadiansPerDegree);
  if (sine > 0.9) return;
  const double reach = 2 * std::asin(sine) / kRadiansPerDegree + kMargin;
  if (std::abs(center.longitude) + reach >= kLongitudeMax) return;
  low_.column = SquareAt({center.longitude - reach, 0}).column;
  high_.column = SquareAt({center.longitude + reach, 0}).column;
}

std::optional<std::uint64_t> Window::NextCode(std::uint64_t first, int depth,
                                              std::uint64_t from) const {
  const std::uint64_t size = std::uint64_t{1} << 2 * depth;
  if (first + size <= from) return std::nullopt;
  const Square low = SquareOfCode(first);
  if (!Overlaps(low, SquareOfCode(first + size - 1))) return std::nullopt;
  if (first >= from)
    return CodeOf({std::max(low.column, low_.column), std::max(low.row, low_.row)});
  for (std::uint64_t quarter = first; quarter < first + size; quarter += size / 4) {
    if (const auto code = NextCode(quarter, depth - 1, from)) return code;
  }
  return std::nullopt;
}

std::uint64_t Window::EndCode(std::uint64_t first, int depth) const {
  const Square high = SquareOfCode(first + (std::uint64_t{1} << 2 * depth) - 1);
  return CodeOf({std::min(high.column, high_.column), std::min(high.row, high_.row)}) + 1;
}

}  // namespace beachdb::types::geo
