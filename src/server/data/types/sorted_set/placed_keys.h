// Keeps the score index in exact order although long names do not fit into its keys. See
// docs/internals/formats/collections-sorted-set.md.
//
// The stem of a sort key is its first kStemSize bytes, and the longer keys with one stem form a
// zone. A member with a long name gets a placed key: its stem, followed by a short label that puts
// it between its neighbors in the zone. The value of that key's record identifies the member.
// Finding the neighbors reads no name in an empty zone, one name at the end of a zone, and takes a
// binary search otherwise.
//
// Invariants:
//   1. The keys of the index are in the same order as the sort keys of their members.
//   2. Each key has the stem of its member's sort key.
//   3. A member with a short name has its sort key, unless that would have violated invariant 1.
//   4. Only a collection with kLongNames has placed keys.
//
// Lifetime: the collection and its index must outlive this object.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "types/collection.h"
#include "types/long_names.h"
#include "types/sorted_set/score_index.h"
#include "types/sorted_set/sort_key.h"

namespace beachdb::types {

class PlacedKeys {
 public:
  PlacedKeys(Collection& collection, ScoreIndex& index) : collection_(collection), index_(index) {}

  // These functions work like those of ScoreIndex, for the sort key of `code` and `member`.
  Status Insert(std::uint64_t code, std::string_view member);
  Status Erase(std::uint64_t code, std::string_view member);
  Result<bool> Contains(std::uint64_t code, std::string_view member);
  Result<std::uint64_t> CountBelow(std::string_view sort_key);
  // Returns a bound that divides the keys of the index as `sort_key` divides the members.
  Result<std::string> BoundOf(std::string_view sort_key);

  // REQUIRES for both functions: `key` is in the index.
  // Passes the name of the key's member to `visit`, and returns the visitor's result.
  Result<bool> VisitName(std::string_view key, const NameVisitor& visit);
  // Returns the key of the member's record. It reads no long name.
  Result<std::string> MemberKeyOf(std::string_view key);

 private:
  // The neighbors of a name in its zone. A key is empty if there is no such neighbor.
  struct Gap {
    std::string lower;      // the last key whose member is before the name
    std::string upper;      // the key after that
    bool is_taken = false;  // The member of `upper` has the name. `lower` is then meaningless.
  };
  struct Labels;

  bool IsInZone(std::string_view member) const {
    return member.size() > kStemSize - kScoreSize && collection_.metadata.has(kLongNames);
  }
  // Returns the digest of the member's name if that is long, and otherwise the name. The result is
  // valid until the next call.
  Result<std::string_view> ReferenceOf(std::string_view key);
  // Returns a number below, equal to or above 0, as the key's member sorts relative to `member`.
  Result<int> Compare(std::string_view key, std::string_view member);
  Result<RankRange> RanksOfZone(const std::string& stem);
  Result<Gap> FindGap(const std::string& stem, std::string_view member);
  Result<Gap> SearchGap(const std::string& stem, std::string_view member);
  // Inserts a key into a gap that has no space for a label, by giving its neighbors new keys too.
  Status InsertWithNeighbors(const std::string& stem, const Gap& gap, std::string_view reference);
  // Replaces the keys with `ranks` by `labels`, which have one more key for a new member at `rank`.
  Status Relabel(RankRange ranks, const Labels& labels, std::uint64_t rank,
                 std::string_view reference);

  Collection& collection_;
  ScoreIndex& index_;
  std::string reference_;
};

}  // namespace beachdb::types
