// The geo commands that list or store the members of an area.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/try.h"
#include "commands/destination.h"
#include "commands/geo/area.h"
#include "commands/geo/geo_commands.h"
#include "commands/geo/search_options.h"
#include "commands/sorted_sets/sorted_set_commands.h"

namespace beachdb::service::geo {
namespace {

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
  const std::size_t i = FindRadiusDestination(*call.command.spec, call.args);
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
  RETURN_IF_ERROR(ClearDestination(call, key, old, places.size()));
  if (places.empty()) return OkStatus();
  types::Collection collection(call.records(), key, types::Type::kSortedSet);
  types::SortedSet set(collection);
  for (const Place& place : places) RETURN_IF_ERROR(set.Add(place.name, place.score));
  return sorted_sets::SaveAndNotify(call, set,
                                    is_geosearchstore ? "geosearchstore" : "georadiusstore");
}

}  // namespace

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

}  // namespace beachdb::service::geo
