// ZRANDMEMBER. It chooses ranks, so every member is equally likely.
#include <algorithm>
#include <optional>
#include <unordered_map>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/sorted_sets/sorted_set_commands.h"
#include "service/errors.h"

namespace beachdb::service::sorted_sets {
namespace {

// Produces distinct random ranks by a Fisher-Yates shuffle that stores only the swapped positions.
class RankShuffle {
 public:
  static constexpr std::size_t kBytesPerRank = 48;

  explicit RankShuffle(std::uint64_t size) : left_(size) {}

  std::uint64_t Next(Random& random) {
    const std::uint64_t position = random.Uniform(left_--);
    const std::uint64_t rank = RankAt(position);
    swapped_[position] = RankAt(left_);
    return rank;
  }

 private:
  std::uint64_t RankAt(std::uint64_t position) const {
    const auto found = swapped_.find(position);
    return found == swapped_.end() ? position : found->second;
  }

  std::uint64_t left_;
  std::unordered_map<std::uint64_t, std::uint64_t> swapped_;
};

enum class Repeats : std::uint8_t { kAllowed, kExcluded };

// Writes `count` members without the header of their array. REQUIRES: the set has enough members.
Status ReplyRandomMembers(Call& call, types::SortedSet& set, std::uint64_t count, Repeats repeats,
                          Listing listing) {
  // Finding one rank costs about as much as reading this many members in a row.
  const std::uint64_t members_per_seek = set.collection().metadata.has(types::kLongNames) ? 2 : 32;
  std::optional<MemberPool> all;
  if (count > 1 && count >= set.size() / members_per_seek) {
    all.emplace(call.records());
    RETURN_IF_ERROR(set.Visit([&](std::string_view member, double score) -> Result<bool> {
      RETURN_IF_ERROR(all->Append(member, score));
      return true;
    }));
  }
  if (repeats == Repeats::kExcluded)
    RETURN_IF_ERROR(call.records().Hold(count * RankShuffle::kBytesPerRank));
  const auto reply = [&](std::string_view member, double score) {
    return ReplyMember(call, listing, member, score);
  };
  Random& random = call.records().random();
  RankShuffle shuffle(set.size());
  for (; count > 0 && !call.reply.overflowed(); --count) {
    const std::uint64_t rank =
        repeats == Repeats::kAllowed ? random.Uniform(set.size()) : shuffle.Next(random);
    if (!all) {
      RETURN_IF_ERROR(set.VisitRanks({rank, rank + 1}, ScanOrder::kForward, reply));
    } else {
      const MemberPool::Member& member = all->members()[rank];
      RETURN_IF_ERROR(call.Spend(kEntryWork + member.name.size()));
      reply(member.name, member.score);
    }
  }
  return OkStatus();
}

Status ReplyOneRandomMember(Call& call) {
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kSortedSet));
  types::SortedSet set(collection);
  if (set.size() == 0) return Call::Replied(call.reply.Null());
  return ReplyRandomMembers(call, set, 1, Repeats::kAllowed, Listing::kNames);
}

}  // namespace

Status ZRandMember(Call& call) {
  if (call.args.size() == 2) return ReplyOneRandomMember(call);
  ASSIGN_OR_RETURN(const std::int64_t signed_count, ParseSignedCount(call, 2));
  auto count = static_cast<std::uint64_t>(std::max(signed_count, -signed_count));
  Listing listing = Listing::kNames;
  if (call.args.size() > 3) {
    if (call.args.size() > 4 || !call.Is(3, "withscores")) return SyntaxError();
    if (count > INT64_MAX / 2) return InvalidArgument("value is out of range");
    listing = ListingWithScores(call);
  }
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kSortedSet));
  types::SortedSet set(collection);
  const Repeats repeats = signed_count < 0 ? Repeats::kAllowed : Repeats::kExcluded;
  if (repeats == Repeats::kExcluded || set.size() == 0) count = std::min(count, set.size());
  call.reply.Array(ValuesOf(listing, count));
  if (repeats == Repeats::kAllowed || count < set.size())
    return ReplyRandomMembers(call, set, count, repeats, listing);
  return set.VisitRanks({0, count}, ScanOrder::kReverse, [&](std::string_view name, double score) {
    return ReplyMember(call, listing, name, score);
  });
}

}  // namespace beachdb::service::sorted_sets
