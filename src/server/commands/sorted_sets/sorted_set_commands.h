// The handlers of the sorted set commands, and the steps that they share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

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

struct ScoredMember {
  std::string name;
  double score = 0;
};
// Counts a member that is about to be copied into a vector against the limits on work and memory.
Status HoldMember(Call& call, std::string_view name);
// Replaces the key in argument 1 with a sorted set of distinct `members`, and replies with their
// number. The command's name is the event.
Status StoreMembers(Call& call, std::span<const ScoredMember> members);
// Saves a changed set, and publishes the event.
Status SaveAndNotify(Call& call, types::SortedSet& set, std::string_view event);
// Parses argument i. Returns the error `message` unless it is an integer of at least `min`.
Result<std::uint64_t> IntegerAtLeast(const Call& call, std::size_t i, std::int64_t min,
                                     const char* message);

}  // namespace beachdb::service::sorted_sets
