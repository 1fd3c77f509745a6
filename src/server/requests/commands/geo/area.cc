#include "commands/geo/area.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "service/limits/work.h"

namespace beachdb::service::geo {
namespace {

using types::geo::CodeInScore;
using types::geo::CornerOf;
using types::geo::kEarthRadiusMeters;
using types::geo::kGridBits;
using types::geo::kRadiansPerDegree;
using types::geo::MetersBetweenLatitudes;
using types::geo::Square;
using types::geo::SquareOfCode;
using types::geo::Window;

// ---- the blocks that a search reads -------------------------------------------------------------

// A square of the coarser grid that has 2^bits columns and rows.
struct Block {
  static Block Around(Square fine, int bits) {
    return {{fine.column >> (kGridBits - bits), fine.row >> (kGridBits - bits)}, bits};
  }
  // Returns a neighbour. The map wraps around in both directions.
  Block Moved(int east, int north) const {
    const auto move = [this](std::uint32_t index, int by) {
      return by == 0 ? index : (index + static_cast<std::uint32_t>(by)) % (1u << bits);
    };
    return {{move(square.column, east), move(square.row, north)}, bits};
  }
  Position south_west() const { return CornerOf(square, bits); }
  Position north_east() const { return CornerOf({square.column + 1, square.row + 1}, bits); }
  std::uint64_t first_code() const { return CodeOf(square) << 2 * (kGridBits - bits); }

  Square square;
  int bits = 0;
};

// Returns the first guess for the resolution at which nine blocks cover the area.
int EstimateBlockBits(const Area& area) {
  constexpr double kHalfMapMeters = 20037726.37;
  const double units =
      area.is_box
          ? std::sqrt(area.half_width * area.half_width + area.half_height * area.half_height)
          : area.half_width;
  double meters = units * area.meters_per_unit;
  if (meters == 0) return kGridBits;
  int bits = -1;
  for (; meters < kHalfMapMeters; meters *= 2) ++bits;
  // Blocks become narrower towards the poles.
  if (std::abs(area.center.latitude) > 66) --bits;
  if (std::abs(area.center.latitude) > 80) --bits;
  return std::clamp(bits, 1, kGridBits);
}

// Returns the blocks in the order of the search. All have the same size, and none is repeated.
std::vector<Block> BlocksOf(const Area& area) {
  const Position center = area.center;
  const double rise =
      area.meters_per_unit * area.half_height / kEarthRadiusMeters / kRadiansPerDegree;
  const double polar_edge = center.latitude + (center.latitude < 0 ? -rise : rise);
  const double reach = area.meters_per_unit * area.half_width / kEarthRadiusMeters /
                       std::cos(polar_edge * kRadiansPerDegree) / kRadiansPerDegree;
  const Position low{center.longitude - reach, center.latitude - rise};
  const Position high{center.longitude + reach, center.latitude + rise};

  Block middle = Block::Around(SquareAt(center), EstimateBlockBits(area));
  const bool is_too_small = middle.Moved(0, 1).north_east().latitude < high.latitude ||
                            middle.Moved(0, -1).south_west().latitude > low.latitude ||
                            middle.Moved(1, 0).north_east().longitude < high.longitude ||
                            middle.Moved(-1, 0).south_west().longitude > low.longitude;
  if (is_too_small && middle.bits > 1) middle = Block::Around(SquareAt(center), middle.bits - 1);

  const Position from = middle.south_west();
  const Position to = middle.north_east();
  constexpr std::pair<int, int> kDirections[] = {{0, 0}, {0, 1},  {0, -1}, {1, 0},  {-1, 0},
                                                 {1, 1}, {-1, 1}, {1, -1}, {-1, -1}};
  std::vector<Block> blocks;
  blocks.reserve(std::size(kDirections));
  for (const auto& [east, north] : kDirections) {
    const bool is_beyond_area =
        (north > 0 && to.latitude > high.latitude) || (north < 0 && from.latitude < low.latitude) ||
        (east > 0 && to.longitude > high.longitude) || (east < 0 && from.longitude < low.longitude);
    if (is_beyond_area && middle.bits > 1) continue;
    const Block block = middle.Moved(east, north);
    const auto is_same = [&block](const Block& other) {
      return other.square.column == block.square.column && other.square.row == block.square.row;
    };
    if (std::none_of(blocks.begin(), blocks.end(), is_same)) blocks.push_back(block);
  }
  return blocks;
}

// ---- the search ---------------------------------------------------------------------------------

// Returns the distance of a position from the centre, or nullopt if it is outside the area.
std::optional<double> MetersWithin(const Area& area, Position position) {
  const double half_width = area.half_width * area.meters_per_unit;
  if (!area.is_box) {
    const double meters = MetersBetween(area.center, position);
    return meters <= half_width ? std::optional(meters) : std::nullopt;
  }
  // The width of a box is measured at the latitude of the position.
  if (MetersBetweenLatitudes(position.latitude, area.center.latitude) >
          area.half_height * area.meters_per_unit ||
      MetersBetween(position, {area.center.longitude, position.latitude}) > half_width)
    return std::nullopt;
  return MetersBetween(area.center, position);
}

std::string SortKeyOfCode(std::uint64_t code) {
  return types::SortKey(types::CodeOfScore(static_cast<double>(code)));
}

// Visits the matches in one block. Returns whether the visitor wants more.
Result<bool> VisitBlock(types::SortedSet& set, const Area& area, const Window& window,
                        const Block& block, const PlaceVisitor& visit) {
  // A seek costs about as much as reading this many members.
  constexpr std::uint64_t kMissesPerSeek = kSeekWork / kEntryWork;
  const std::uint64_t first = block.first_code();
  const int depth = kGridBits - block.bits;
  std::optional<std::uint64_t> next = window.NextCode(first, depth, first);
  if (!next) return true;
  const std::string end = SortKeyOfCode(window.EndCode(first, depth));
  bool wants_more = true;
  std::uint64_t misses = 0;
  const types::ScoreVisitor examine = [&](std::string_view member, double score) -> Result<bool> {
    const std::uint64_t code = CodeInScore(score);
    const Square square = SquareOfCode(code);
    if (!window.Contains(square)) {
      // Above 2^53, a later code can round to the same score, and the seek would not advance.
      if (++misses < kMissesPerSeek || score >= 0x1p53) return true;
      next = window.NextCode(first, depth, code);
      return false;
    }
    misses = 0;
    RETURN_IF_ERROR(set.collection().records().Spend(kEntryWork));
    if (const std::optional<double> meters = MetersWithin(area, CenterOf(square))) {
      ASSIGN_OR_RETURN(wants_more, visit(member, score, *meters));
    }
    return wants_more;
  };
  while (next) {
    const types::SortKeyRange range{SortKeyOfCode(*next), end};
    next.reset();
    misses = 0;
    RETURN_IF_ERROR(set.VisitRange(range, ScanOrder::kForward, examine));
  }
  return wants_more;
}

}  // namespace

Status VisitArea(types::SortedSet& set, const Area& area, const PlaceVisitor& visit) {
  const Window window(area.center, area.meters_per_unit * area.half_width,
                      area.meters_per_unit * area.half_height);
  for (const Block& block : BlocksOf(area)) {
    ASSIGN_OR_RETURN(const bool wants_more, VisitBlock(set, area, window, block, visit));
    if (!wants_more) break;
  }
  return OkStatus();
}

}  // namespace beachdb::service::geo
