// Implements the geo commands. A geo key is an ordinary sorted set whose scores encode positions
// (see types/geo/geohash.h).
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/compile.h>
#include <fmt/format.h>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/destination.h"
#include "commands/geo/area.h"
#include "commands/geo/search_options.h"
#include "commands/option_parser.h"
#include "commands/sorted_sets/sorted_set_commands.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/request_keys.h"
#include "types/geo/geohash.h"

namespace beachdb::service {
namespace geo {
namespace {

using types::geo::PositionOfScore;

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

void ReplyPosition(Call& call, Position position) {
  call.reply.Array(2);
  ReplyDegrees(call, position.longitude);
  ReplyDegrees(call, position.latitude);
}

// Writes a distance with four decimal places. It is a string in every protocol.
void ReplyDistance(Call& call, double distance) {
  constexpr std::int64_t kScale = 10'000;
  const std::int64_t scaled = std::llrint(distance * kScale);
  std::array<char, 32> buffer = {};
  const char* const end =
      fmt::format_to(buffer.data(), FMT_COMPILE("{}.{:04}"), scaled / kScale, scaled % kScale);
  call.reply.Bytes({buffer.data(), static_cast<std::size_t>(end - buffer.data())});
}

// ---- members by name ----------------------------------------------------------------------------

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
    PrefetchFromArgument(call, collection, i + 2, {options.first_place + 2, 3});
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
  for (const std::size_t i : {2u, 3u}) PrefetchFromArgument(call, collection, i, {.end = 4});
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

// ---- the members of an area ---------------------------------------------------------------------

struct Place {
  double meters = 0;
  std::uint64_t number = 0;  // the position in the order of the search, which decides ties
  double score = 0;
  std::string name = {};
};

// Returns the members of the result in their final order. With COUNT, it never holds more members
// than that: they form a heap whose top is the first to be displaced.
Result<std::vector<Place>> FindPlaces(Call& call, types::SortedSet& set,
                                      const SearchOptions& options) {
  const bool descends = options.order == SearchOptions::Order::kFarthestFirst;
  const auto precedes = [descends](const Place& a, const Place& b) {
    return a.meters == b.meters ? a.number < b.number : (a.meters < b.meters) != descends;
  };
  std::vector<Place> places;
  std::uint64_t found = 0;
  const auto collect = [&](std::string_view member, double score, double meters) -> Result<bool> {
    Place place{meters, found++, score};
    if (places.size() < options.count) {
      RETURN_IF_ERROR(call.Spend(kEntryWork + member.size()));
      // A vector that grows needs additional space for a while.
      RETURN_IF_ERROR(call.records().Hold(3 * sizeof(Place) + member.size()));
      place.name = member;
      places.push_back(std::move(place));
      if (places.size() < options.count) return true;
      if (options.takes_any) return false;
      std::make_heap(places.begin(), places.end(), precedes);
    } else if (precedes(place, places.front())) {
      std::pop_heap(places.begin(), places.end(), precedes);
      place.name = std::move(places.back().name);
      if (member.size() > place.name.capacity())
        RETURN_IF_ERROR(call.records().Hold(2 * member.size()));
      place.name = member;
      places.back() = std::move(place);
      std::push_heap(places.begin(), places.end(), precedes);
    }
    return true;
  };
  if (set.size() > 0) RETURN_IF_ERROR(VisitArea(set, options.area, collect));
  if (options.order != SearchOptions::Order::kAsFound)
    std::sort(places.begin(), places.end(), precedes);
  return places;
}

Status ReplyPlaces(Call& call, const SearchOptions& options, const std::vector<Place>& places) {
  const int details =
      int{options.with_distance} + int{options.with_code} + int{options.with_position};
  call.reply.Array(places.size());
  for (const Place& place : places) {
    if (call.reply.overflowed()) break;
    if (details > 0) call.reply.Array(1 + static_cast<std::size_t>(details));
    call.reply.Bytes(place.name);
    if (options.with_distance) ReplyDistance(call, place.meters / options.area.meters_per_unit);
    if (options.with_code) call.reply.Integer(static_cast<std::int64_t>(CodeInScore(place.score)));
    if (options.with_position) ReplyPosition(call, PositionOfScore(place.score));
  }
  return OkStatus();
}

// Checks the destination of GEORADIUS, which is not among the keys in the command table.
Status CheckRadiusDestination(const Call& call) {
  const std::size_t i = FindStoreKey(*call.command.spec, call.args);
  if (i == 0) return OkStatus();
  RETURN_IF_ERROR(call.AsLimit(CheckKey(call.command.database, call.args[i])));
  return call.user().Check(Right::kWrite, call.args[i]);
}

Status StorePlaces(Call& call, const SearchOptions& options, std::vector<Place> places) {
  const bool is_geosearchstore = options.destination == 1;
  const std::string key = is_geosearchstore
                              ? std::string(call.args[1])
                              : StoredKey(call.command.database, call.args[options.destination]);
  std::uint64_t name_bytes = 0;
  for (const Place& place : places) name_bytes += place.name.size();
  RETURN_IF_ERROR(CheckCostOfStoring(call, types::Type::kSortedSet, places.size(), name_bytes));
  if (options.stores_distances) {
    for (Place& place : places) place.score = place.meters / options.area.meters_per_unit;
  }
  std::sort(places.begin(), places.end(), [](const Place& a, const Place& b) {
    return std::tie(a.score, a.name) < std::tie(b.score, b.name);
  });
  call.reply.Integer(std::ssize(places));
  ASSIGN_OR_RETURN(const Found old, call.InspectKey(key));
  RETURN_IF_ERROR(ClearDestination(call, key, old, types::Type::kSortedSet, places.size()));
  if (places.empty()) return OkStatus();
  types::Collection collection(call.records(), key, types::Type::kSortedSet);
  types::SortedSet set(collection);
  for (const Place& place : places) RETURN_IF_ERROR(set.Add(place.name, place.score));
  return sorted_sets::SaveAndNotify(call, set,
                                    is_geosearchstore ? "geosearchstore" : "georadiusstore");
}

// Runs GEOSEARCH, GEOSEARCHSTORE and all forms of GEORADIUS.
Status GeoSearch(Call& call) {
  RETURN_IF_ERROR(CheckRadiusDestination(call));
  const std::size_t source = call.command.spec->has(kWritesFirstKey) ? 2 : 1;
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(source, types::Type::kSortedSet));
  types::SortedSet set(collection);
  ASSIGN_OR_RETURN(const SearchOptions options, ParseSearchOptions(call, set));
  ASSIGN_OR_RETURN(std::vector<Place> places, FindPlaces(call, set, options));
  return options.destination == 0 ? ReplyPlaces(call, options, places)
                                  : StorePlaces(call, options, std::move(places));
}

}  // namespace
}  // namespace geo

std::span<const CommandRow> GeoCommands() {
  using enum Route;
  constexpr const char* kLookupCost = "O(m) for m given members";
  constexpr const char* kSearchCost =
      "O(log n + m log m) for m members in the rectangle around the area";
  static constexpr CommandRow kCommands[] = {
      {{.name = "geoadd", .arity = -5, .route = kWrite, .keys = kOneKey, .run = geo::GeoAdd},
       {.syntax = "key [NX|XX] [CH] longitude latitude member [longitude latitude member ...]",
        .summary = "Adds members with their positions to a sorted set, or moves them.",
        .cost = "O(m log n) for m given members",
        .flags = kDocWrites,
        .key_flags = kEditsValue}},
      {{.name = "geodist", .arity = -4, .route = kRead, .keys = kOneKey, .run = geo::GeoDist},
       {.syntax = "key member member [M|KM|FT|MI]",
        .summary = "Returns the distance between two members.",
        .cost = "O(1)",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "geohash", .arity = -2, .route = kRead, .keys = kOneKey, .run = geo::GeoHash},
       {.syntax = "key [member ...]",
        .summary = "Returns the positions of members as geohash strings.",
        .cost = kLookupCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "geopos", .arity = -2, .route = kRead, .keys = kOneKey, .run = geo::GeoPos},
       {.syntax = "key [member ...]",
        .summary = "Returns the longitudes and latitudes of members.",
        .cost = kLookupCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "geosearch", .arity = -7, .route = kRead, .keys = kOneKey, .run = geo::GeoSearch},
       {.syntax =
            "key FROMMEMBER member|FROMLONLAT longitude latitude BYRADIUS radius|BYBOX width "
            "height M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]",
        .summary = "Returns the members in a circle or a box.",
        .cost = kSearchCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "geosearchstore",
        .arity = -8,
        .route = kWrite,
        .keys = kTwoKeys,
        .run = geo::GeoSearch,
        .flags = kWritesFirstKey},
       {.syntax = "destination source FROMMEMBER member|FROMLONLAT longitude latitude BYRADIUS "
                  "radius|BYBOX width height M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [STOREDIST]",
        .summary = "Stores the result of GEOSEARCH as a sorted set.",
        .cost = kSearchCost,
        .flags = kDocWrites,
        .key_flags = kReplacesValue,
        .second_key_flags = kReadsValue}},
      {{.name = "georadius",
        .arity = -6,
        .route = kWrite,
        .keys = kOneKey,
        .run = geo::GeoSearch,
        .flags = kKeepsSource},
       {.syntax = "key longitude latitude radius M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] "
                  "[WITHCOORD] [WITHDIST] [WITHHASH] [STORE destination|STOREDIST destination]",
        .summary = "Returns or stores the members in a circle around a position. It always runs as "
                   "a write.",
        .cost = kSearchCost,
        .flags = kDocWrites,
        .key_flags = kReadsValue}},
      {{.name = "georadius_ro",
        .arity = -6,
        .route = kRead,
        .keys = kOneKey,
        .run = geo::GeoSearch},
       {.syntax = "key longitude latitude radius M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] "
                  "[WITHCOORD] [WITHDIST] [WITHHASH]",
        .summary = "Works like GEORADIUS, but cannot store.",
        .cost = kSearchCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "georadiusbymember",
        .arity = -5,
        .route = kWrite,
        .keys = kOneKey,
        .run = geo::GeoSearch,
        .flags = kKeepsSource},
       {.syntax = "key member radius M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] "
                  "[WITHDIST] [WITHHASH] [STORE destination|STOREDIST destination]",
        .summary =
            "Returns or stores the members in a circle around a member. It always runs as a write.",
        .cost = kSearchCost,
        .flags = kDocWrites,
        .key_flags = kReadsValue}},
      {{.name = "georadiusbymember_ro",
        .arity = -5,
        .route = kRead,
        .keys = kOneKey,
        .run = geo::GeoSearch},
       {.syntax = "key member radius M|KM|FT|MI [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] "
                  "[WITHDIST] [WITHHASH]",
        .summary = "Works like GEORADIUSBYMEMBER, but cannot store.",
        .cost = kSearchCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
