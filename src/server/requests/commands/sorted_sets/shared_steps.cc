// The steps that several sorted set commands share.
#include <string>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/destination.h"
#include "commands/sorted_sets/sorted_set_commands.h"
#include "protocol/double_text.h"
#include "service/limits/write_limit.h"

namespace beachdb::service::sorted_sets {

Listing ListingWithScores(const Call& call) {
  return call.reply.dialect() == protocol::Dialect::kResp3 ? Listing::kPairs : Listing::kFlat;
}

bool ReplyMember(Call& call, Listing listing, std::string_view member, double score) {
  if (listing == Listing::kPairs) call.reply.Array(2);
  call.reply.Bytes(member);
  if (listing != Listing::kNames) call.reply.Double(protocol::DoubleText(score).view());
  return !call.reply.overflowed();
}

Status StoreMembers(Call& call, MemberPool& members) {
  constexpr types::Type kType = types::Type::kSortedSet;
  RETURN_IF_ERROR(CheckCostOfStoring(call, kType, members.size(), members.name_bytes()));
  RETURN_IF_ERROR(members.SortByScore());  // Adding is fastest in this order.
  ASSIGN_OR_RETURN(const Found old, call.InspectKey(call.args[1]));
  RETURN_IF_ERROR(ClearDestination(call, call.args[1], old, kType, members.size()));
  call.reply.Integer(static_cast<std::int64_t>(members.size()));
  if (members.size() == 0) return OkStatus();
  types::Collection collection(call.records(), call.args[1], kType);
  types::SortedSet set(collection);
  for (const MemberPool::Member& member : members.members())
    RETURN_IF_ERROR(set.Add(member.name, member.score));
  return SaveAndNotify(call, set, call.command.spec->name);
}

Status CleanUp(Call& call, types::Collection& collection) {
  if (!collection.metadata.has(types::kDeferredRemoval)) return OkStatus();
  RETURN_IF_ERROR(types::SortedSet(collection).DeleteStaleRecords());
  // No member has changed, so the write must not abort the transactions that watch the key.
  const std::string metadata = types::EncodeMetadata(collection.metadata);
  return call.Write({.what = Change::What::kPut,
                     .key = collection.name(),
                     .value = metadata,
                     .expires_at_ms = collection.expires_at_ms,
                     .is_metadata = true,
                     .is_cleanup = true});
}

Status SaveAndNotify(Call& call, types::SortedSet& set, std::string_view event) {
  RETURN_IF_ERROR(set.Save());
  return NotifyChange(call, kSortedSetEvent, event, set.collection());
}

}  // namespace beachdb::service::sorted_sets
