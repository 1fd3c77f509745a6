// The commands that compute the union, intersection or difference of sorted sets and sets.
#include <optional>
#include <string>
#include <utility>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/destination.h"
#include "commands/option_parser.h"
#include "commands/set_algebra.h"
#include "commands/sorted_sets/scores.h"
#include "commands/sorted_sets/sorted_set_commands.h"
#include "service/errors.h"

namespace beachdb::service::sorted_sets {
namespace {

using algebra::Aggregate;
using algebra::Operation;

enum class Output : std::uint8_t { kMembers, kCount };

struct AlgebraQuery {
  algebra::Expression expression;
  Listing listing = Listing::kNames;
  std::uint64_t limit = 0;  // 0 means no limit.
};

bool HasDestination(const Call& call) { return call.command.spec->keys.has_destination; }

Result<types::Collection> OpenOperand(Call& call, std::size_t i) {
  ASSIGN_OR_RETURN(const Found value, call.Inspect(i));
  const bool is_set =
      value && value->is_metadata && types::TypeOfMetadata(value->bytes) == types::Type::kSet;
  return call.Open(call.args[i], value, is_set ? types::Type::kSet : types::Type::kSortedSet);
}

Result<Aggregate> ParseAggregate(const Call& call, std::size_t i) {
  if (call.Is(i, "sum")) return Aggregate::kSum;
  if (call.Is(i, "min")) return Aggregate::kMin;
  if (call.Is(i, "max")) return Aggregate::kMax;
  if (call.Is(i, "count")) return Aggregate::kCount;
  return SyntaxError();
}

Status ParseAlgebraOptions(const Call& call, std::size_t first, Output output,
                           AlgebraQuery& query) {
  algebra::Expression& expression = query.expression;
  const bool counts = output == Output::kCount;
  const bool combines = !counts && expression.operation != Operation::kDifference;
  for (OptionParser options(call.args, first); !options.done();) {
    if (combines && options.Take("weights", expression.operands.size())) {
      std::size_t i = options.index() - expression.operands.size();
      for (algebra::Operand& operand : expression.operands) {
        const std::optional<double> weight = ParseScore(call.args[++i]);
        if (!weight) return InvalidArgument("weight value is not a float");
        operand.weight = *weight;
      }
    } else if (combines && options.TakeValue("aggregate")) {
      ASSIGN_OR_RETURN(expression.aggregate, ParseAggregate(call, options.index()));
    } else if (!counts && !HasDestination(call) && options.TakeFlag("withscores")) {
      query.listing = ListingWithScores(call);
    } else if (counts && options.TakeValue("limit")) {
      ASSIGN_OR_RETURN(query.limit,
                       IntegerAtLeast(call, options.index(), 0, "LIMIT can't be negative"));
    } else {
      return SyntaxError();
    }
  }
  return OkStatus();
}

Result<AlgebraQuery> ParseAlgebraQuery(Call& call, Operation operation, Output output) {
  const std::size_t first_key = HasDestination(call) ? 3 : 2;
  ASSIGN_OR_RETURN(const std::int64_t keys, call.Integer(first_key - 1));
  if (keys < 1) {
    return InvalidArgument("at least 1 input key is needed for '" +
                           std::string(call.command.spec->name) + "' command");
  }
  if (std::cmp_greater(keys, call.args.size() - first_key)) return SyntaxError();
  const std::size_t keys_end = first_key + static_cast<std::size_t>(keys);
  AlgebraQuery query{{operation}};
  for (std::size_t i = first_key; i < keys_end; ++i) {
    ASSIGN_OR_RETURN(types::Collection operand, OpenOperand(call, i));
    RETURN_IF_ERROR(algebra::AddOperand(query.expression, std::move(operand)));
  }
  RETURN_IF_ERROR(ParseAlgebraOptions(call, keys_end, output, query));
  if (operation != Operation::kDifference) algebra::SortOperands(query.expression);
  return query;
}

Status ReplyOrStoreResult(Call& call, Operation operation) {
  ASSIGN_OR_RETURN(AlgebraQuery query, ParseAlgebraQuery(call, operation, Output::kMembers));
  if (HasDestination(call)) {
    RETURN_IF_ERROR(CheckCostOfStoring(call, types::Type::kSortedSet,
                                       algebra::MinimumSize(query.expression), 0));
  }
  MemberPool result(call.records());
  RETURN_IF_ERROR(algebra::Evaluate(call, query.expression, result));
  if (HasDestination(call)) return StoreMembers(call, result);
  RETURN_IF_ERROR(result.SortByScore());
  call.reply.Array(ValuesOf(query.listing, result.size()));
  for (const MemberPool::Member& member : result.members())
    if (!ReplyMember(call, query.listing, member.name, member.score)) break;
  return OkStatus();
}

}  // namespace

Status ZUnion(Call& call) { return ReplyOrStoreResult(call, Operation::kUnion); }
Status ZInter(Call& call) { return ReplyOrStoreResult(call, Operation::kIntersection); }
Status ZDiff(Call& call) { return ReplyOrStoreResult(call, Operation::kDifference); }

Status ZInterCard(Call& call) {
  ASSIGN_OR_RETURN(AlgebraQuery query,
                   ParseAlgebraQuery(call, Operation::kIntersection, Output::kCount));
  ASSIGN_OR_RETURN(const std::uint64_t count,
                   algebra::CountIntersection(call, query.expression, query.limit));
  return call.ReplyInteger(static_cast<std::int64_t>(count));
}

}  // namespace beachdb::service::sorted_sets
