// The steps that several sorted set commands share.
#include <optional>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/sorted_sets/scores.h"
#include "commands/sorted_sets/sorted_set_commands.h"
#include "service/errors.h"

namespace beachdb::service::sorted_sets {

Listing ListingWithScores(const Call& call) {
  return call.reply.dialect() == protocol::Dialect::kResp3 ? Listing::kPairs : Listing::kFlat;
}

bool ReplyMember(Call& call, Listing listing, std::string_view member, double score) {
  if (listing == Listing::kPairs) call.reply.Array(2);
  call.reply.Bytes(member);
  if (listing != Listing::kNames) call.reply.Double(ScoreText(score).view());
  return !call.reply.overflowed();
}

Status HoldMember(Call& call, std::string_view name) {
  RETURN_IF_ERROR(call.Spend(kEntryWork + name.size()));
  // A vector that grows or is sorted needs additional space for a while.
  return call.records().Hold(3 * sizeof(ScoredMember) + name.size());
}

Status StoreMembers(Call& call, std::span<const ScoredMember> members) {
  ASSIGN_OR_RETURN(const bool existed, call.Remove(1));
  if (members.empty()) {
    if (existed) RETURN_IF_ERROR(call.Notify(kGenericEvent, "del", call.args[1]));
    return call.ReplyInteger(0);
  }
  types::Collection collection(call.records(), call.args[1], types::Type::kSortedSet);
  types::SortedSet set(collection);
  for (const ScoredMember& member : members) RETURN_IF_ERROR(set.Add(member.name, member.score));
  RETURN_IF_ERROR(SaveAndNotify(call, set, call.command.spec->name));
  return call.ReplyInteger(static_cast<std::int64_t>(members.size()));
}

Status SaveAndNotify(Call& call, types::SortedSet& set, std::string_view event) {
  RETURN_IF_ERROR(set.Save());
  return NotifyChange(call, kSortedSetEvent, event, set.collection());
}

Result<std::uint64_t> IntegerAtLeast(const Call& call, std::size_t i, std::int64_t min,
                                     const char* message) {
  const std::optional<std::int64_t> number = protocol::ParseInteger(call.args[i]);
  if (!number || *number < min) return InvalidArgument(message);
  return static_cast<std::uint64_t>(*number);
}

}  // namespace beachdb::service::sorted_sets
