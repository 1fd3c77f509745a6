#include "types/member_records.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/coding.h"
#include "base/hash.h"
#include "base/try.h"
#include "types/long_names.h"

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

std::uint64_t HashOfMember(const Collection& collection, std::string_view name) {
  return XXH3_64bits_withSeed(name.data(), name.size(), collection.metadata.seed);
}

// The bits are inverted, so that the key differs from that of a short name that equals the digest.
std::uint64_t HashOfDigest(const Collection& collection, std::string_view digest) {
  return ~HashOfMember(collection, digest);
}

// Returns whether `name`, which follows `hash` in a member's key, is the digest of a long name.
bool IsNameDigest(const Collection& collection, std::uint64_t hash, std::string_view name) {
  return collection.metadata.has(kLongNames) && name.size() == kNameDigestSize &&
         hash == HashOfDigest(collection, name);
}

struct MemberKeyParts {
  std::uint64_t hash = 0;
  std::string_view name;  // or its digest
};

Result<MemberKeyParts> SplitMemberKey(const Collection& collection, std::string_view key) {
  std::string_view rest = key.substr(std::min(key.size(), kPartPrefixSize));
  std::uint32_t generation = 0;
  if ((collection.metadata.type == Type::kSet && !GetVarint32(rest, generation)) ||
      rest.size() < sizeof(std::uint64_t))
    return collection.Damaged("a member's key is short");
  return MemberKeyParts{ReadBigEndian(rest), rest.substr(sizeof(std::uint64_t))};
}

// Only the keys of a set have a generation.
PartKey KeyOfHash(const Collection& collection, std::uint32_t generation, std::uint64_t hash,
                  std::string_view name = {}) {
  PartKey key(collection.metadata.id, Part::kMembers);
  if (collection.metadata.type == Type::kSet) key.AppendVarint(generation);
  key.AppendNumber(hash).Append(name);
  return key;
}

PartKey JoinMemberKey(const Collection& collection, std::uint64_t hash, std::string_view name) {
  return KeyOfHash(collection, Generations::Of(collection.metadata).OfHash(hash), hash, name);
}

// Visits the members of one generation with hashes in [first, last]. Returns false if the visitor
// has stopped. It receives a member's hash, its name or the digest of that, and its value.
template <typename HashedVisitor>
Result<bool> VisitGeneration(const Collection& collection, std::uint32_t generation,
                             std::uint64_t first, std::uint64_t last, const HashedVisitor& visit,
                             ScanOrder order = ScanOrder::kForward) {
  const PartKey from = KeyOfHash(collection, generation, first);
  const std::size_t hash_offset = from.size() - sizeof first;
  const PartKey next_hash = KeyOfHash(collection, generation, last + 1);
  std::string_view to = next_hash;
  std::string end_of_generation;
  if (last == UINT64_MAX) {
    end_of_generation = to.substr(0, hash_offset);
    ++end_of_generation.back();
    to = end_of_generation;
  }
  bool wants_more = true;
  RETURN_IF_ERROR(
      collection.records().Scan(from, to, order, [&](const Record& record) -> Result<bool> {
        if (record.key.size() < from.size()) return collection.Damaged("a member's key is short");
        ASSIGN_OR_RETURN(wants_more, visit(ReadBigEndian(record.key.substr(hash_offset)),
                                           record.key.substr(from.size()), record.value));
        return wants_more;
      }));
  return wants_more;
}

// Visits the members with hashes from `first` to `last`, wrapping around if first > last.
template <typename HashedVisitor>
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

// Visits a random range of hashes that holds `expected` members on average.
template <typename HashedVisitor>
Status VisitRandomHashes(const Collection& collection, std::uint64_t expected,
                         const HashedVisitor& visit) {
  const std::uint64_t first = collection.records().random().Next();
  const std::uint64_t width = UINT64_MAX / collection.metadata.count * expected;
  return VisitHashes(collection, first, first + width, visit);
}

[[gnu::cold]] Result<bool> VisitDigest(const Collection& collection, std::string_view digest,
                                       std::string_view value, const MemberVisitor& visit) {
  return VisitLongName(collection, digest,
                       [&](std::string_view name) { return visit(name, value); });
}

// Passes a member to `visit`, after reading its name if the key holds only a digest.
inline Result<bool> VisitWithName(const Collection& collection, std::uint64_t hash,
                                  std::string_view name, std::string_view value,
                                  const MemberVisitor& visit) {
  return IsNameDigest(collection, hash, name) ? VisitDigest(collection, name, value, visit)
                                              : visit(name, value);
}

auto ReadingNames(const Collection& collection, const MemberVisitor& visit) {
  return [&collection, &visit](std::uint64_t hash, std::string_view name, std::string_view value) {
    return VisitWithName(collection, hash, name, value, visit);
  };
}

Result<bool> IsStoredName(const Collection& collection, std::string_view digest,
                          std::string_view name) {
  return VisitLongName(collection, digest, [&](std::string_view stored) { return stored == name; });
}

// Checks that the long names belong to the `count` members whose keys hold a digest.
Status CheckNamesOfMembers(const Collection& collection, std::uint64_t count) {
  std::string value;
  RETURN_IF_ERROR(CheckLongNames(collection, [&](std::string_view digest) -> Status {
    ASSIGN_OR_RETURN(const bool exists,
                     collection.records().Get(MemberKeyOfDigest(collection, digest), value));
    if (!exists || count == 0) return collection.Damaged("a long name belongs to no member");
    --count;
    return OkStatus();
  }));
  return count == 0 ? OkStatus() : collection.Damaged("the record of a long name is missing");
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
        collection.records().Delete(KeyOfHash(collection, generations.current, hash, name)));
    RETURN_IF_ERROR(collection.Put(KeyOfHash(collection, generations.current + 1, hash, name), {}));
  }
  generations.boundary = boundary;
  if (boundary == 0) ++generations.current;
  return OkStatus();
}

}  // namespace

PartKey MemberKey(const Collection& collection, std::string_view name) {
  if (IsLongName(collection, name))
    return MemberKeyOfDigest(collection, DigestOfName(collection, name));
  return JoinMemberKey(collection, HashOfMember(collection, name), name);
}

PartKey MemberKeyOfDigest(const Collection& collection, std::string_view digest) {
  return JoinMemberKey(collection, HashOfDigest(collection, digest), digest);
}

Result<bool> GetMember(const Collection& collection, std::string_view name, std::string& value) {
  Records& records = collection.records();
  if (!IsLongName(collection, name)) return records.Get(MemberKey(collection, name), value);
  if (!collection.metadata.has(kLongNames)) return false;
  ASSIGN_OR_RETURN(const std::string digest, SpendOnDigest(collection, name));
  std::string found;
  ASSIGN_OR_RETURN(const bool exists, records.Get(MemberKeyOfDigest(collection, digest), found));
  if (!exists) return false;
  ASSIGN_OR_RETURN(const bool is_same, IsStoredName(collection, digest, name));
  if (is_same) value = std::move(found);
  return is_same;
}

void PrefetchMembers(const Collection& collection, std::span<const std::string_view> names) {
  // The hash nearly always decides the place of a key, so the name is left out.
  constexpr std::size_t kStartSizeMax = kPartPrefixSize + 5 + sizeof(std::uint64_t);
  char starts[Records::kPrefetchMax][kStartSizeMax];
  std::array<std::string_view, Records::kPrefetchMax> views;
  for (std::size_t i = 0; i < names.size(); ++i) {
    const PartKey start = JoinMemberKey(collection, HashOfMember(collection, names[i]), {});
    CopyBytes(starts[i], start);
    views[i] = {starts[i], start.size()};
  }
  collection.records().Prefetch({views.data(), names.size()});
}

Status PutMember(Collection& collection, std::string_view name, std::string_view value) {
  if (!IsLongName(collection, name)) return collection.Put(MemberKey(collection, name), value);
  ASSIGN_OR_RETURN(const std::string digest, SpendOnDigest(collection, name));
  const PartKey key = MemberKeyOfDigest(collection, digest);
  std::string old;
  ASSIGN_OR_RETURN(const bool exists, collection.records().Get(key, old));
  if (exists) {
    ASSIGN_OR_RETURN(const bool is_same, IsStoredName(collection, digest, name));
    if (!is_same) {
      return Error(Code::kNotSupported,
                   "ERR a long field or member has the same digest as another one in this key: "
                   "change it, or store it in another key");
    }
  } else {
    RETURN_IF_ERROR(PutLongName(collection, digest, name));
  }
  return collection.Put(key, value);
}

Status DeleteMemberAt(const Collection& collection, std::string_view key) {
  if (collection.metadata.has(kLongNames)) {
    ASSIGN_OR_RETURN(const MemberKeyParts parts, SplitMemberKey(collection, key));
    if (IsNameDigest(collection, parts.hash, parts.name))
      RETURN_IF_ERROR(DeleteLongName(collection, parts.name));
  }
  return collection.records().Delete(key);
}

Status VisitMembers(const Collection& collection, const MemberVisitor& visit) {
  return VisitHashes(collection, 0, UINT64_MAX, ReadingNames(collection, visit));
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
        const std::uint64_t member_cursor = hash >> (kBitsBelowCursor + kZeroBitsOfCursor)
                                                        << kZeroBitsOfCursor;
        if (visited >= count && member_cursor != cursor) {
          next = member_cursor;
          return false;
        }
        cursor = member_cursor;
        ++visited;
        RETURN_IF_ERROR(VisitWithName(collection, hash, name, value, visit));
        return true;
      }));
  return next;
}

// The cursor is an exclusive upper bound, and 0 wraps around to the end.
Result<std::uint64_t> ScanMembersBackward(const Collection& collection, std::uint64_t cursor,
                                          std::uint64_t count, const MemberVisitor& visit) {
  if (cursor > UINT64_MAX >> kBitsBelowCursor) return std::uint64_t{0};
  RETURN_IF_ERROR(CheckMemberState(collection));
  const Generations generations = Generations::Of(collection.metadata);
  const std::uint64_t unmoved = generations.first_unmoved_hash();
  std::uint64_t visited = 0;
  const auto take = [&](std::uint64_t hash, std::string_view name,
                        std::string_view value) -> Result<bool> {
    // Members with the same cursor must be in the same page.
    if (visited >= count && hash >> kBitsBelowCursor != cursor) return false;
    cursor = hash >> kBitsBelowCursor;
    ++visited;
    RETURN_IF_ERROR(VisitWithName(collection, hash, name, value, visit));
    return true;
  };
  for (std::uint64_t last = (cursor << kBitsBelowCursor) - 1;; last = unmoved - 1) {
    const std::uint64_t first = last >= unmoved ? unmoved : 0;
    ASSIGN_OR_RETURN(const bool wants_more,
                     VisitGeneration(collection, generations.OfHash(first), first, last, take,
                                     ScanOrder::kReverse));
    if (!wants_more) return cursor;
    if (first == 0) return std::uint64_t{0};
  }
}

Status VisitRandomMembers(const Collection& collection, std::uint64_t expected,
                          const MemberVisitor& visit) {
  return VisitRandomHashes(collection, expected, ReadingNames(collection, visit));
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
  const MemberVisitor keep = [&](std::string_view name, std::string_view value) {
    chosen = {std::string(name), std::string(value)};
    return false;
  };
  const auto choose = [&](std::uint64_t hash, std::string_view name,
                          std::string_view value) -> Result<bool> {
    if (skips-- > 0) return true;
    return VisitWithName(collection, hash, name, value, keep);
  };
  for (int i = 0; count > kFewMembers && !chosen && i < kAttempts; ++i) {
    skips = random.Uniform(kPositions);
    RETURN_IF_ERROR(VisitRandomHashes(collection, kMembersPerRange, choose));
  }
  if (!chosen) {
    skips = random.Uniform(std::min(count, kFewMembers));
    const std::uint64_t first = count <= kFewMembers ? 0 : random.Next();
    RETURN_IF_ERROR(VisitHashes(collection, first, first - 1, choose));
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
  if (metadata.type == Type::kSortedSet || metadata.payload.empty() || metadata.has(kFieldTtls) ||
      (metadata.type == Type::kSet && metadata.payload.size() == Generations::kEncodedSize))
    return OkStatus();
  return collection.Damaged("the payload of its metadata has a wrong size");
}

Status CheckMembers(const Collection& collection) {
  RETURN_IF_ERROR(CheckMemberState(collection));
  std::uint64_t count = 0;
  std::uint64_t digests = 0;
  RETURN_IF_ERROR(collection.records().Scan(
      collection.KeyOf(Part::kMembers), collection.EndOf(Part::kMembers), ScanOrder::kForward,
      [&](const Record& record) -> Result<bool> {
        ++count;
        ASSIGN_OR_RETURN(const MemberKeyParts parts, SplitMemberKey(collection, record.key));
        const bool is_digest = IsNameDigest(collection, parts.hash, parts.name);
        digests += is_digest ? 1 : 0;
        if (record.key == (is_digest ? MemberKeyOfDigest(collection, parts.name)
                                     : MemberKey(collection, parts.name)))
          return true;
        return collection.Damaged("a member is stored under a wrong hash or generation");
      }));
  RETURN_IF_ERROR(CheckNamesOfMembers(collection, digests));
  if (count == collection.metadata.count) return OkStatus();
  return collection.Damaged("its metadata counts " + std::to_string(collection.metadata.count) +
                            " members, but its body has " + std::to_string(count));
}

}  // namespace beachdb::types
