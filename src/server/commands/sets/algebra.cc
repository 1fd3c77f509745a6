// The commands that compute the intersection, union or difference of sets.
#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "base/try.h"
#include "commands/option_parser.h"
#include "commands/sets/sets.h"
#include "protocol/words.h"
#include "service/errors.h"

namespace beachdb::service::sets {
namespace {

using types::Set;
using Operands = std::vector<Set>;
// Receives each member of a result once, and returns whether to continue.
using ResultVisitor = std::function<Result<bool>(std::string_view)>;
using Operation = Status (*)(Call& call, const Operands& operands, const ResultVisitor& visit);

// A temporary set whose work and memory count against the limits of the command.
class SeenMembers {
 public:
  explicit SeenMembers(Call& call) : call_(call) {}

  Result<bool> Contains(std::string_view member) const {
    RETURN_IF_ERROR(call_.Spend(kEntryWork + member.size()));
    return members_.contains(member);
  }
  // Adds the member, and returns whether it is new.
  Result<bool> Add(std::string_view member) {
    constexpr std::size_t kNodeSize = 80;
    RETURN_IF_ERROR(call_.Spend(kEntryWork + member.size()));
    if (!members_.emplace(member).second) return false;
    RETURN_IF_ERROR(call_.records().Hold(kNodeSize + member.size()));
    return true;
  }

 private:
  Call& call_;
  std::set<std::string, std::less<>> members_;
};

// Opens the keys in the arguments [first, end). A missing key is an empty set.
Result<Operands> OpenOperands(Call& call, std::size_t first, std::size_t end) {
  RETURN_IF_ERROR(call.records().Hold((end - first) * sizeof(Set)));
  Operands operands;
  operands.reserve(end - first);
  for (std::size_t i = first; i < end; ++i) {
    ASSIGN_OR_RETURN(Set set, OpenSet(call, i));
    RETURN_IF_ERROR(call.records().Hold(set.collection().metadata.payload.size()));
    operands.push_back(std::move(set));
  }
  return operands;
}

// Looks up each member of the smallest set in the other sets, starting with the smaller ones.
Status Intersect(Call& call, const Operands& operands, const ResultVisitor& visit) {
  std::vector<const Set*> by_size;
  by_size.reserve(operands.size());
  for (const Set& set : operands) by_size.push_back(&set);
  std::stable_sort(by_size.begin(), by_size.end(),
                   [](const Set* a, const Set* b) { return a->size() < b->size(); });
  return by_size.front()->Visit([&](std::string_view member) -> Result<bool> {
    for (const Set* other : std::span(by_size).subspan(1)) {
      RETURN_IF_ERROR(call.Spend(member.size() + 1));
      ASSIGN_OR_RETURN(const bool exists, other->Contains(member));
      if (!exists) return true;
    }
    return visit(member);
  });
}

// REQUIRES: `visit` does not stop the iteration.
Status Unite(Call& call, const Operands& operands, const ResultVisitor& visit) {
  SeenMembers seen(call);
  for (const Set& set : operands) {
    RETURN_IF_ERROR(set.Visit([&](std::string_view member) -> Result<bool> {
      // No later set can repeat a member of the last set, so that set is not kept in memory.
      if (&set == &operands.back()) {
        ASSIGN_OR_RETURN(const bool is_repeated, seen.Contains(member));
        return is_repeated ? true : visit(member);
      }
      ASSIGN_OR_RETURN(const bool is_new, seen.Add(member));
      return is_new ? visit(member) : true;
    }));
  }
  return OkStatus();
}

// Reads the sets that are smaller than the first one into memory, and looks members up in the rest.
Status Subtract(Call& call, const Operands& operands, const ResultVisitor& visit) {
  const Set& first = operands.front();
  SeenMembers excluded(call);
  std::vector<const Set*> large;
  for (const Set& set : std::span(operands).subspan(1)) {
    if (set.size() >= first.size()) {
      large.push_back(&set);
      continue;
    }
    RETURN_IF_ERROR(set.Visit([&](std::string_view member) -> Result<bool> {
      RETURN_IF_ERROR(excluded.Add(member));
      return true;
    }));
  }
  return first.Visit([&](std::string_view member) -> Result<bool> {
    ASSIGN_OR_RETURN(bool is_excluded, excluded.Contains(member));
    for (std::size_t i = 0; i < large.size() && !is_excluded; ++i) {
      RETURN_IF_ERROR(call.Spend(member.size() + 1));
      ASSIGN_OR_RETURN(is_excluded, large[i]->Contains(member));
    }
    return is_excluded ? true : visit(member);
  });
}

// Applies the operation to the keys from argument `first` on.
Result<std::vector<std::string>> Compute(Call& call, Operation operation, std::size_t first) {
  ASSIGN_OR_RETURN(const Operands operands, OpenOperands(call, first, call.args.size()));
  std::vector<std::string> members;
  RETURN_IF_ERROR(operation(call, operands, [&](std::string_view member) -> Result<bool> {
    RETURN_IF_ERROR(CollectMember(call, members, member));
    return true;
  }));
  return members;
}

Status ReplyResult(Call& call, Operation operation) {
  ASSIGN_OR_RETURN(std::vector<std::string> members, Compute(call, operation, 1));
  return ReplyMembers(call, std::move(members));
}

// The result is computed before the destination is removed, because it may be one of the operands.
Status StoreResult(Call& call, Operation operation, std::string_view event) {
  ASSIGN_OR_RETURN(const std::vector<std::string> members, Compute(call, operation, 2));
  ASSIGN_OR_RETURN(const bool existed, call.Remove(1));
  call.reply.Integer(static_cast<std::int64_t>(members.size()));
  if (members.empty())
    return existed ? call.Notify(kGenericEvent, "del", call.args[1]) : OkStatus();
  Set result(types::Collection(call.records(), call.args[1], types::Type::kSet));
  for (const std::string& member : members) RETURN_IF_ERROR(result.PutNew(member, {}));
  RETURN_IF_ERROR(result.Save());
  return call.Notify(kSetEvent, event, call.args[1]);
}

}  // namespace

Status SInter(Call& call) { return ReplyResult(call, Intersect); }
Status SUnion(Call& call) { return ReplyResult(call, Unite); }
Status SDiff(Call& call) { return ReplyResult(call, Subtract); }
Status SInterStore(Call& call) { return StoreResult(call, Intersect, "sinterstore"); }
Status SUnionStore(Call& call) { return StoreResult(call, Unite, "sunionstore"); }
Status SDiffStore(Call& call) { return StoreResult(call, Subtract, "sdiffstore"); }

Status SInterCard(Call& call) {
  const std::optional<std::int64_t> keys = protocol::ParseInteger(call.args[1]);
  if (!keys || *keys < 1) return InvalidArgument("numkeys should be greater than 0");
  if (std::cmp_greater(*keys, call.args.size() - 2))
    return InvalidArgument("Number of keys can't be greater than number of args");
  const std::size_t end = 2 + static_cast<std::size_t>(*keys);
  std::int64_t limit = 0;  // 0 means no limit
  for (OptionParser options(call.args, end); !options.done();) {
    if (!options.TakeValue("limit")) return SyntaxError();
    limit = protocol::ParseInteger(options.value()).value_or(-1);
    if (limit < 0) return InvalidArgument("LIMIT can't be negative");
  }
  ASSIGN_OR_RETURN(const Operands operands, OpenOperands(call, 2, end));
  std::int64_t count = 0;
  RETURN_IF_ERROR(Intersect(call, operands, [&](std::string_view) { return ++count != limit; }));
  return call.ReplyInteger(count);
}

}  // namespace beachdb::service::sets
