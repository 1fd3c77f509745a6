// The commands that list, count, copy or remove a range of a sorted set.
#include <algorithm>
#include <optional>
#include <utility>

#include "base/try.h"
#include "commands/destination.h"
#include "commands/option_parser.h"
#include "commands/sorted_sets/scores.h"
#include "commands/sorted_sets/sorted_set_commands.h"
#include "service/errors.h"

namespace beachdb::service::sorted_sets {
namespace {

enum class By : std::uint8_t { kRank, kScore, kName };

// The bounds of a range. Only the fields that belong to `by` are set.
struct Bounds {
  By by = By::kRank;
  std::int64_t start = 0;
  std::int64_t stop = 0;
  types::SortKeyRange scores = {};
  NameRange names = {};
};

Result<Bounds> ParseBounds(const Call& call, By by, std::size_t min, std::size_t max) {
  Bounds bounds{by};
  if (by == By::kScore) {
    ASSIGN_OR_RETURN(bounds.scores, ParseScoreRange(call.args[min], call.args[max]));
  } else if (by == By::kName) {
    ASSIGN_OR_RETURN(bounds.names, ParseNameRange(call.args[min], call.args[max]));
  } else {
    ASSIGN_OR_RETURN(bounds.start, call.Integer(min));
    ASSIGN_OR_RETURN(bounds.stop, call.Integer(max));
  }
  return bounds;
}

// Returns the ranks within the bounds. Indexes are counted in the direction of `order`.
Result<types::RankRange> RanksWithin(types::SortedSet& set, const Bounds& bounds, ScanOrder order) {
  if (bounds.by == By::kScore) return set.RanksOf(bounds.scores);
  if (bounds.by == By::kName) return set.RanksOfNames(bounds.names.from, bounds.names.to);
  const auto size = static_cast<std::int64_t>(set.size());
  const std::int64_t start =
      std::max<std::int64_t>(bounds.start + (bounds.start < 0 ? size : 0), 0);
  const std::int64_t stop = std::min(bounds.stop + (bounds.stop < 0 ? size : 0), size - 1);
  if (start > stop) return types::RankRange();
  const auto begin = static_cast<std::uint64_t>(start);
  const auto end = static_cast<std::uint64_t>(stop) + 1;
  return order == ScanOrder::kForward ? types::RankRange{begin, end}
                                      : types::RankRange{set.size() - end, set.size() - begin};
}

struct RangeQuery {
  Bounds bounds;
  ScanOrder order = ScanOrder::kForward;
  Listing listing = Listing::kNames;
  std::uint64_t offset = 0;  // A negative offset or limit is stored as a huge one.
  std::uint64_t limit = UINT64_MAX;
};

// Parses the arguments after the source in argument `key`. The options BYSCORE, BYLEX and REV are
// allowed only if the command's name does not imply `by` and `order`.
Result<RangeQuery> ParseRangeQuery(const Call& call, std::size_t key, std::optional<By> by,
                                   std::optional<ScanOrder> order) {
  RangeQuery query;
  for (OptionParser options(call.args, key + 3); !options.done();) {
    if (key == 1 && options.TakeFlag("withscores")) {
      query.listing = ListingWithScores(call);
    } else if (options.Take("limit", 2)) {
      ASSIGN_OR_RETURN(const std::int64_t offset, call.Integer(options.index() - 1));
      ASSIGN_OR_RETURN(const std::int64_t limit, call.Integer(options.index()));
      query.offset = static_cast<std::uint64_t>(offset);
      query.limit = static_cast<std::uint64_t>(limit);
    } else if (!order && options.TakeFlag("rev")) {
      order = ScanOrder::kReverse;
    } else if (!by && options.TakeFlag("byscore")) {
      by = By::kScore;
    } else if (!by && options.TakeFlag("bylex")) {
      by = By::kName;
    } else {
      return SyntaxError();
    }
  }
  const By kind = by.value_or(By::kRank);
  query.order = order.value_or(ScanOrder::kForward);
  if (kind == By::kRank && query.limit != UINT64_MAX) {
    return InvalidArgument(
        "syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (kind == By::kName && query.listing != Listing::kNames)
    return InvalidArgument("syntax error, WITHSCORES not supported in combination with BYLEX");
  if (kind == By::kRank) query.offset = 0;
  std::size_t min = key + 1;
  std::size_t max = key + 2;
  if (kind != By::kRank && query.order == ScanOrder::kReverse) std::swap(min, max);
  ASSIGN_OR_RETURN(query.bounds, ParseBounds(call, kind, min, max));
  return query;
}

// Returns the ranks of the members that the query selects.
Result<types::RankRange> SelectRanks(types::SortedSet& set, const RangeQuery& query) {
  ASSIGN_OR_RETURN(const types::RankRange ranks, RanksWithin(set, query.bounds, query.order));
  if (query.offset >= ranks.size()) return types::RankRange();
  const std::uint64_t count = std::min(query.limit, ranks.size() - query.offset);
  const std::uint64_t begin = query.order == ScanOrder::kForward ? ranks.begin + query.offset
                                                                 : ranks.end - query.offset - count;
  return types::RankRange{begin, begin + count};
}

Status RunRangeQuery(types::SortedSet& set, const RangeQuery& query,
                     const types::ScoreVisitor& visit) {
  if (query.limit == 0) return OkStatus();
  if (query.bounds.by == By::kScore && query.offset == 0) {  // This case needs no ranks.
    std::uint64_t left = query.limit;
    return set.VisitRange(query.bounds.scores, query.order,
                          [&](std::string_view member, double score) -> Result<bool> {
                            ASSIGN_OR_RETURN(const bool wants_more, visit(member, score));
                            return wants_more && --left > 0;
                          });
  }
  ASSIGN_OR_RETURN(const types::RankRange ranks, SelectRanks(set, query));
  return set.VisitRanks(ranks, query.order, visit);
}

Status ListRange(Call& call, std::optional<By> by, std::optional<ScanOrder> order) {
  ASSIGN_OR_RETURN(const RangeQuery query, ParseRangeQuery(call, 1, by, order));
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kSortedSet));
  types::SortedSet set(collection);
  const std::size_t mark = call.reply.mark();
  std::uint64_t members = 0;
  RETURN_IF_ERROR(RunRangeQuery(set, query, [&](std::string_view member, double score) {
    ++members;
    return ReplyMember(call, query.listing, member, score);
  }));
  call.reply.EncloseSince(mark, ValuesOf(query.listing, members));
  return OkStatus();
}

Status CountRange(Call& call, By by) {
  ASSIGN_OR_RETURN(const Bounds bounds, ParseBounds(call, by, 2, 3));
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kSortedSet));
  types::SortedSet set(collection);
  ASSIGN_OR_RETURN(const types::RankRange ranks, RanksWithin(set, bounds, ScanOrder::kForward));
  return call.ReplyInteger(static_cast<std::int64_t>(ranks.size()));
}

Status RemoveRange(Call& call, By by) {
  ASSIGN_OR_RETURN(const Bounds bounds, ParseBounds(call, by, 2, 3));
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kSortedSet));
  types::SortedSet set(collection);
  ASSIGN_OR_RETURN(const types::RankRange ranks, RanksWithin(set, bounds, ScanOrder::kForward));
  if (ranks.size() > 0) {
    types::ScoreVisitor visit;
    if (TakenJobs* const jobs = call.TakeJobs(collection))
      visit = [jobs](std::string_view member, double score) { return jobs->Add(member, score); };
    RETURN_IF_ERROR(set.RemoveRanks(ranks, ScanOrder::kForward, visit));
    RETURN_IF_ERROR(SaveAndNotify(call, set, call.command.spec->name));
  }
  return call.ReplyInteger(static_cast<std::int64_t>(ranks.size()));
}

}  // namespace

Status ZRange(Call& call) { return ListRange(call, std::nullopt, std::nullopt); }
Status ZRevRange(Call& call) { return ListRange(call, By::kRank, ScanOrder::kReverse); }
Status ZRangeByScore(Call& call) { return ListRange(call, By::kScore, ScanOrder::kForward); }
Status ZRevRangeByScore(Call& call) { return ListRange(call, By::kScore, ScanOrder::kReverse); }
Status ZRangeByLex(Call& call) { return ListRange(call, By::kName, ScanOrder::kForward); }
Status ZRevRangeByLex(Call& call) { return ListRange(call, By::kName, ScanOrder::kReverse); }
Status ZCount(Call& call) { return CountRange(call, By::kScore); }
Status ZLexCount(Call& call) { return CountRange(call, By::kName); }
Status ZRemRangeByRank(Call& call) { return RemoveRange(call, By::kRank); }
Status ZRemRangeByScore(Call& call) { return RemoveRange(call, By::kScore); }
Status ZRemRangeByLex(Call& call) { return RemoveRange(call, By::kName); }

Status ZRangeStore(Call& call) {
  ASSIGN_OR_RETURN(const RangeQuery query, ParseRangeQuery(call, 2, std::nullopt, std::nullopt));
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(2, types::Type::kSortedSet));
  types::SortedSet set(collection);
  ASSIGN_OR_RETURN(const types::RankRange ranks, SelectRanks(set, query));
  RETURN_IF_ERROR(CheckCostOfStoring(call, types::Type::kSortedSet, ranks.size(), 0));
  MemberPool members(call.records());
  RETURN_IF_ERROR(set.VisitRanks(ranks, ScanOrder::kForward,
                                 [&](std::string_view member, double score) -> Result<bool> {
                                   RETURN_IF_ERROR(members.Append(member, score));
                                   return true;
                                 }));
  return StoreMembers(call, members);
}

}  // namespace beachdb::service::sorted_sets
