#include "types/member_records.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/hash.h"
#include "base/try.h"

namespace beachdb::types {
namespace {

constexpr int kBitsBelowCursor = 12;
constexpr int kBitsBelowBoundary = 32;

// The payload of a set with a body. An empty payload means that all three numbers are 0.
struct Generations {
  static constexpr std::size_t kEncodedSize = 3 * sizeof(std::uint32_t);

  static Generations Of(const Metadata& metadata) {
    if (metadata.type != Type::kSet || metadata.payload.size() != kEncodedSize) return {};
    const char* bytes = metadata.payload.data();
    return {LoadFixed32(bytes), LoadFixed32(bytes + 4), LoadFixed32(bytes + 8)};
  }
  void StoreIn(Metadata& metadata) const {
    metadata.payload.clear();
    for (const std::uint32_t number : {current, boundary, removed})
      PutFixed32(metadata.payload, number);
  }
  std::uint64_t first_unmoved_hash() const { return std::uint64_t{boundary} << kBitsBelowBoundary; }
  std::uint32_t OfHash(std::uint64_t hash) const {
    return hash < first_unmoved_hash() ? current + 1 : current;
  }

  std::uint32_t current = 0;
  // A member whose hash starts with 32 bits below this number is in generation `current + 1`.
  std::uint32_t boundary = 0;
  std::uint32_t removed = 0;  // the number of deletions since the latest move started
};

using HashedVisitor =
    std::function<Result<bool>(std::uint64_t hash, std::string_view name, std::string_view value)>;

std::uint64_t HashOfMember(const Collection& collection, std::string_view name) {
  return XXH3_64bits_withSeed(name.data(), name.size(), collection.metadata.seed);
}

std::string KeyOfHash(const Collection& collection, std::uint32_t generation, std::uint64_t hash) {
  std::string key = collection.KeyOf(Part::kMembers);
  if (collection.metadata.type == Type::kSet) PutVarint32(key, generation);
  AppendBigEndian(key, hash);
  return key;
}

// Visits the members of one generation with hashes in [first, last]. Returns false if the visitor
// has stopped.
Result<bool> VisitGeneration(const Collection& collection, std::uint32_t generation,
                             std::uint64_t first, std::uint64_t last, const HashedVisitor& visit) {
  const std::string from = KeyOfHash(collection, generation, first);
  const std::size_t hash_offset = from.size() - sizeof first;
  std::string to = KeyOfHash(collection, generation, last + 1);
  if (last == UINT64_MAX) {
    to.resize(hash_offset);
    ++to.back();
  }
  bool wants_more = true;
  RETURN_IF_ERROR(collection.records().Scan(
      from, to, ScanOrder::kForward, [&](const Record& record) -> Result<bool> {
        if (record.key.size() < from.size()) return collection.Damaged("a member's key is short");
        ASSIGN_OR_RETURN(wants_more, visit(ReadBigEndian(record.key.substr(hash_offset)),
                                           record.key.substr(from.size()), record.value));
        return wants_more;
      }));
  return wants_more;
}

// Visits the members with hashes from `first` to `last`, wrapping around if first > last.
Status VisitHashes(const Collection& collection, std::uint64_t first, std::uint64_t last,
                   const HashedVisitor& visit) {
  RETURN_IF_ERROR(CheckMemberState(collection));
  const Generations generations = Generations::Of(collection.metadata);
  const std::uint64_t unmoved = generations.first_unmoved_hash();
  for (;;) {
    std::uint64_t until = first <= last ? last : UINT64_MAX;
    if (first < unmoved) until = std::min(until, unmoved - 1);
    ASSIGN_OR_RETURN(const bool wants_more,
                     VisitGeneration(collection, generations.OfHash(first), first, until, visit));
    if (!wants_more || until == last) return OkStatus();
    first = until + 1;
  }
}

HashedVisitor IgnoringHash(const MemberVisitor& visit) {
  return [&visit](std::uint64_t, std::string_view name, std::string_view value) {
    return visit(name, value);
  };
}

// Moves about `count` members to the next generation, and updates `generations`.
Status MoveMembers(Collection& collection, Generations& generations, std::uint64_t count) {
  constexpr std::size_t kBytesMax = 128 << 10;
  std::vector<std::pair<std::uint64_t, std::string>> members;
  std::size_t bytes = 0;
  std::uint32_t boundary = 0;
  RETURN_IF_ERROR(
      VisitHashes(collection, generations.first_unmoved_hash(), UINT64_MAX,
                  [&](std::uint64_t hash, std::string_view name, std::string_view) -> Result<bool> {
                    if ((members.size() >= count || bytes >= kBytesMax) &&
                        hash >> kBitsBelowBoundary != members.back().first >> kBitsBelowBoundary) {
                      boundary = static_cast<std::uint32_t>(hash >> kBitsBelowBoundary);
                      return false;
                    }
                    members.emplace_back(hash, name);
                    bytes += name.size();
                    return true;
                  }));
  for (const auto& [hash, name] : members) {
    RETURN_IF_ERROR(
        collection.records().Delete(KeyOfHash(collection, generations.current, hash).append(name)));
    RETURN_IF_ERROR(
        collection.Put(KeyOfHash(collection, generations.current + 1, hash).append(name), {}));
  }
  generations.boundary = boundary;
  if (boundary == 0) ++generations.current;
  return OkStatus();
}

}  // namespace

std::string MemberKey(const Collection& collection, std::string_view name) {
  const std::uint64_t hash = HashOfMember(collection, name);
  std::string key = KeyOfHash(collection, Generations::Of(collection.metadata).OfHash(hash), hash);
  key += name;
  return key;
}

Status VisitMembers(const Collection& collection, const MemberVisitor& visit) {
  return VisitHashes(collection, 0, UINT64_MAX, IgnoringHash(visit));
}

Result<std::uint64_t> ScanMembers(const Collection& collection, std::uint64_t cursor,
                                  std::uint64_t count, const MemberVisitor& visit) {
  if (cursor > UINT64_MAX >> kBitsBelowCursor) return std::uint64_t{0};
  std::uint64_t next = 0;
  std::uint64_t visited = 0;
  RETURN_IF_ERROR(VisitHashes(
      collection, cursor << kBitsBelowCursor, UINT64_MAX,
      [&](std::uint64_t hash, std::string_view name, std::string_view value) -> Result<bool> {
        // Members with the same cursor must be in the same page.
        const std::uint64_t member_cursor = hash >> kBitsBelowCursor;
        if (visited >= count && member_cursor != cursor) {
          next = member_cursor;
          return false;
        }
        cursor = member_cursor;
        ++visited;
        RETURN_IF_ERROR(visit(name, value));
        return true;
      }));
  return next;
}

Status VisitMembersFromRandom(const Collection& collection, const MemberVisitor& visit) {
  const std::uint64_t first = collection.records().random().Next();
  return VisitHashes(collection, first, first - 1, IgnoringHash(visit));
}

Status VisitRandomMembers(const Collection& collection, std::uint64_t expected,
                          const MemberVisitor& visit) {
  const std::uint64_t first = collection.records().random().Next();
  const std::uint64_t width = UINT64_MAX / collection.metadata.count * expected;
  return VisitHashes(collection, first, first + width, IgnoringHash(visit));
}

// The first member after a random hash would be chosen in proportion to the gap before it, and
// repeated pops would then widen the largest gaps. This function uses rejection sampling instead.
// It chooses a short range of hashes and a position, and tries again if the range has no member at
// that position. That takes about 1.4 seeks, and the range also limits the tombstones of a seek.
Result<Member> RandomMember(const Collection& collection) {
  constexpr std::uint64_t kMembersPerRange = 6;
  constexpr std::uint64_t kPositions = 8;
  constexpr std::uint64_t kFewMembers = 24;
  constexpr int kAttempts = 32;
  const std::uint64_t count = collection.metadata.count;
  if (count == 0) return collection.Damaged("it is stored but empty");
  Random& random = collection.records().random();
  std::uint64_t skips = 0;
  std::optional<Member> chosen;
  const MemberVisitor choose = [&](std::string_view name, std::string_view value) -> Result<bool> {
    if (skips-- == 0) chosen = {std::string(name), std::string(value)};
    return !chosen;
  };
  for (int i = 0; count > kFewMembers && !chosen && i < kAttempts; ++i) {
    skips = random.Uniform(kPositions);
    RETURN_IF_ERROR(VisitRandomMembers(collection, kMembersPerRange, choose));
  }
  if (!chosen) {
    skips = random.Uniform(std::min(count, kFewMembers));
    RETURN_IF_ERROR(count <= kFewMembers ? VisitMembers(collection, choose)
                                         : VisitMembersFromRandom(collection, choose));
  }
  if (!chosen) return collection.Damaged("it has fewer members than its metadata counts");
  return *std::move(chosen);
}

// A move of n members starts after more than 4n deletions, so it adds at most a quarter of a moved
// member to each deletion.
Status LimitTombstones(Collection& collection, std::uint64_t removed) {
  constexpr std::uint64_t kTombstonesPerMember = 4;
  constexpr std::uint64_t kFewTombstones = 64;
  constexpr std::uint64_t kStepMin = 32;
  constexpr std::uint64_t kStepMax = 1024;
  Generations generations = Generations::Of(collection.metadata);
  generations.removed = static_cast<std::uint32_t>(
      std::min<std::uint64_t>(generations.removed + removed, UINT32_MAX));
  const bool starts =
      generations.boundary == 0 &&
      generations.removed > kFewTombstones + kTombstonesPerMember * collection.metadata.count;
  if (starts) generations.removed = 0;
  if (starts || generations.boundary != 0) {
    RETURN_IF_ERROR(
        MoveMembers(collection, generations, std::clamp(4 * removed, kStepMin, kStepMax)));
  }
  generations.StoreIn(collection.metadata);
  return OkStatus();
}

Status CheckMemberState(const Collection& collection) {
  const Metadata& metadata = collection.metadata;
  if (metadata.type == Type::kSortedSet || metadata.payload.empty() ||
      (metadata.type == Type::kSet && metadata.payload.size() == Generations::kEncodedSize))
    return OkStatus();
  return collection.Damaged("the payload of its metadata has a wrong size");
}

Status CheckMembers(const Collection& collection) {
  RETURN_IF_ERROR(CheckMemberState(collection));
  std::uint64_t count = 0;
  RETURN_IF_ERROR(collection.records().Scan(
      collection.KeyOf(Part::kMembers), collection.EndOf(Part::kMembers), ScanOrder::kForward,
      [&](const Record& record) -> Result<bool> {
        ++count;
        std::string_view rest = record.key.substr(kPartPrefixSize);
        std::uint32_t generation = 0;
        std::uint64_t hash = 0;
        if ((collection.metadata.type == Type::kSet && !GetVarint32(rest, generation)) ||
            !GetFixed64(rest, hash))
          return collection.Damaged("a member's key is short");
        if (record.key == MemberKey(collection, rest)) return true;
        return collection.Damaged("a member is stored under a wrong hash or generation");
      }));
  if (count == collection.metadata.count) return OkStatus();
  return collection.Damaged("its metadata counts " + std::to_string(collection.metadata.count) +
                            " members, but its body has " + std::to_string(count));
}

}  // namespace beachdb::types
