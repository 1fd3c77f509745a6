#include "types/sorted_set/placed_keys.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/try.h"
#include "types/member_records.h"

namespace beachdb::types {
namespace {

std::string StemOf(std::uint64_t code, std::string_view member) {
  return SortKey(code, member.substr(0, kStemSize - kScoreSize));
}

// A sort key that equals the stem is before all keys of the zone, and is not part of it.
std::string BeginOfZone(const std::string& stem) { return stem + '\0'; }

// The code of a score always has a byte below 0xff.
std::string EndOfZone(const std::string& stem) {
  std::string end = stem.substr(0, stem.find_last_not_of('\xff') + 1);
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return end;
}

// Returns the number at `offset`, as if zeros followed the key.
std::uint64_t LabelWordAt(std::string_view key, std::size_t offset) {
  return offset < key.size() ? KeyPrefix64(key.substr(offset)) : 0;
}

}  // namespace

// Evenly spaced placed keys, which differ only in their last word.
struct PlacedKeys::Labels {
  // Returns the shortest labels for `count` keys within the gap, or nullopt if they are too long.
  static std::optional<Labels> Within(const std::string& stem, const Gap& gap,
                                      std::uint64_t count) {
    std::string prefix = stem;
    bool is_bounded = !gap.upper.empty();
    while (prefix.size() + kLabelWordSize < kScoreSize + kShortNameSizeMax) {
      const std::uint64_t low = LabelWordAt(gap.lower, prefix.size());
      const std::uint64_t high = is_bounded ? LabelWordAt(gap.upper, prefix.size()) : UINT64_MAX;
      if (high - low > count) return Spaced(std::move(prefix), low, high, count);
      is_bounded = is_bounded && low == high;
      AppendBigEndian(prefix, low);
    }
    return std::nullopt;
  }

  // Ascending or descending insertions would use up a word after 64 halvings of the gap. The labels
  // therefore stay close to a neighbor if there is none on the other side.
  static Labels Spaced(std::string prefix, std::uint64_t low, std::uint64_t high,
                       std::uint64_t count) {
    constexpr std::uint64_t kRunStep = std::uint64_t{1} << 32;
    std::uint64_t step = (high - low) / (count + 1);
    if ((low == 0) != (high == UINT64_MAX)) step = std::min(step, kRunStep);
    return {std::move(prefix), low == 0 ? high - count * step : low + step, step};
  }

  std::string Key(std::uint64_t i) const {
    std::string key = prefix;
    AppendBigEndian(key, first + i * step);
    key += '\0';
    return key;
  }

  std::string prefix;
  std::uint64_t first = 0;
  std::uint64_t step = 0;
};

Result<std::string_view> PlacedKeys::ReferenceOf(std::string_view key) {
  if (!collection_.metadata.has(kLongNames) || !MayBePlacedKey(key)) return MemberOfSortKey(key);
  RETURN_IF_ERROR(index_.ReadValue(key, reference_));
  return reference_.empty() ? MemberOfSortKey(key) : std::string_view(reference_);
}

// A name within a zone is longer than a digest.
Result<bool> PlacedKeys::VisitName(std::string_view key, const NameVisitor& visit) {
  ASSIGN_OR_RETURN(const std::string_view reference, ReferenceOf(key));
  return key.size() > kStemSize && reference.size() == kNameDigestSize
             ? VisitLongName(collection_, reference, visit)
             : visit(reference);
}

Result<std::string> PlacedKeys::MemberKeyOf(std::string_view key) {
  ASSIGN_OR_RETURN(const std::string_view reference, ReferenceOf(key));
  return key.size() > kStemSize && reference.size() == kNameDigestSize
             ? std::string(MemberKeyOfDigest(collection_, reference))
             : std::string(MemberKey(collection_, reference));
}

Result<int> PlacedKeys::Compare(std::string_view key, std::string_view member) {
  int order = 0;
  RETURN_IF_ERROR(VisitName(key, [&](std::string_view name) {
    order = name.compare(member);
    return true;
  }));
  return order;
}

Result<RankRange> PlacedKeys::RanksOfZone(const std::string& stem) {
  RankRange ranks;
  ASSIGN_OR_RETURN(ranks.begin, index_.CountBelow(BeginOfZone(stem)));
  ASSIGN_OR_RETURN(ranks.end, index_.CountBelow(EndOfZone(stem)));
  return ranks;
}

// The first guess is that a long name is the last of its zone, and that the sort key of a short
// name is in the right place.
Result<PlacedKeys::Gap> PlacedKeys::FindGap(const std::string& stem, std::string_view member) {
  const std::string end = EndOfZone(stem);
  const std::string guess =
      IsLongName(collection_, member) ? end : SortKey(ReadBigEndian(stem), member);
  Gap gap;
  ASSIGN_OR_RETURN(gap.upper, index_.FirstKey(guess, end, ScanOrder::kForward));
  ASSIGN_OR_RETURN(const int above,
                   gap.upper.empty() ? Result<int>(1) : Compare(gap.upper, member));
  if (above < 0) return SearchGap(stem, member);
  gap.is_taken = above == 0;
  if (gap.is_taken) return gap;
  ASSIGN_OR_RETURN(gap.lower, index_.FirstKey(BeginOfZone(stem), guess, ScanOrder::kReverse));
  ASSIGN_OR_RETURN(const int below,
                   gap.lower.empty() ? Result<int>(-1) : Compare(gap.lower, member));
  if (below > 0) return SearchGap(stem, member);
  gap.is_taken = below == 0;
  if (gap.is_taken) gap.upper = gap.lower;
  return gap;
}

Result<PlacedKeys::Gap> PlacedKeys::SearchGap(const std::string& stem, std::string_view member) {
  ASSIGN_OR_RETURN(RankRange ranks, RanksOfZone(stem));
  Gap gap;
  while (ranks.size() > 0 && !gap.is_taken) {
    const std::uint64_t middle = ranks.begin + ranks.size() / 2;
    ASSIGN_OR_RETURN(std::string key, index_.KeyAt(middle));
    ASSIGN_OR_RETURN(const int order, Compare(key, member));
    if (order < 0) {
      ranks.begin = middle + 1;
      gap.lower = std::move(key);
    } else {
      ranks.end = middle;
      gap.upper = std::move(key);
    }
    gap.is_taken = order == 0;
  }
  return gap;
}

Result<std::string> PlacedKeys::BoundOf(std::string_view sort_key) {
  if (sort_key.size() <= kStemSize || !IsInZone(MemberOfSortKey(sort_key)))
    return std::string(sort_key);
  const std::string stem(sort_key.substr(0, kStemSize));
  ASSIGN_OR_RETURN(const Gap gap, FindGap(stem, MemberOfSortKey(sort_key)));
  return gap.upper.empty() ? EndOfZone(stem) : gap.upper;
}

Result<std::uint64_t> PlacedKeys::CountBelow(std::string_view sort_key) {
  if (!collection_.metadata.has(kLongNames)) return index_.CountBelow(sort_key);
  ASSIGN_OR_RETURN(const std::string bound, BoundOf(sort_key));
  return index_.CountBelow(bound);
}

Result<bool> PlacedKeys::Contains(std::uint64_t code, std::string_view member) {
  if (!IsInZone(member)) return index_.Contains(SortKey(code, member));
  ASSIGN_OR_RETURN(const Gap gap, FindGap(StemOf(code, member), member));
  return gap.is_taken;
}

Status PlacedKeys::Erase(std::uint64_t code, std::string_view member) {
  if (!IsInZone(member)) return index_.Erase(SortKey(code, member));
  ASSIGN_OR_RETURN(const Gap gap, FindGap(StemOf(code, member), member));
  if (!gap.is_taken) return collection_.Damaged("a member has no sort key");
  return index_.Erase(gap.upper);
}

Status PlacedKeys::Insert(std::uint64_t code, std::string_view member) {
  const bool is_long = IsLongName(collection_, member);
  if (is_long) collection_.metadata.Set(kLongNames, true);
  if (!IsInZone(member)) return index_.Insert(SortKey(code, member));
  const std::string stem = StemOf(code, member);
  ASSIGN_OR_RETURN(const Gap gap, FindGap(stem, member));
  if (gap.is_taken) return collection_.Damaged("a sort key has no member with that score");
  std::string digest;
  if (is_long) {
    ASSIGN_OR_RETURN(digest, SpendOnDigest(collection_, member));
  } else if (const std::string key = SortKey(code, member);
             gap.lower < key && (gap.upper.empty() || key < gap.upper)) {
    return index_.Insert(key);
  }
  const std::string_view reference = is_long ? std::string_view(digest) : member;
  const std::optional<Labels> labels = Labels::Within(stem, gap, 1);
  return labels ? index_.Insert(labels->Key(0), reference)
                : InsertWithNeighbors(stem, gap, reference);
}

// The loop ends at the latest when it covers the whole zone, which leaves all labels free.
Status PlacedKeys::InsertWithNeighbors(const std::string& stem, const Gap& gap,
                                       std::string_view reference) {
  ASSIGN_OR_RETURN(const RankRange zone, RanksOfZone(stem));
  ASSIGN_OR_RETURN(const std::uint64_t rank,
                   index_.CountBelow(gap.upper.empty() ? EndOfZone(stem) : gap.upper));
  if (rank < zone.begin || rank > zone.end)
    return collection_.Damaged("a bucket of its count tree has a wrong count");
  for (std::uint64_t reach = 1;; reach *= 2) {
    const RankRange ranks = {rank - std::min(reach, rank - zone.begin),
                             std::min(rank + reach, zone.end)};
    Gap around;
    if (ranks.begin > zone.begin) {
      ASSIGN_OR_RETURN(around.lower, index_.KeyAt(ranks.begin - 1));
    }
    if (ranks.end < zone.end) {
      ASSIGN_OR_RETURN(around.upper, index_.KeyAt(ranks.end));
    }
    if (const std::optional<Labels> labels = Labels::Within(stem, around, ranks.size() + 1))
      return Relabel(ranks, *labels, rank, reference);
  }
}

Status PlacedKeys::Relabel(RankRange ranks, const Labels& labels, std::uint64_t rank,
                           std::string_view reference) {
  std::vector<std::string> old_keys;
  std::vector<std::string> references;
  RETURN_IF_ERROR(
      index_.VisitRanks(ranks, ScanOrder::kForward, [&](std::string_view key) -> Result<bool> {
        ASSIGN_OR_RETURN(const std::string_view old_reference, ReferenceOf(key));
        RETURN_IF_ERROR(collection_.records().Hold(4 * sizeof(std::string) + key.size() +
                                                   old_reference.size()));
        old_keys.emplace_back(key);
        references.emplace_back(old_reference);
        return true;
      }));
  references.emplace(references.begin() + static_cast<std::ptrdiff_t>(rank - ranks.begin),
                     reference);
  // The index must never be empty, so a new key that differs from all old keys is inserted first.
  std::size_t spare = 0;
  while (std::binary_search(old_keys.begin(), old_keys.end(), labels.Key(spare))) ++spare;
  RETURN_IF_ERROR(index_.Insert(labels.Key(spare), references[spare]));
  for (const std::string& key : old_keys) RETURN_IF_ERROR(index_.Erase(key));
  for (std::size_t i = 0; i < references.size(); ++i)
    if (i != spare) RETURN_IF_ERROR(index_.Insert(labels.Key(i), references[i]));
  return OkStatus();
}

}  // namespace beachdb::types
