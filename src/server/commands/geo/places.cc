// The geo commands that address members by name, and the text forms of positions and distances.
#include <array>
#include <charconv>
#include <cmath>
#include <optional>
#include <string_view>

#include <fmt/compile.h>
#include <fmt/format.h>

#include "base/try.h"
#include "commands/geo/geo_commands.h"
#include "commands/option_parser.h"
#include "commands/sorted_sets/scores.h"
#include "commands/sorted_sets/sorted_set_commands.h"
#include "service/errors.h"

namespace beachdb::service::geo {
namespace {

// Writes 17 decimal places without the trailing zeros.
void ReplyDegrees(Call& call, double degrees) {
  std::array<char, 32> buffer = {};
  const char* const end = std::to_chars(buffer.data(), buffer.data() + buffer.size(), degrees,
                                        std::chars_format::fixed, 17)
                              .ptr;
  std::string_view text(buffer.data(), static_cast<std::size_t>(end - buffer.data()));
  text = text.substr(0, text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.remove_suffix(1);
  call.reply.Double(text);
}

// Replies with an array, for which `write` adds the element of each member in the arguments.
Status ReplyForEachPlace(Call& call, void (*write)(Call&, std::optional<Position>)) {
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kSortedSet));
  const types::SortedSet set(collection);
  call.reply.Array(call.args.size() - 2);
  for (const std::string_view member : call.args.subspan(2)) {
    ASSIGN_OR_RETURN(const std::optional<double> score, set.Score(member));
    write(call, score ? std::optional(PositionOfScore(*score)) : std::nullopt);
  }
  return OkStatus();
}

struct GeoAddOptions {
  bool only_new = false;
  bool only_existing = false;
  bool counts_changes = false;
  std::size_t first_place = 2;  // the index of the first longitude
};

// Checks all arguments of GEOADD, because their errors are reported before a wrong type.
Result<GeoAddOptions> ParseGeoAdd(const Call& call) {
  GeoAddOptions parsed;
  for (OptionParser options(call.args, 2); !options.done(); ++parsed.first_place) {
    bool* const flag = options.TakeFlag("nx")   ? &parsed.only_new
                       : options.TakeFlag("xx") ? &parsed.only_existing
                       : options.TakeFlag("ch") ? &parsed.counts_changes
                                                : nullptr;
    if (flag == nullptr) break;
    *flag = true;
  }
  const std::size_t rest = call.args.size() - parsed.first_place;
  if (rest == 0 || rest % 3 != 0 || (parsed.only_new && parsed.only_existing)) return SyntaxError();
  for (std::size_t i = parsed.first_place; i < call.args.size(); i += 3)
    RETURN_IF_ERROR(ParsePosition(call, i));
  return parsed;
}

}  // namespace

Result<Position> ParsePosition(const Call& call, std::size_t i) {
  const std::optional<double> longitude = sorted_sets::ParseScore(call.args[i]);
  const std::optional<double> latitude = sorted_sets::ParseScore(call.args[i + 1]);
  if (!longitude || !latitude) return InvalidArgument("value is not a valid float");
  const Position position{*longitude, *latitude};
  if (IsOnMap(position)) return position;
  return InvalidArgument(
      fmt::format("invalid longitude,latitude pair {:f},{:f}", *longitude, *latitude));
}

Result<double> ParseUnit(const Call& call, std::size_t i) {
  if (call.Is(i, "m")) return 1.0;
  if (call.Is(i, "km")) return 1000.0;
  if (call.Is(i, "ft")) return 0.3048;
  if (call.Is(i, "mi")) return 1609.34;
  return InvalidArgument("unsupported unit provided. please use M, KM, FT, MI");
}

void ReplyPosition(Call& call, Position position) {
  call.reply.Array(2);
  ReplyDegrees(call, position.longitude);
  ReplyDegrees(call, position.latitude);
}

void ReplyDistance(Call& call, double distance) {
  constexpr std::int64_t kScale = 10'000;
  const std::int64_t scaled = std::llrint(distance * kScale);
  std::array<char, 32> buffer = {};
  const char* const end =
      fmt::format_to(buffer.data(), FMT_COMPILE("{}.{:04}"), scaled / kScale, scaled % kScale);
  call.reply.Bytes({buffer.data(), static_cast<std::size_t>(end - buffer.data())});
}

Status GeoAdd(Call& call) {
  ASSIGN_OR_RETURN(const GeoAddOptions options, ParseGeoAdd(call));
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kSortedSet));
  types::SortedSet set(collection);
  std::int64_t added = 0;
  std::int64_t moved = 0;
  for (std::size_t i = options.first_place; i < call.args.size(); i += 3) {
    ASSIGN_OR_RETURN(const Position position, ParsePosition(call, i));
    const auto score = static_cast<double>(CodeOf(SquareAt(position)));
    const std::string_view member = call.args[i + 2];
    ASSIGN_OR_RETURN(const std::optional<double> old, set.Score(member));
    if (old ? options.only_new || *old == score : options.only_existing) continue;
    RETURN_IF_ERROR(old ? set.Rescore(member, *old, score) : set.Add(member, score));
    ++(old ? moved : added);
  }
  if (added + moved > 0) RETURN_IF_ERROR(sorted_sets::SaveAndNotify(call, set, "zadd"));
  return call.ReplyInteger(added + (options.counts_changes ? moved : 0));
}

Status GeoDist(Call& call) {
  if (call.args.size() > 5) return SyntaxError();
  double meters_per_unit = 1;
  if (call.args.size() == 5) {
    ASSIGN_OR_RETURN(meters_per_unit, ParseUnit(call, 4));
  }
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kSortedSet));
  const types::SortedSet set(collection);
  ASSIGN_OR_RETURN(const std::optional<double> from, set.Score(call.args[2]));
  ASSIGN_OR_RETURN(const std::optional<double> to, set.Score(call.args[3]));
  if (!from || !to) return Call::Replied(call.reply.Null());
  ReplyDistance(call,
                MetersBetween(PositionOfScore(*from), PositionOfScore(*to)) / meters_per_unit);
  return OkStatus();
}

Status GeoHash(Call& call) {
  return ReplyForEachPlace(call, [](Call& to, std::optional<Position> position) {
    if (position) {
      const auto text = GeohashText(*position);
      to.reply.Bytes({text.data(), text.size()});
    } else {
      to.reply.Null();
    }
  });
}

Status GeoPos(Call& call) {
  return ReplyForEachPlace(call, [](Call& to, std::optional<Position> position) {
    position ? ReplyPosition(to, *position) : static_cast<void>(to.reply.NullArray());
  });
}

}  // namespace beachdb::service::geo
