#include "types/sorted_set/sorted_set.h"

#include <algorithm>
#include <span>
#include <vector>

#include "base/try.h"
#include "types/member_records.h"
#include "types/sorted_set/packed_scores.h"
#include "types/sorted_set/placed_keys.h"

namespace beachdb::types {
namespace {

Status VisitPackedKeys(std::span<const std::string_view> keys, ScanOrder order,
                       const ScoreVisitor& visit) {
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const std::string_view key = keys[order == ScanOrder::kForward ? i : keys.size() - 1 - i];
    ASSIGN_OR_RETURN(const bool wants_more, visit(MemberOfSortKey(key), ScoreOfSortKey(key)));
    if (!wants_more) break;
  }
  return OkStatus();
}

Result<double> ScoreOfMemberRecord(const Collection& collection, std::string_view value) {
  if (value.size() != kScoreSize) return collection.Damaged("a member's score is malformed");
  return ScoreOfSortKey(value);
}

}  // namespace

Result<ScoreIndex*> SortedSet::Index() const {
  if (!index_) RETURN_IF_ERROR(index_.emplace(collection_).Open());
  return &*index_;
}

SortKeyVisitor SortedSet::DecodingKeys(const ScoreVisitor& visit) {
  if (!collection_.metadata.has(kLongNames)) {
    return
        [&visit](std::string_view key) { return visit(MemberOfSortKey(key), ScoreOfSortKey(key)); };
  }
  return [&visit, keys = PlacedKeys(collection_, *index_)](std::string_view key) mutable {
    return keys.VisitName(key,
                          [&](std::string_view name) { return visit(name, ScoreOfSortKey(key)); });
  };
}

Result<std::optional<double>> SortedSet::Score(std::string_view member) const {
  if (!collection_.has_body()) {
    ASSIGN_OR_RETURN(const auto key, FindPackedMember(collection_, member));
    return key ? std::optional(ScoreOfSortKey(*key)) : std::nullopt;
  }
  std::string value;
  ASSIGN_OR_RETURN(const bool exists, GetMember(collection_, member, value));
  if (!exists) return std::optional<double>();
  ASSIGN_OR_RETURN(const double score, ScoreOfMemberRecord(collection_, value));
  ASSIGN_OR_RETURN(const bool is_stale, IsStale(member, score));
  return is_stale ? std::nullopt : std::optional(score);
}

Result<std::uint64_t> SortedSet::CountBelow(std::string_view key) {
  if (collection_.has_body()) {
    ASSIGN_OR_RETURN(ScoreIndex* const index, Index());
    return PlacedKeys(collection_, *index).CountBelow(key);
  }
  return CountPackedBelow(collection_, key);
}

Result<RankRange> SortedSet::RanksOf(const SortKeyRange& range) {
  RankRange ranks;
  if (range.from >= range.to) return ranks;
  ASSIGN_OR_RETURN(ranks.begin, CountBelow(range.from));
  ASSIGN_OR_RETURN(ranks.end, CountBelow(range.to));
  return ranks;
}

Result<RankRange> SortedSet::RanksOfNames(const NameBound& from, const NameBound& to) {
  RankRange ranks;
  if (!from || (to && *from >= *to)) return ranks;
  ASSIGN_OR_RETURN(ranks.begin, RankOfName(from, 0));
  ASSIGN_OR_RETURN(ranks.end, RankOfName(to, ranks.begin));
  return ranks;
}

Result<std::uint64_t> SortedSet::RankOfName(const NameBound& bound, std::uint64_t begin) {
  if (!bound) return size();
  if (bound->empty()) return begin;
  if (!collection_.has_body()) {
    ASSIGN_OR_RETURN(const auto keys, UnpackSortKeys(collection_));
    while (begin < keys.size() && MemberOfSortKey(keys[begin]) < *bound) ++begin;
    return begin;
  }
  ASSIGN_OR_RETURN(ScoreIndex* const index, Index());
  if (const auto code = index->CommonScoreCode()) return CountBelow(SortKey(*code, *bound));
  for (std::uint64_t end = size(); begin < end;) {
    const std::uint64_t middle = begin + (end - begin) / 2;
    const ScoreVisitor narrow = [&](std::string_view member, double /*score*/) {
      if (member < *bound) {
        begin = middle + 1;
      } else {
        end = middle;
      }
      return false;
    };
    RETURN_IF_ERROR(
        index->VisitRanks({middle, middle + 1}, ScanOrder::kForward, DecodingKeys(narrow)));
  }
  return begin;
}

Status SortedSet::VisitRanks(RankRange ranks, ScanOrder order, const ScoreVisitor& visit) {
  if (ranks.size() == 0) return OkStatus();
  // A single member has no order. The metadata has the keys at both ends, and forward scans are
  // faster. Visit must only scan forwards, because the tools can do no more on a server.
  if (ranks.size() == 1)
    order = ranks.begin > 0 && ranks.end == size() ? ScanOrder::kReverse : ScanOrder::kForward;
  if (collection_.has_body()) {
    ASSIGN_OR_RETURN(ScoreIndex* const index, Index());
    return index->VisitRanks(ranks, order, DecodingKeys(visit));
  }
  ASSIGN_OR_RETURN(const auto keys, UnpackSortKeys(collection_, ranks));
  return VisitPackedKeys(keys, order, visit);
}

Status SortedSet::VisitRange(const SortKeyRange& range, ScanOrder order,
                             const ScoreVisitor& visit) {
  if (collection_.has_body()) {
    ASSIGN_OR_RETURN(ScoreIndex* const index, Index());
    PlacedKeys keys(collection_, *index);
    ASSIGN_OR_RETURN(const std::string from, keys.BoundOf(range.from));
    ASSIGN_OR_RETURN(const std::string to, keys.BoundOf(range.to));
    return index->VisitKeys(from, to, order, DecodingKeys(visit));
  }
  ASSIGN_OR_RETURN(const RankRange ranks, RanksOf(range));
  return VisitRanks(ranks, order, visit);
}

Result<std::uint64_t> SortedSet::Scan(std::uint64_t cursor, std::uint64_t count,
                                      const ScoreVisitor& visit) {
  if (!collection_.has_body()) {
    RETURN_IF_ERROR(Visit(visit));
    return std::uint64_t{0};
  }
  return ScanRecords(cursor, count, [&](std::string_view member, double score) -> Result<bool> {
    ASSIGN_OR_RETURN(const bool is_stale, IsStale(member, score));
    return is_stale ? true : visit(member, score);
  });
}

Result<std::uint64_t> SortedSet::ScanRecords(std::uint64_t cursor, std::uint64_t count,
                                             const ScoreVisitor& visit) const {
  return ScanMembers(collection_, cursor, count,
                     [&](std::string_view member, std::string_view value) -> Result<bool> {
                       ASSIGN_OR_RETURN(const double score,
                                        ScoreOfMemberRecord(collection_, value));
                       return visit(member, score);
                     });
}

Status SortedSet::AddToBody(std::uint64_t code, std::string_view member) {
  ASSIGN_OR_RETURN(ScoreIndex* const index, Index());
  // The index changes first, because any earlier write would drop its state from the BodyCache.
  RETURN_IF_ERROR(PlacedKeys(collection_, *index).Insert(code, member));
  return PutMember(collection_, member, SortKey(code));
}

Status SortedSet::MoveToBody() {
  const Collection packed = collection_;
  ASSIGN_OR_RETURN(const auto keys, UnpackSortKeys(packed));
  collection_.metadata.payload.clear();
  collection_.metadata.count = 0;
  RETURN_IF_ERROR(collection_.AddBody());
  for (const std::string_view key : keys)
    RETURN_IF_ERROR(AddToBody(ReadBigEndian(key), MemberOfSortKey(key)));
  return OkStatus();
}

Status SortedSet::Add(std::string_view member, double score) {
  const std::uint64_t code = CodeOfScore(score);
  if (!collection_.has_body()) {
    const std::size_t key_size = kScoreSize + member.size();
    const std::uint64_t bytes = collection_.metadata.payload.size() + key_size +
                                static_cast<std::size_t>(VarintLength(key_size));
    if (collection_.records().inline_limits().Allow(size() + 1, bytes))
      return InsertPackedKey(collection_, SortKey(code, member));
    RETURN_IF_ERROR(MoveToBody());
  }
  return AddToBody(code, member);
}

Status SortedSet::Rescore(std::string_view member, double old_score, double score) {
  if (!collection_.has_body()) {
    RETURN_IF_ERROR(Remove(member));
    return Add(member, score);
  }
  // The new key is added first, so that the index is never empty.
  RETURN_IF_ERROR(AddToBody(CodeOfScore(score), member));
  return PlacedKeys(collection_, *index_).Erase(CodeOfScore(old_score), member);
}

Status SortedSet::Clear() {
  index_.reset();
  return collection_.Remove();
}

Result<bool> SortedSet::Remove(std::string_view member) {
  if (!collection_.has_body()) {
    ASSIGN_OR_RETURN(const auto key, FindPackedMember(collection_, member));
    if (key) ErasePackedKeys(collection_, *key, *key, 1);
    return key.has_value();
  }
  ASSIGN_OR_RETURN(const std::optional<double> score, Score(member));
  if (!score) return false;
  if (size() == 1) {
    RETURN_IF_ERROR(Clear());
    return true;
  }
  ASSIGN_OR_RETURN(ScoreIndex* const index, Index());
  // The index changes first, as in AddToBody.
  RETURN_IF_ERROR(PlacedKeys(collection_, *index).Erase(CodeOfScore(*score), member));
  RETURN_IF_ERROR(DeleteMemberAt(collection_, MemberKey(collection_, member)));
  return true;
}

Status SortedSet::RemoveRanks(RankRange ranks, ScanOrder order, const ScoreVisitor& visit) {
  if (ranks.size() == 0) return OkStatus();
  const ScoreVisitor report = [&](std::string_view member, double score) -> Result<bool> {
    if (visit) RETURN_IF_ERROR(visit(member, score));
    return true;
  };
  if (ranks.size() == size()) {
    if (visit) RETURN_IF_ERROR(VisitRanks(ranks, order, visit));
    return Clear();
  }
  if (!collection_.has_body()) {
    // A damaged payload must not be saved again, so all of it is decoded.
    ASSIGN_OR_RETURN(const auto all, UnpackSortKeys(collection_));
    const auto keys = std::span(all).subspan(ranks.begin, ranks.size());
    RETURN_IF_ERROR(VisitPackedKeys(keys, order, report));
    ErasePackedKeys(collection_, keys.front(), keys.back(), ranks.size());
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const bool defers, ShouldDefer(ranks));
  if (defers) {
    if (visit) RETURN_IF_ERROR(VisitRanks(ranks, order, visit));
    return RemoveDeferred(ranks);
  }
  ASSIGN_OR_RETURN(ScoreIndex* const index, Index());
  PlacedKeys keys(collection_, *index);
  const SortKeyVisitor report_key = DecodingKeys(report);
  return index->EraseRanks(ranks, order, [&](std::string_view key) -> Result<bool> {
    if (visit) RETURN_IF_ERROR(report_key(key));
    ASSIGN_OR_RETURN(const std::string member_key, keys.MemberKeyOf(key));
    RETURN_IF_ERROR(DeleteMemberAt(collection_, member_key));
    return true;
  });
}

Status SortedSet::Save() {
  if (index_) index_->Flush();
  return collection_.Save();
}

}  // namespace beachdb::types
