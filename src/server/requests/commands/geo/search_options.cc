#include "commands/geo/search_options.h"

#include <optional>
#include <string_view>

#include <fmt/format.h>

#include "base/try.h"
#include "commands/option_parser.h"
#include "commands/sorted_sets/scores.h"
#include "service/errors.h"
#include "service/request_keys.h"

namespace beachdb::service::geo {
namespace {

// The indexes at which the options of GEORADIUS and GEORADIUSBYMEMBER begin.
constexpr std::size_t kAfterPositionAndRadius = 6, kAfterMemberAndRadius = 5;

// Checks the arguments in the same order as Redis, so that a request gets the same error.
class SearchParser {
 public:
  SearchParser(const Call& call, const types::SortedSet& set)
      : call_(call), set_(set), name_(call.command.spec->name) {}

  Result<SearchOptions> Parse() {
    ASSIGN_OR_RETURN(const std::size_t first_option, ParseFixedArguments());
    for (OptionParser options(call_.args, first_option); !options.done();)
      RETURN_IF_ERROR(TakeOption(options));
    RETURN_IF_ERROR(CheckCombination());
    if (has_count_ && !parsed_.takes_any && parsed_.order == SearchOptions::Order::kAsFound)
      parsed_.order = SearchOptions::Order::kNearestFirst;
    return parsed_;
  }

 private:
  bool is_geosearch() const { return name_.starts_with("geosearch"); }

  // Returns the index of the first option.
  Result<std::size_t> ParseFixedArguments() {
    if (name_ == "geosearch") return std::size_t{2};
    if (name_ == "geosearchstore") {
      parsed_.destination = 1;
      return std::size_t{3};
    }
    // The key that is written must be the one whose rights were checked.
    parsed_.destination = FindStoreKey(*call_.command.spec, call_.args);
    if (name_.starts_with("georadiusbymember")) {
      RETURN_IF_ERROR(CenterOnMember(2));
      if (set_.size() > 0) RETURN_IF_ERROR(ParseCircle(3));
      return kAfterMemberAndRadius;
    }
    ASSIGN_OR_RETURN(parsed_.area.center, ParsePosition(call_, 2));
    RETURN_IF_ERROR(ParseCircle(4));
    return kAfterPositionAndRadius;
  }

  Status TakeOption(OptionParser& options) {
    const bool may_name_key = FirstStoreOption(*call_.command.spec) != 0;
    if (options.TakeFlag("withdist")) {
      parsed_.with_distance = true;
    } else if (options.TakeFlag("withhash")) {
      parsed_.with_code = true;
    } else if (options.TakeFlag("withcoord")) {
      parsed_.with_position = true;
    } else if (options.TakeFlag("any")) {
      parsed_.takes_any = true;
    } else if (options.TakeFlag("asc")) {
      parsed_.order = SearchOptions::Order::kNearestFirst;
    } else if (options.TakeFlag("desc")) {
      parsed_.order = SearchOptions::Order::kFarthestFirst;
    } else if (options.TakeValue("count")) {
      ASSIGN_OR_RETURN(const std::int64_t count, call_.Integer(options.index()));
      if (count <= 0) return InvalidArgument("COUNT must be > 0");
      parsed_.count = static_cast<std::uint64_t>(count);
      has_count_ = true;
    } else if (may_name_key && (options.TakeValue("store") || options.TakeValue("storedist"))) {
      parsed_.stores_distances = call_.Is(options.index() - 1, "storedist");
    } else if (name_ == "geosearchstore" && options.TakeFlag("storedist")) {
      parsed_.stores_distances = true;
    } else {
      return is_geosearch() ? TakeAreaOption(options) : SyntaxError();
    }
    return OkStatus();
  }

  Status TakeAreaOption(OptionParser& options) {
    if (options.TakeValue("frommember", &center_)) return CenterOnMember(options.index());
    if (options.Take("byradius", 2, &shape_)) return ParseCircle(options.index() - 1);
    if (options.Take("bybox", 3, &shape_)) return ParseBox(options.index() - 2);
    if (!options.Take("fromlonlat", 2, &center_)) return SyntaxError();
    ASSIGN_OR_RETURN(parsed_.area.center, ParsePosition(call_, options.index() - 1));
    return OkStatus();
  }

  Status CenterOnMember(std::size_t i) {
    if (set_.size() == 0) return OkStatus();
    ASSIGN_OR_RETURN(const std::optional<double> score, set_.Score(call_.args[i]));
    if (!score) return InvalidArgument("could not decode requested zset member");
    parsed_.area.center = types::geo::PositionOfScore(*score);
    return OkStatus();
  }

  Status ParseCircle(std::size_t i) {
    const std::optional<double> radius = sorted_sets::ParseScore(call_.args[i]);
    if (!radius) return InvalidArgument("need numeric radius");
    if (*radius < 0) return InvalidArgument("radius cannot be negative");
    parsed_.area.half_width = parsed_.area.half_height = *radius;
    ASSIGN_OR_RETURN(parsed_.area.meters_per_unit, ParseUnit(call_, i + 1));
    return OkStatus();
  }

  Status ParseBox(std::size_t i) {
    const std::optional<double> width = sorted_sets::ParseScore(call_.args[i]);
    const std::optional<double> height = sorted_sets::ParseScore(call_.args[i + 1]);
    if (!width) return InvalidArgument("need numeric width");
    if (!height) return InvalidArgument("need numeric height");
    if (*width < 0 || *height < 0) return InvalidArgument("height or width cannot be negative");
    parsed_.area.is_box = true;
    parsed_.area.half_width = *width / 2;
    parsed_.area.half_height = *height / 2;
    ASSIGN_OR_RETURN(parsed_.area.meters_per_unit, ParseUnit(call_, i + 2));
    return OkStatus();
  }

  Status CheckCombination() const {
    if (parsed_.destination != 0 &&
        (parsed_.with_distance || parsed_.with_code || parsed_.with_position)) {
      return InvalidArgument(
          fmt::format("{} is not compatible with WITHDIST, WITHHASH and WITHCOORD options",
                      is_geosearch() ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS"));
    }
    if (is_geosearch() && (center_.taken.empty() || shape_.taken.empty())) {
      return InvalidArgument(
          fmt::format("exactly one of {} can be specified for {}",
                      center_.taken.empty() ? "FROMMEMBER or FROMLONLAT" : "BYRADIUS and BYBOX",
                      call_.args[0]));
    }
    if (parsed_.takes_any && !has_count_)
      return InvalidArgument("the ANY argument requires COUNT argument");
    return OkStatus();
  }

  const Call& call_;
  const types::SortedSet& set_;
  const std::string_view name_;
  SearchOptions parsed_;
  OptionParser::Group center_;
  OptionParser::Group shape_;
  bool has_count_ = false;
};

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

Result<SearchOptions> ParseSearchOptions(const Call& call, const types::SortedSet& set) {
  return SearchParser(call, set).Parse();
}

}  // namespace beachdb::service::geo
