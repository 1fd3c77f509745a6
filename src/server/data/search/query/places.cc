// The matcher of a radius. It reads the postings of the squares of the map that the circle can
// reach, or tests the rows of the documents that other clauses propose.
#include <cmath>
#include <functional>
#include <optional>
#include <utility>

#include "base/try.h"
#include "search/geo_point.h"
#include "search/query/collector.h"
#include "types/body_keys.h"
#include "types/geo/geohash.h"

namespace beachdb::search {
namespace {

bool HasPlacePostings(const Schema& schema) { return schema.format >= IndexFormat::kLowerCase; }

class RadiusMatcher final : public CollectingMatcher {
 public:
  RadiusMatcher(QueryContext& context, Account& account, const clause::Radius& radius,
                Demand demand)
      : CollectingMatcher(context, account, demand),
        radius_(radius),
        window_({radius.longitude, radius.latitude}, radius.meters, radius.meters),
        end_(KeyOfCode(window_.EndCode(0, kMapDepth))),
        continue_at_(FirstKeyFrom(0)) {}

 private:
  // The block of this depth also holds the squares on the eastern and the northern edge.
  static constexpr int kMapDepth = types::geo::kGridBits + 1;
  static constexpr std::uint64_t kDistanceWork = 128;

  bool is_collected() const override { return continue_at_ >= end_; }
  std::string KeyOfCode(std::uint64_t code) const {
    return context().index().keys.Postings(radius_.field, PlaceTerm(code));
  }
  // Returns the key of the first square in the window that has at least this code.
  std::string FirstKeyFrom(std::uint64_t code) const {
    const std::optional<std::uint64_t> next = window_.NextCode(0, kMapDepth, code);
    return next ? KeyOfCode(*next) : end_;
  }
  double MetersTo(const GeoPoint& point) const {
    return GeoPoint{radius_.longitude, radius_.latitude}.MetersTo(point);
  }

  Status Collect(std::uint64_t postings) override {
    constexpr std::uint64_t kMissesBeforeSeek = 16;
    if (!HasPlacePostings(context().schema())) return OkStatus();
    std::uint64_t misses = 0;
    const auto collect = [&](const types::Record& posting) -> Result<bool> {
      ++account().records;
      ASSIGN_OR_RETURN(const std::string_view term, context().index().keys.TermOf(posting.key));
      if (term.size() != 1 + sizeof(std::uint64_t)) return DamagedIndex("a posting");
      const std::uint64_t code = types::ReadBigEndian(term.substr(1));
      const types::geo::Square square = types::geo::SquareOfCode(code);
      if (window_.Contains(square)) {
        misses = 0;
        ASSIGN_OR_RETURN(const DocumentId id, context().index().keys.DocumentOf(posting.key));
        RETURN_IF_ERROR(AddIfWithin(id, square));
      } else if (++misses == kMissesBeforeSeek) {
        continue_at_ = FirstKeyFrom(code);
        return false;
      }
      if (--postings != 0 && !context().ShouldYield()) return true;
      continue_at_ = std::string(posting.key) + '\0';
      return false;
    };
    ++account().seeks;
    const std::string from = std::exchange(continue_at_, end_);
    return context().records().Scan(from, end_, ScanOrder::kForward, std::cref(collect));
  }

  // Only a place near the circle's edge needs its exact coordinates, which are in the row.
  Status AddIfWithin(DocumentId id, types::geo::Square square) {
    constexpr double kSquareMetersMax = 1;  // This is more than the diagonal of any square.
    RETURN_IF_ERROR(context().Spend(kDistanceWork));
    if (ids().Contains(id)) return OkStatus();
    const types::geo::Position center = types::geo::CenterOf(square);
    const double beyond = MetersTo({center.longitude, center.latitude}) - radius_.meters;
    bool is_within = beyond < 0;
    if (std::abs(beyond) <= kSquareMetersMax) {
      ASSIGN_OR_RETURN(is_within, Test(id));
    }
    return is_within ? Add(id, radius_.field) : OkStatus();
  }

  Result<bool> Test(DocumentId id) override {
    if (context().HasExpired(id, radius_.field)) return false;
    ASSIGN_OR_RETURN(const Row row, context().Read(id, account()).row());
    const std::optional<RowValue> value = row.Find(radius_.field);
    const std::size_t count = value ? value->number_count() : 0;
    RETURN_IF_ERROR(context().Spend(kDistanceWork * (1 + count / 2)));
    for (std::size_t i = 0; i + 1 < count; i += 2) {
      if (MetersTo({value->number(i), value->number(i + 1)}) <= radius_.meters) return true;
    }
    return false;
  }

  const clause::Radius radius_;
  const types::geo::Window window_;
  const std::string end_;
  std::string continue_at_;
};

}  // namespace

Result<MatcherPtr> MatchClause(QueryContext& context, const clause::Radius& radius, Demand demand) {
  const auto match = [&](std::string_view method) -> MatcherPtr {
    Account& account = OpenAccount(context, "GEO", {&radius.field, 1}, {}, method);
    return std::make_unique<RadiusMatcher>(context, account, radius, demand);
  };
  if (HasPlacePostings(context.schema())) {
    return match(demand.is_narrowed ? "tests rows, until it has collected the area at equal cost"
                                    : "collects the postings of the area");
  }
  std::vector<MatcherPtr> both;
  if (!std::exchange(demand.is_narrowed, true)) both.push_back(MatchRows(context));
  both.push_back(match("tests rows, because the format of the index is outdated"));
  return MatchAll(context, std::move(both), {}, {});
}

}  // namespace beachdb::search
