// The commands that pop the lowest or highest members of a sorted set.
#include <algorithm>
#include <optional>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/sorted_sets/sorted_set_commands.h"
#include "service/errors.h"
#include "service/keyspace.h"
#include "service/limits/write_limit.h"

namespace beachdb::service::sorted_sets {
namespace {

// Pops `count` members, and writes them without the header of their array.
// REQUIRES: the set has that many members.
Status PopMembers(Call& call, types::Collection& collection, ScanOrder order, std::uint64_t count,
                  Listing listing) {
  if (count == 0) return OkStatus();
  types::SortedSet set(collection);
  if (count > 1 && collection.has_body()) RETURN_IF_ERROR(CheckCost(call, {.reads = count}));
  const std::uint64_t begin = order == ScanOrder::kForward ? 0 : set.size() - count;
  TakenJobs* const jobs = call.TakeJobs(collection);
  RETURN_IF_ERROR(
      set.RemoveRanks({begin, begin + count}, order, [&](std::string_view member, double score) {
        if (jobs != nullptr) jobs->Add(member, score);
        return ReplyMember(call, listing, member, score);
      }));
  return SaveAndNotify(call, set, order == ScanOrder::kForward ? "zpopmin" : "zpopmax");
}

Status PopFromOneKey(Call& call, ScanOrder order) {
  if (call.args.size() > 3) return SyntaxError();
  std::uint64_t count = 1;
  Listing listing = Listing::kFlat;
  if (call.args.size() == 3) {
    ASSIGN_OR_RETURN(count, IntegerAtLeast(call, 2, 0, "value is out of range, must be positive"));
    listing = ListingWithScores(call);
  }
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kSortedSet));
  count = std::min(count, collection.metadata.count);
  call.reply.Array(ValuesOf(listing, count));
  return PopMembers(call, collection, order, count, listing);
}

// Pops from the first of the command's keys that exists, or blocks if the command can. With a
// count, the reply has the form of ZMPOP, and otherwise that of BZPOPMIN.
Status PopFromFirstKey(Call& call, ScanOrder order, std::optional<std::uint64_t> count) {
  const KeyIndexes keys = call.command.spec->KeysOf(call.args);
  for (std::size_t i = keys.Front(); i != 0; i = keys.After(i)) {
    ASSIGN_OR_RETURN(types::Collection collection, OpenAwaited(call, i, types::Type::kSortedSet));
    if (collection.metadata.count == 0) continue;
    call.reply.Array(count ? 2 : 3).Bytes(ClientKey(call.args[i]));
    if (!count) return PopMembers(call, collection, order, 1, Listing::kFlat);
    const std::uint64_t popped = std::min(*count, collection.metadata.count);
    call.reply.Array(popped);
    return PopMembers(call, collection, order, popped, Listing::kPairs);
  }
  if (call.command.spec->timeout == Timeout::kNone) return Call::Replied(call.reply.NullArray());
  return call.Block({.type = types::Type::kSortedSet, .memo = kHasWaited});
}

Status PopOrBlock(Call& call, ScanOrder order) {
  RETURN_IF_ERROR(ParseTimeoutSeconds(call.args.back()));
  return PopFromFirstKey(call, order, std::nullopt);
}

}  // namespace

Status ZPopMin(Call& call) { return PopFromOneKey(call, ScanOrder::kForward); }
Status ZPopMax(Call& call) { return PopFromOneKey(call, ScanOrder::kReverse); }
Status BZPopMin(Call& call) { return PopOrBlock(call, ScanOrder::kForward); }
Status BZPopMax(Call& call) { return PopOrBlock(call, ScanOrder::kReverse); }

Status ZMPop(Call& call) {
  ASSIGN_OR_RETURN(const MultiPop pop, ParseMultiPop(call, "min", "max"));
  return PopFromFirstKey(call, pop.from_front ? ScanOrder::kForward : ScanOrder::kReverse,
                         pop.count);
}

}  // namespace beachdb::service::sorted_sets
