// The commands that read or change the members of a set.
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/hashes/member_replies.h"
#include "commands/sets/sets.h"
#include "protocol/words.h"
#include "service/errors.h"
#include "service/limits/write_limit.h"

namespace beachdb::service::sets {
namespace {

// This is the default of set-max-intset-entries in Redis.
constexpr std::size_t kOrderedIntegersMax = 512;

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
  for (const types::Member& member : sample) {
    call.reply.Bytes(member.name);
    RETURN_IF_ERROR(set.RemoveExisting(member.name));
  }
  return SaveSet(call, set, "spop");
}

}  // namespace

Result<types::Set> OpenSet(Call& call, std::size_t i) {
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(i, types::Type::kSet));
  return types::Set(std::move(collection));
}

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

Status SAdd(Call& call) {
  ASSIGN_OR_RETURN(types::Set set, OpenSet(call, 1));
  const std::uint64_t old_size = set.size();
  for (std::size_t i = 2; i < call.args.size(); ++i) RETURN_IF_ERROR(set.Add(call.args[i]));
  if (set.size() != old_size) RETURN_IF_ERROR(SaveSet(call, set, "sadd"));
  return call.ReplyInteger(static_cast<std::int64_t>(set.size() - old_size));
}

Status SRem(Call& call) {
  ASSIGN_OR_RETURN(types::Set set, OpenSet(call, 1));
  const std::uint64_t old_size = set.size();
  for (std::size_t i = 2; i < call.args.size() && set.size() > 0; ++i)
    RETURN_IF_ERROR(set.Remove(call.args[i]));
  if (set.size() != old_size) RETURN_IF_ERROR(SaveSet(call, set, "srem"));
  return call.ReplyInteger(static_cast<std::int64_t>(old_size - set.size()));
}

Status SCard(Call& call) {
  ASSIGN_OR_RETURN(const types::Set set, OpenSet(call, 1));
  return call.ReplyInteger(static_cast<std::int64_t>(set.size()));
}

Status SIsMember(Call& call) {
  ASSIGN_OR_RETURN(const types::Set set, OpenSet(call, 1));
  ASSIGN_OR_RETURN(const bool exists, set.Contains(call.args[2]));
  return call.ReplyInteger(exists ? 1 : 0);
}

Status SMIsMember(Call& call) {
  ASSIGN_OR_RETURN(const types::Set set, OpenSet(call, 1));
  call.reply.Array(call.args.size() - 2);
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    ASSIGN_OR_RETURN(const bool exists, set.Contains(call.args[i]));
    call.reply.Integer(exists ? 1 : 0);
  }
  return OkStatus();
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

}  // namespace beachdb::service::sets
