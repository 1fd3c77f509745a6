// The union, intersection and difference of sorted sets. A set counts as a sorted set whose scores
// are all 1.
#include <algorithm>
#include <bit>
#include <cmath>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "commands/option_parser.h"
#include "commands/sorted_sets/scores.h"
#include "commands/sorted_sets/sorted_set_commands.h"
#include "service/errors.h"
#include "types/set/set.h"

namespace beachdb::service::sorted_sets {
namespace {

enum class Operation : std::uint8_t { kUnion, kIntersection, kDifference, kIntersectionSize };
enum class Aggregate : std::uint8_t { kSum, kMin, kMax };

// One source key. Exactly one of `set` and `sorted` is present.
struct Operand {
  std::uint64_t size() const { return set ? set->size() : sorted->metadata.count; }

  Status Visit(const types::ScoreVisitor& visit) {
    if (sorted) return types::SortedSet(*sorted).Visit(visit);
    return set->Visit([&](std::string_view member) { return visit(member, 1); });
  }

  Result<std::optional<double>> Score(std::string_view member) {
    if (sorted) return types::SortedSet(*sorted).Score(member);
    ASSIGN_OR_RETURN(const bool contains, set->Contains(member));
    return contains ? std::optional(1.0) : std::nullopt;
  }

  std::optional<types::Set> set;
  std::optional<types::Collection> sorted;
  double weight = 1;
};

struct Expression {
  std::vector<Operand> operands;
  Aggregate aggregate = Aggregate::kSum;
  Listing listing = Listing::kNames;
  std::uint64_t limit = 0;  // 0 means no limit.
};

bool HasDestination(const Call& call) { return call.command.spec->keys.has_destination; }

Result<Operand> OpenOperand(Call& call, std::size_t i) {
  ASSIGN_OR_RETURN(const Found value, call.GetAny(i));
  RETURN_IF_ERROR(call.records().Hold(3 * sizeof(Operand) + (value ? value->bytes.size() : 0)));
  const bool is_set =
      value && value->is_metadata && types::TypeOfMetadata(value->bytes) == types::Type::kSet;
  ASSIGN_OR_RETURN(
      types::Collection collection,
      call.Open(call.args[i], value, is_set ? types::Type::kSet : types::Type::kSortedSet));
  Operand operand;
  if (is_set) {
    operand.set.emplace(std::move(collection));
  } else {
    operand.sorted = std::move(collection);
  }
  return operand;
}

Result<Aggregate> ParseAggregate(const Call& call, std::size_t i) {
  if (call.Is(i, "sum")) return Aggregate::kSum;
  if (call.Is(i, "min")) return Aggregate::kMin;
  if (call.Is(i, "max")) return Aggregate::kMax;
  return SyntaxError();
}

Status ParseExpressionOptions(const Call& call, std::size_t first, Operation operation,
                              Expression& expression) {
  const bool combines = operation == Operation::kUnion || operation == Operation::kIntersection;
  const bool counts = operation == Operation::kIntersectionSize;
  for (OptionParser options(call.args, first); !options.done();) {
    if (combines && options.Take("weights", expression.operands.size())) {
      std::size_t i = options.index() - expression.operands.size();
      for (Operand& operand : expression.operands) {
        const std::optional<double> weight = ParseScore(call.args[++i]);
        if (!weight) return InvalidArgument("weight value is not a float");
        operand.weight = *weight;
      }
    } else if (combines && options.TakeValue("aggregate")) {
      ASSIGN_OR_RETURN(expression.aggregate, ParseAggregate(call, options.index()));
    } else if (!counts && !HasDestination(call) && options.TakeFlag("withscores")) {
      expression.listing = ListingWithScores(call);
    } else if (counts && options.TakeValue("limit")) {
      ASSIGN_OR_RETURN(expression.limit,
                       IntegerAtLeast(call, options.index(), 0, "LIMIT can't be negative"));
    } else {
      return SyntaxError();
    }
  }
  return OkStatus();
}

Result<Expression> ParseExpression(Call& call, Operation operation) {
  const std::size_t first_key = HasDestination(call) ? 3 : 2;
  ASSIGN_OR_RETURN(const std::int64_t keys, call.Integer(first_key - 1));
  if (keys < 1) {
    return InvalidArgument("at least 1 input key is needed for '" +
                           std::string(call.command.spec->name) + "' command");
  }
  if (std::cmp_greater(keys, call.args.size() - first_key)) return SyntaxError();
  const std::size_t keys_end = first_key + static_cast<std::size_t>(keys);
  Expression expression;
  for (std::size_t i = first_key; i < keys_end; ++i) {
    ASSIGN_OR_RETURN(Operand operand, OpenOperand(call, i));
    expression.operands.push_back(std::move(operand));
  }
  RETURN_IF_ERROR(ParseExpressionOptions(call, keys_end, operation, expression));
  // An intersection walks the smallest operand. Redis adds the scores of a union in this order too,
  // and the order affects their rounding.
  if (operation != Operation::kDifference) {
    std::stable_sort(expression.operands.begin(), expression.operands.end(),
                     [](const Operand& a, const Operand& b) { return a.size() < b.size(); });
  }
  return expression;
}

double ZeroIfNaN(double score) { return std::isnan(score) ? 0 : score; }

// REQUIRES: `total` is not NaN.
double Combine(Aggregate aggregate, double total, double score) {
  if (aggregate == Aggregate::kSum) return ZeroIfNaN(total + score);
  return aggregate == Aggregate::kMin ? std::min(total, score) : std::max(total, score);
}

using MemberOrder = bool (*)(const ScoredMember&, const ScoredMember&);
bool IsBeforeByName(const ScoredMember& a, const ScoredMember& b) { return a.name < b.name; }
bool IsBeforeByScore(const ScoredMember& a, const ScoredMember& b) {
  return a.score != b.score ? a.score < b.score : a.name < b.name;
}

Status SortMembers(Call& call, std::vector<ScoredMember>& members, MemberOrder order) {
  constexpr std::uint64_t kWorkPerComparison = 16;
  std::uint64_t work_per_pass = 0;
  for (const ScoredMember& member : members)
    work_per_pass += kWorkPerComparison + member.name.size() / 16;
  RETURN_IF_ERROR(
      call.Spend(work_per_pass * static_cast<std::uint64_t>(std::bit_width(members.size()))));
  std::stable_sort(members.begin(), members.end(), order);
  return OkStatus();
}

// Visits each member of each operand with its weighted score.
Status VisitAllOperands(Expression& expression, const types::ScoreVisitor& visit) {
  for (Operand& operand : expression.operands) {
    RETURN_IF_ERROR(operand.Visit([&](std::string_view member, double score) {
      return visit(member, ZeroIfNaN(score * operand.weight));
    }));
  }
  return OkStatus();
}

Status MergeEqualNames(Call& call, Aggregate aggregate, std::vector<ScoredMember>& members) {
  RETURN_IF_ERROR(SortMembers(call, members, IsBeforeByName));
  std::size_t kept = 0;
  for (ScoredMember& member : members) {
    if (kept > 0 && members[kept - 1].name == member.name) {
      members[kept - 1].score = Combine(aggregate, members[kept - 1].score, member.score);
    } else {
      std::swap(members[kept++], member);
    }
  }
  members.resize(kept);
  return OkStatus();
}

// Visits the members of the first operand that all other operands have, or for a difference, that
// no other operand has.
Status FilterFirstOperand(Call& call, Expression& expression, Operation operation,
                          const types::ScoreVisitor& visit) {
  Operand& first = expression.operands.front();
  return first.Visit([&](std::string_view member, double score) -> Result<bool> {
    score = ZeroIfNaN(score * first.weight);
    for (Operand& other : std::span(expression.operands).subspan(1)) {
      RETURN_IF_ERROR(call.Spend(kEntryWork / 4));
      ASSIGN_OR_RETURN(const std::optional<double> other_score, other.Score(member));
      if (other_score.has_value() == (operation == Operation::kDifference)) return true;
      if (other_score) score = Combine(expression.aggregate, score, *other_score * other.weight);
    }
    return visit(member, score);
  });
}

Status Evaluate(Call& call, Operation operation) {
  ASSIGN_OR_RETURN(Expression expression, ParseExpression(call, operation));
  std::vector<ScoredMember> members;
  const auto collect = [&](std::string_view member, double score) -> Result<bool> {
    RETURN_IF_ERROR(HoldMember(call, member));
    members.push_back({std::string(member), score});
    return true;
  };
  if (operation == Operation::kUnion) {
    RETURN_IF_ERROR(VisitAllOperands(expression, collect));
    RETURN_IF_ERROR(MergeEqualNames(call, expression.aggregate, members));
  } else {
    RETURN_IF_ERROR(FilterFirstOperand(call, expression, operation, collect));
  }
  RETURN_IF_ERROR(SortMembers(call, members, IsBeforeByScore));
  if (HasDestination(call)) return StoreMembers(call, members);
  call.reply.Array(ValuesOf(expression.listing, members.size()));
  for (const ScoredMember& member : members)
    if (!ReplyMember(call, expression.listing, member.name, member.score)) break;
  return OkStatus();
}

}  // namespace

Status ZUnion(Call& call) { return Evaluate(call, Operation::kUnion); }
Status ZInter(Call& call) { return Evaluate(call, Operation::kIntersection); }
Status ZDiff(Call& call) { return Evaluate(call, Operation::kDifference); }

Status ZInterCard(Call& call) {
  ASSIGN_OR_RETURN(Expression expression, ParseExpression(call, Operation::kIntersectionSize));
  std::uint64_t count = 0;
  RETURN_IF_ERROR(FilterFirstOperand(
      call, expression, Operation::kIntersectionSize,
      [&](std::string_view /*member*/, double /*score*/) { return ++count != expression.limit; }));
  return call.ReplyInteger(static_cast<std::int64_t>(count));
}

}  // namespace beachdb::service::sorted_sets
