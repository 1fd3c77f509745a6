// The handlers of the sorted set commands, and the steps that they share.
#pragma once

#include <cstdint>
#include <string_view>

#include "commands/member_pool.h"
#include "service/call.h"
#include "types/sorted_set/sorted_set.h"

namespace beachdb::service::sorted_sets {

// members.cc
Status ZAdd(Call& call);
Status ZIncrBy(Call& call);
Status ZRem(Call& call);
Status ZCard(Call& call);
Status ZScore(Call& call);
Status ZMScore(Call& call);
Status ZRank(Call& call);
Status ZRevRank(Call& call);
Status ZScan(Call& call);

// ranges.cc
Status ZRange(Call& call);
Status ZRangeStore(Call& call);
Status ZRevRange(Call& call);
Status ZRangeByScore(Call& call);
Status ZRevRangeByScore(Call& call);
Status ZRangeByLex(Call& call);
Status ZRevRangeByLex(Call& call);
Status ZCount(Call& call);
Status ZLexCount(Call& call);
Status ZRemRangeByRank(Call& call);
Status ZRemRangeByScore(Call& call);
Status ZRemRangeByLex(Call& call);

// pops.cc
Status ZPopMin(Call& call);
Status ZPopMax(Call& call);
Status BZPopMin(Call& call);
Status BZPopMax(Call& call);
Status ZMPop(Call& call);  // also BZMPOP

// random_members.cc
Status ZRandMember(Call& call);

// algebra.cc
Status ZUnion(Call& call);  // These three also serve the commands that end in STORE.
Status ZInter(Call& call);
Status ZDiff(Call& call);
Status ZInterCard(Call& call);

// shared_steps.cc

// The ways in which a reply lists members.
enum class Listing : std::uint8_t {
  kNames,
  kFlat,   // Each name is followed by its score.
  kPairs,  // Each name is in an array with its score.
};
// Returns the listing that WITHSCORES selects in the client's protocol.
Listing ListingWithScores(const Call& call);
// Returns the number of values in a listing of `members` members.
inline std::uint64_t ValuesOf(Listing listing, std::uint64_t members) {
  return listing == Listing::kFlat ? 2 * members : members;
}
// Writes one member of a listing. Returns whether the reply can take more.
bool ReplyMember(Call& call, Listing listing, std::string_view member, double score);

// Replaces the key in argument 1 with a sorted set of the members, and replies with their number.
// The command's name is the event.
Status StoreMembers(Call& call, MemberPool& members);
// Runs one step of the cleanup after a deferred removal. It may find nothing to do.
Status CleanUp(Call& call, types::Collection& collection);
// Saves a changed set, and publishes the event.
Status SaveAndNotify(Call& call, types::SortedSet& set, std::string_view event);

}  // namespace beachdb::service::sorted_sets
