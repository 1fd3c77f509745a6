// A sorted set in either layout: packed into its metadata (packed_scores.h), or in a body of member
// records and a score index (score_index.h). See docs/internals/formats/collections-sorted-set.md.
//
// Lifetime: the collection must outlive this object, and must not move. After changes, call Save
// here, not on the collection. A visitor must not use the sorted set that it visits.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "types/collection.h"
#include "types/sorted_set/score_index.h"
#include "types/sorted_set/sort_key.h"

namespace beachdb::types {

// Receives a member, which is valid during the call, and its score. Returns whether to continue.
using ScoreVisitor = std::function<Result<bool>(std::string_view member, double score)>;

// The members whose sort keys are in [from, to).
struct SortKeyRange {
  std::string from;
  std::string to;
};

// A position in the order of names. It is just before `name`, or after all names if that is absent.
using NameBound = std::optional<std::string>;

class SortedSet {
 public:
  explicit SortedSet(Collection& collection) : collection_(collection) {}

  const Collection& collection() const { return collection_; }
  std::uint64_t size() const { return collection_.metadata.count; }

  // Returns the score of a member, or nullopt if it is absent.
  Result<std::optional<double>> Score(std::string_view member) const;
  // Returns the number of members whose sort keys are less than `key`.
  Result<std::uint64_t> CountBelow(std::string_view key);
  Result<RankRange> RanksOf(const SortKeyRange& range);
  // Returns the members with names in [from, to). The result is well defined only if the names
  // ascend with the ranks, as they do if all scores are equal.
  Result<RankRange> RanksOfNames(const NameBound& from, const NameBound& to);

  // Visits all members in ascending order.
  Status Visit(const ScoreVisitor& visit) {
    return VisitRanks({0, size()}, ScanOrder::kForward, visit);
  }
  // REQUIRES: ranks.end <= size(), unless the range is empty.
  Status VisitRanks(RankRange ranks, ScanOrder order, const ScoreVisitor& visit);
  Status VisitRange(const SortKeyRange& range, ScanOrder order, const ScoreVisitor& visit);
  // Works like ScanMembers. A packed set is visited completely.
  Result<std::uint64_t> Scan(std::uint64_t cursor, std::uint64_t count, const ScoreVisitor& visit);

  // Adds a member. It is fastest in ascending order.
  // REQUIRES: the member is absent, and the score is not NaN.
  Status Add(std::string_view member, double score);
  // Changes the score of a member. REQUIRES: it has `old_score`, which differs from `score`.
  Status Rescore(std::string_view member, double old_score, double score);
  // Removes a member, and returns whether it was present.
  Result<bool> Remove(std::string_view member);
  // Removes a range as in VisitRanks. It passes each member to `visit` unless that is null. A
  // request to stop may end the visits, but not the removal. A large removal leaves its member
  // records to a cleanup; see deferred_removal.h.
  Status RemoveRanks(RankRange ranks, ScanOrder order, const ScoreVisitor& visit);
  // Writes the metadata, or removes the collection if it is empty.
  Status Save();

  // Runs one step of the cleanup, and schedules the next one unless it was the last. The step
  // changes no member, but the caller must store the metadata.
  // REQUIRES: the set has the extension kDeferredRemoval.
  Status DeleteStaleRecords();
  // Returns the number of stale member records that the cleanup has yet to reach.
  Result<std::uint64_t> CountStaleRecords() const;

 private:
  // Returns the index of a set that has a body.
  Result<ScoreIndex*> Index() const;
  Status MoveToBody();
  Status AddToBody(std::uint64_t code, std::string_view member);
  // Returns a visitor that passes the members of the index's keys to `visit`, which must outlive
  // it. REQUIRES: the index is open.
  SortKeyVisitor DecodingKeys(const ScoreVisitor& visit);
  // Returns the first rank from `begin` on whose member is not before `bound`.
  Result<std::uint64_t> RankOfName(const NameBound& bound, std::uint64_t begin);
  Status Clear();
  // Works like ScanMembers, so it also visits stale records.
  Result<std::uint64_t> ScanRecords(std::uint64_t cursor, std::uint64_t count,
                                    const ScoreVisitor& visit) const;

  // These functions are in deferred_removal.cc.
  Result<bool> ShouldDefer(RankRange ranks);
  Status RemoveDeferred(RankRange ranks);
  // Returns whether the member record with this score belongs to a member that was removed.
  Result<bool> IsStale(std::string_view member, double score) const;

  Collection& collection_;
  mutable std::optional<ScoreIndex> index_;  // It is opened on first use.
};

// Checks all invariants of a stored sorted set.
Status CheckSortedSet(const Collection& collection);

}  // namespace beachdb::types
