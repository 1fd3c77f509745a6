// Implements the commands of sets.
#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/destination.h"
#include "commands/hashes/member_replies.h"
#include "commands/member_pool.h"
#include "commands/option_parser.h"
#include "commands/set_algebra.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/limits/write_limit.h"
#include "types/set/set.h"

namespace beachdb::service {
namespace {

// ---- members ------------------------------------------------------------------------------------

// This is the default of set-max-intset-entries in Redis.
constexpr std::size_t kOrderedIntegersMax = 512;

Result<types::Set> OpenSet(Call& call, std::size_t i) {
  ASSIGN_OR_RETURN(types::Collection && collection, call.Open(i, types::Type::kSet));
  return types::Set(std::move(collection));
}

// Replies with a set. Like Redis, it returns up to 512 integers in numeric order.
Status ReplyMembers(Call& call, const MemberPool& members) {
  call.reply.Set(members.size());
  std::vector<std::pair<std::int64_t, std::string_view>> integers;
  for (const MemberPool::Member& member : members.members()) {
    const std::optional<std::int64_t> number = types::IntegerOfMember(member.name);
    if (!number || members.size() > kOrderedIntegersMax) break;
    integers.emplace_back(*number, member.name);
  }
  if (integers.size() < members.size()) {
    for (const MemberPool::Member& member : members.members()) call.reply.Bytes(member.name);
    return OkStatus();
  }
  RETURN_IF_ERROR(call.Spend(members.size() * kEntryWork));
  std::sort(integers.begin(), integers.end());
  for (const auto& [number, name] : integers) call.reply.Bytes(name);
  return OkStatus();
}

Status SaveSet(Call& call, types::Set& set, std::string_view event) {
  RETURN_IF_ERROR(set.Save());
  return NotifyChange(call, kSetEvent, event, set.collection());
}

Status ReplyWholeSet(Call& call, const types::Set& set) {
  if (set.collection().has_body() && set.size() <= kOrderedIntegersMax) {
    MemberPool members(call.records());
    RETURN_IF_ERROR(set.Visit([&](std::string_view member) -> Result<bool> {
      RETURN_IF_ERROR(members.Append(member, 0));
      return true;
    }));
    return ReplyMembers(call, members);
  }
  call.reply.Set(set.size());
  return set.VisitPairs([&](std::string_view member, std::string_view) {
    return !call.reply.Bytes(member).overflowed();
  });
}

// Removes `count` random members, and writes each of them to the reply.
Status PopMembers(Call& call, types::Set& set, std::uint64_t count) {
  ASSIGN_OR_RETURN(const std::vector<types::Member> sample, set.Sample(count));
  TakenJobs* const jobs = call.TakeJobs(set.collection());
  for (const types::Member& member : sample) {
    if (jobs != nullptr) jobs->Add(member.name);
    call.reply.Bytes(member.name);
    RETURN_IF_ERROR(set.RemoveExisting(member.name));
  }
  return SaveSet(call, set, "spop");
}

Status SAdd(Call& call) {
  ASSIGN_OR_RETURN(types::Set set, OpenSet(call, 1));
  const std::uint64_t old_size = set.size();
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    PrefetchFromArgument(call, set.collection(), i);
    RETURN_IF_ERROR(set.Add(call.args[i]));
  }
  if (set.size() != old_size) RETURN_IF_ERROR(SaveSet(call, set, "sadd"));
  return call.ReplyInteger(static_cast<std::int64_t>(set.size() - old_size));
}

Status SRem(Call& call) {
  ASSIGN_OR_RETURN(types::Set set, OpenSet(call, 1));
  const std::uint64_t old_size = set.size();
  TakenJobs* const jobs = call.TakeJobs(set.collection());
  for (std::size_t i = 2; i < call.args.size() && set.size() > 0; ++i) {
    PrefetchFromArgument(call, set.collection(), i);
    ASSIGN_OR_RETURN(const bool existed, set.Remove(call.args[i]));
    if (existed && jobs != nullptr) jobs->Add(call.args[i]);
  }
  if (set.size() != old_size) RETURN_IF_ERROR(SaveSet(call, set, "srem"));
  return call.ReplyInteger(static_cast<std::int64_t>(old_size - set.size()));
}

Status SCard(Call& call) {
  ASSIGN_OR_RETURN(const types::Set set, OpenSet(call, 1));
  return call.ReplyInteger(static_cast<std::int64_t>(set.size()));
}

Status SIsMember(Call& call) {
  ASSIGN_OR_RETURN(const types::Set& set, OpenSet(call, 1));
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    PrefetchFromArgument(call, set.collection(), i);
    ASSIGN_OR_RETURN(const bool exists, set.Contains(call.args[i]));
    call.reply.Integer(exists ? 1 : 0);
  }
  return OkStatus();
}

Status SMIsMember(Call& call) {
  call.reply.Array(call.args.size() - 2);
  return SIsMember(call);
}

Status SMembers(Call& call) {
  ASSIGN_OR_RETURN(const types::Set set, OpenSet(call, 1));
  return ReplyWholeSet(call, set);
}

Status SPop(Call& call) {
  if (call.args.size() > 3) return SyntaxError();
  if (call.args.size() == 2) {
    ASSIGN_OR_RETURN(types::Set set, OpenSet(call, 1));
    if (set.size() == 0) return Call::Replied(call.reply.Null());
    ASSIGN_OR_RETURN(const std::string member, set.ChooseForPop());
    if (TakenJobs* const jobs = call.TakeJobs(set.collection())) jobs->Add(member);
    call.reply.Bytes(member);
    RETURN_IF_ERROR(set.RemoveExisting(member));
    return SaveSet(call, set, "spop");
  }
  ASSIGN_OR_RETURN(const std::uint64_t wanted,
                   IntegerAtLeast(call, 2, 0, "value is out of range, must be positive"));
  ASSIGN_OR_RETURN(types::Set set, OpenSet(call, 1));
  const std::uint64_t count = std::min(wanted, set.size());
  if (count == 0) return Call::Replied(call.reply.Set(0));
  if (set.collection().has_body())
    RETURN_IF_ERROR(CheckCost(call, {.reads = count, .writes = count < set.size() ? count : 0}));
  if (count < set.size()) {
    call.reply.Set(count);
    return PopMembers(call, set, count);
  }
  RETURN_IF_ERROR(ReplyWholeSet(call, set));
  if (TakenJobs* const jobs = call.TakeJobs(set.collection()))
    RETURN_IF_ERROR(set.Visit([jobs](std::string_view member) { return jobs->Add(member); }));
  RETURN_IF_ERROR(set.Clear());
  return NotifyChange(call, kSetEvent, "spop", set.collection());
}

Status SRandMember(Call& call) {
  if (call.args.size() > 3) return SyntaxError();
  if (call.args.size() == 2) {
    ASSIGN_OR_RETURN(const types::Set set, OpenSet(call, 1));
    return ReplyRandomName(call, set);
  }
  ASSIGN_OR_RETURN(const std::int64_t count, ParseSignedCount(call, 2));
  ASSIGN_OR_RETURN(const types::Set set, OpenSet(call, 1));
  return ReplySample(call, set, count, MemberReply::kNames);
}

Status SMove(Call& call) {
  // As in Redis, the type of the destination is not checked if the source does not exist.
  ASSIGN_OR_RETURN(types::Set source, OpenSet(call, 1));
  if (source.size() == 0) return call.ReplyInteger(0);
  ASSIGN_OR_RETURN(types::Set destination, OpenSet(call, 2));
  const std::string_view member = call.args[3];
  ASSIGN_OR_RETURN(const bool exists, source.Contains(member));
  if (exists && call.args[1] != call.args[2]) {
    RETURN_IF_ERROR(source.RemoveExisting(member));
    RETURN_IF_ERROR(SaveSet(call, source, "srem"));
    ASSIGN_OR_RETURN(const bool is_new, destination.Add(member));
    if (is_new) RETURN_IF_ERROR(SaveSet(call, destination, "sadd"));
  }
  return call.ReplyInteger(exists ? 1 : 0);
}

Status SScan(Call& call) { return ScanMemberTable(call, types::Type::kSet); }

// ---- intersection, union and difference ---------------------------------------------------------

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

template <Operation kOperation>
Status ReplyResult(Call& call) {
  ASSIGN_OR_RETURN(Expression expression, OpenOperands(call, kOperation, 1, call.args.size()));
  MemberPool result(call.records());
  RETURN_IF_ERROR(algebra::Evaluate(call, expression, result));
  return ReplyMembers(call, result);
}

// The result is computed before the destination is cleared, because it may be one of the operands.
template <Operation kOperation>
Status StoreResult(Call& call) {
  constexpr types::Type kType = types::Type::kSet;
  ASSIGN_OR_RETURN(Expression expression, OpenOperands(call, kOperation, 2, call.args.size()));
  RETURN_IF_ERROR(CheckCostOfStoring(call, kType, algebra::MinimumSize(expression), 0));
  MemberPool result(call.records());
  RETURN_IF_ERROR(algebra::Evaluate(call, expression, result));
  RETURN_IF_ERROR(CheckCostOfStoring(call, kType, result.size(), result.name_bytes()));
  ASSIGN_OR_RETURN(const Found old, call.InspectKey(call.args[1]));
  RETURN_IF_ERROR(ClearDestination(call, call.args[1], old, kType, result.size()));
  call.reply.Integer(static_cast<std::int64_t>(result.size()));
  if (result.size() == 0) return OkStatus();
  types::Set set(types::Collection(call.records(), call.args[1], kType));
  for (const MemberPool::Member& member : result.members())
    RETURN_IF_ERROR(set.PutNew(member.name, {}));
  RETURN_IF_ERROR(set.Save());
  return call.Notify(kSetEvent, call.command.spec->name, call.args[1]);
}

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

}  // namespace

std::span<const CommandRow> SetCommands() {
  using enum Route;
  constexpr KeySpec kCountedKeys{2, KeySpec::kCounted};
  constexpr const char* kStoreSyntax = "destination key [key ...]";
  constexpr const char* kIntersectionCost =
      "O(k * n) for k sets, of which the smallest has n members";
  constexpr const char* kUnionCost = "O(n) for n members in all sets";
  constexpr const char* kDifferenceCost = "O(k * n) for k sets, of which the first has n members";
  static constexpr CommandRow kCommands[] = {
      {{.name = "sadd", .arity = -3, .route = kWrite, .keys = kOneKey, .run = SAdd},
       {.syntax = "key member [member ...]",
        .summary = "Adds members, and returns how many are new.",
        .cost = "O(m) for m given members",
        .flags = kFastWrite,
        .key_flags = kInsertsValue}},
      {{.name = "srem",
        .arity = -3,
        .route = kWrite,
        .keys = kOneKey,
        .run = SRem,
        .flags = kRemoves},
       {.syntax = "key member [member ...]",
        .summary = "Removes members, and returns how many existed.",
        .cost = "O(m) for m given members",
        .flags = kFastWrite,
        .key_flags = kDeletesValue}},
      {{.name = "scard", .arity = 2, .route = kRead, .keys = kOneKey, .run = SCard},
       {.syntax = "key",
        .summary = "Returns the number of members.",
        .cost = "O(1)",
        .flags = kFastRead,
        .key_flags = kInspectsKey}},
      {{.name = "sismember",
        .arity = 3,
        .route = kRead,
        .keys = kOneKey,
        .run = SIsMember,
        .flags = kReadsBodies},
       {.syntax = "key member",
        .summary = "Returns whether a string is a member.",
        .cost = "O(1)",
        .flags = kFastRead,
        .key_flags = kInspectsKey}},
      {{.name = "smismember",
        .arity = -3,
        .route = kRead,
        .keys = kOneKey,
        .run = SMIsMember,
        .flags = kReadsBodies},
       {.syntax = "key member [member ...]",
        .summary = "Returns whether each of several strings is a member.",
        .cost = "O(m) for m given members",
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "smembers",
        .arity = 2,
        .route = kRead,
        .keys = kOneKey,
        .run = SMembers,
        .flags = kReadsBodies},
       {.syntax = "key",
        .summary = "Returns all members.",
        .cost = "O(n)",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "spop", .arity = -2, .route = kWrite, .keys = kOneKey, .run = SPop, .flags = kPops},
       {.syntax = "key [count]",
        .summary = "Removes and returns random members.",
        .cost = "O(m) for m returned members",
        .flags = kFastWrite,
        .key_flags = kTakesValue}},
      {{.name = "srandmember",
        .arity = -2,
        .route = kRead,
        .keys = kOneKey,
        .run = SRandMember,
        .flags = kReadsBodies},
       {.syntax = "key [count]",
        .summary = "Returns random members.",
        .cost = "O(m) for m returned members",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "smove",
        .arity = 4,
        .route = kWrite,
        .keys = kTwoKeys,
        .run = SMove,
        .flags = kRemoves},
       {.syntax = "source destination member",
        .summary = "Moves a member to another set.",
        .cost = "O(1)",
        .flags = kFastWrite,
        .key_flags = kTakesValue,
        .second_key_flags = kInsertsValue}},
      {{.name = "sscan",
        .arity = -3,
        .route = kRead,
        .keys = kOneKey,
        .run = SScan,
        .flags = kReadsBodies},
       {.syntax = "key cursor [MATCH pattern] [COUNT count]",
        .summary = "Returns one page of members and the next cursor.",
        .cost = "O(m) for a COUNT of m",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "sinter",
        .arity = -2,
        .route = kRead,
        .keys = kAllKeys,
        .run = ReplyResult<Operation::kIntersection>,
        .flags = kReadsBodies},
       {.syntax = "key [key ...]",
        .summary = "Returns the intersection of sets.",
        .cost = kIntersectionCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "sintercard",
        .arity = -3,
        .route = kRead,
        .keys = kCountedKeys,
        .run = SInterCard,
        .flags = kReadsBodies},
       {.syntax = "numkeys key [key ...] [LIMIT limit]",
        .summary = "Returns the size of the intersection of sets.",
        .cost = kIntersectionCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "sunion",
        .arity = -2,
        .route = kRead,
        .keys = kAllKeys,
        .run = ReplyResult<Operation::kUnion>,
        .flags = kReadsBodies},
       {.syntax = "key [key ...]",
        .summary = "Returns the union of sets.",
        .cost = kUnionCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "sdiff",
        .arity = -2,
        .route = kRead,
        .keys = kAllKeys,
        .run = ReplyResult<Operation::kDifference>,
        .flags = kReadsBodies},
       {.syntax = "key [key ...]",
        .summary = "Returns the members of the first set that are in no other set.",
        .cost = kDifferenceCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "sinterstore",
        .arity = -3,
        .route = kWrite,
        .keys = kAllKeys,
        .run = StoreResult<Operation::kIntersection>,
        .flags = kWritesFirstKey},
       {.syntax = kStoreSyntax,
        .summary = "Stores the intersection of sets.",
        .cost = kIntersectionCost,
        .flags = kDocWrites,
        .key_flags = kReplacesValue,
        .second_key_flags = kReadsValue}},
      {{.name = "sunionstore",
        .arity = -3,
        .route = kWrite,
        .keys = kAllKeys,
        .run = StoreResult<Operation::kUnion>,
        .flags = kWritesFirstKey},
       {.syntax = kStoreSyntax,
        .summary = "Stores the union of sets.",
        .cost = kUnionCost,
        .flags = kDocWrites,
        .key_flags = kReplacesValue,
        .second_key_flags = kReadsValue}},
      {{.name = "sdiffstore",
        .arity = -3,
        .route = kWrite,
        .keys = kAllKeys,
        .run = StoreResult<Operation::kDifference>,
        .flags = kWritesFirstKey},
       {.syntax = kStoreSyntax,
        .summary = "Stores the members of the first set that are in no other set.",
        .cost = kDifferenceCost,
        .flags = kDocWrites,
        .key_flags = kReplacesValue,
        .second_key_flags = kReadsValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
