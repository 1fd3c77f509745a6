// The commands that compute the intersection, union or difference of sets.
#include <optional>
#include <utility>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/destination.h"
#include "commands/option_parser.h"
#include "commands/set_algebra.h"
#include "commands/sets/sets.h"
#include "protocol/words.h"
#include "service/errors.h"

namespace beachdb::service::sets {
namespace {

using algebra::Expression;
using algebra::Operation;

// Opens the keys in the arguments [first, end). A missing key is an empty set.
Result<Expression> OpenOperands(Call& call, Operation operation, std::size_t first,
                                std::size_t end) {
  Expression expression{operation};
  for (std::size_t i = first; i < end; ++i) {
    ASSIGN_OR_RETURN(types::Collection collection, call.Open(i, types::Type::kSet));
    RETURN_IF_ERROR(algebra::AddOperand(expression, std::move(collection)));
  }
  if (operation == Operation::kIntersection) algebra::SortOperands(expression);
  return expression;
}

Status ReplyResult(Call& call, Operation operation) {
  ASSIGN_OR_RETURN(Expression expression, OpenOperands(call, operation, 1, call.args.size()));
  MemberPool result(call.records());
  RETURN_IF_ERROR(algebra::Evaluate(call, expression, result));
  return ReplyMembers(call, result);
}

// The result is computed before the destination is cleared, because it may be one of the operands.
Status StoreResult(Call& call, Operation operation) {
  constexpr types::Type kType = types::Type::kSet;
  ASSIGN_OR_RETURN(Expression expression, OpenOperands(call, operation, 2, call.args.size()));
  RETURN_IF_ERROR(CheckCostOfStoring(call, kType, algebra::MinimumSize(expression), 0));
  MemberPool result(call.records());
  RETURN_IF_ERROR(algebra::Evaluate(call, expression, result));
  RETURN_IF_ERROR(CheckCostOfStoring(call, kType, result.size(), result.name_bytes()));
  ASSIGN_OR_RETURN(const Found old, call.InspectKey(call.args[1]));
  RETURN_IF_ERROR(ClearDestination(call, call.args[1], old, result.size()));
  call.reply.Integer(static_cast<std::int64_t>(result.size()));
  if (result.size() == 0) return OkStatus();
  types::Set set(types::Collection(call.records(), call.args[1], kType));
  for (const MemberPool::Member& member : result.members())
    RETURN_IF_ERROR(set.PutNew(member.name, {}));
  RETURN_IF_ERROR(set.Save());
  return call.Notify(kSetEvent, call.command.spec->name, call.args[1]);
}

}  // namespace

Status SInter(Call& call) { return ReplyResult(call, Operation::kIntersection); }
Status SUnion(Call& call) { return ReplyResult(call, Operation::kUnion); }
Status SDiff(Call& call) { return ReplyResult(call, Operation::kDifference); }
Status SInterStore(Call& call) { return StoreResult(call, Operation::kIntersection); }
Status SUnionStore(Call& call) { return StoreResult(call, Operation::kUnion); }
Status SDiffStore(Call& call) { return StoreResult(call, Operation::kDifference); }

Status SInterCard(Call& call) {
  ASSIGN_OR_RETURN(const std::uint64_t keys,
                   IntegerAtLeast(call, 1, 1, "numkeys should be greater than 0"));
  if (keys > call.args.size() - 2)
    return InvalidArgument("Number of keys can't be greater than number of args");
  const std::size_t end = 2 + keys;
  std::uint64_t limit = 0;  // 0 means no limit
  for (OptionParser options(call.args, end); !options.done();) {
    if (!options.TakeValue("limit")) return SyntaxError();
    ASSIGN_OR_RETURN(limit, IntegerAtLeast(call, options.index(), 0, "LIMIT can't be negative"));
  }
  ASSIGN_OR_RETURN(Expression expression, OpenOperands(call, Operation::kIntersection, 2, end));
  ASSIGN_OR_RETURN(const std::uint64_t count, algebra::CountIntersection(call, expression, limit));
  return call.ReplyInteger(static_cast<std::int64_t>(count));
}

}  // namespace beachdb::service::sets
