// Converts between positions on the earth and the scores of a sorted set, and measures distances.
//
// The map is a grid of 2^26 columns and 2^26 rows. A position's score is the Z-order code of its
// square: the bits of the column and the row alternate, beginning with the column's highest. The
// squares of any aligned block therefore have consecutive scores.
//
// The order of the floating-point operations matters, because scores and distances must equal those
// of Redis to the last bit.
#pragma once

#include <array>
#include <cstdint>
#include <numbers>
#include <optional>

namespace beachdb::types::geo {

inline constexpr int kGridBits = 26;
inline constexpr double kLongitudeMax = 180;
inline constexpr double kLatitudeMax = 85.05112878;  // the edge of the Web Mercator map
inline constexpr double kEarthRadiusMeters = 6372797.560856;
inline constexpr double kRadiansPerDegree = std::numbers::pi / 180;

// A position in degrees.
struct Position {
  double longitude = 0;
  double latitude = 0;
};

// A square of the grid. The eastern and the northern edge of the map have the index 2^26.
struct Square {
  std::uint32_t column = 0;
  std::uint32_t row = 0;
};

bool IsOnMap(Position position);
// REQUIRES: IsOnMap(position).
Square SquareAt(Position position);
// Returns the south-western corner of a square in a grid of 2^bits columns and rows.
Position CornerOf(Square square, int bits);
Position CenterOf(Square square);

std::uint64_t CodeOf(Square square);
Square SquareOfCode(std::uint64_t code);
// Returns the code in a score. ZADD can store any score, so this accepts every number but NaN.
std::uint64_t CodeInScore(double score);
inline Position PositionOfScore(double score) { return CenterOf(SquareOfCode(CodeInScore(score))); }

// Returns the standard geohash of a position, whose last character is always '0'.
std::array<char, 11> GeohashText(Position position);

// Returns the distance along a meridian.
double MetersBetweenLatitudes(double a, double b);
// Returns the distance on a sphere, by the haversine formula.
double MetersBetween(Position a, Position b);

// A rectangle of squares that contains a circle or a box. Both corners are included.
class Window {
 public:
  // The sizes are the distances from the centre to the edges. The centre may be beyond the map's
  // northern or southern edge.
  Window(Position center, double half_width_meters, double half_height_meters);

  bool Contains(Square square) const { return Overlaps(square, square); }
  // Returns the lowest code from `from` on that is in the window and in the block of 4^depth codes
  // that begins at `first`.
  std::optional<std::uint64_t> NextCode(std::uint64_t first, int depth, std::uint64_t from) const;
  // Returns the code after the last one that is in both the window and such a block.
  // REQUIRES: they overlap.
  std::uint64_t EndCode(std::uint64_t first, int depth) const;

 private:
  bool Overlaps(Square low, Square high) const {
    return low.column <= high_.column && high.column >= low_.column && low.row <= high_.row &&
           high.row >= low_.row;
  }

  Square low_;
  Square high_{UINT32_MAX, UINT32_MAX};
};

}  // namespace beachdb::types::geo
