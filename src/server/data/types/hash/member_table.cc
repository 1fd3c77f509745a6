#include "types/hash/member_table.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/bytes.h"
#include "base/coding.h"
#include "base/parse_number.h"
#include "base/try.h"
#include "types/long_names.h"

namespace beachdb::types {
namespace {

// The work of passing one packed member (see Records::Spend).
constexpr std::uint64_t kPackedMemberWork = 4;

// One random choice costs about as much as passing this many members.
constexpr std::uint64_t kMembersPerSeek = 16;
constexpr std::uint64_t kLongNamesPerSeek = 2;
// A pass over more members would use much of the work limit of a command.
constexpr std::uint64_t kSamplePassMax = 50'000;
// A sample of more members takes several neighbors with each seek.
constexpr std::uint64_t kSampleSeeksMax = 1024;
constexpr std::uint64_t kSampledMemberWork = 64;

bool PassIsCheaper(const MemberTable& table, std::uint64_t count) {
  if (!table.collection().has_body()) return true;
  const std::uint64_t per_seek =
      table.collection().metadata.has(kLongNames) ? kLongNamesPerSeek : kMembersPerSeek;
  return count > 1 && table.size() <= kSamplePassMax && count >= table.size() / per_seek;
}

Status AddToSample(Records& records, std::vector<Member>& sample, std::string_view name,
                   std::string_view value) {
  RETURN_IF_ERROR(records.Spend(kSampledMemberWork));
  RETURN_IF_ERROR(records.Hold(2 * sizeof(Member) + name.size() + value.size()));
  sample.push_back({std::string(name), std::string(value)});
  return OkStatus();
}

// Uses selection sampling (Knuth, Algorithm 3.4.2 S). REQUIRES: count <= table.size().
Result<std::vector<Member>> SampleInOnePass(const MemberTable& table, std::uint64_t count) {
  Records& records = table.collection().records();
  std::vector<Member> sample;
  std::uint64_t unvisited = table.size();
  RETURN_IF_ERROR(
      table.VisitPairs([&](std::string_view name, std::string_view value) -> Result<bool> {
        if (records.random().Uniform(unvisited--) < count - sample.size())
          RETURN_IF_ERROR(AddToSample(records, sample, name, value));
        return sample.size() < count;
      }));
  return sample;
}

// REQUIRES: the table has a body, and count <= table.size() / 2.
Result<std::vector<Member>> SampleWithSeeks(const MemberTable& table, std::uint64_t count) {
  constexpr int kFruitlessSeeksMax = 64;
  const Collection& collection = table.collection();
  std::vector<Member> sample;
  std::set<std::string> chosen;
  int fruitless_seeks = 0;
  const MemberVisitor add = [&](std::string_view name, std::string_view value) -> Result<bool> {
    if (!chosen.emplace(name).second) return true;
    fruitless_seeks = 0;
    RETURN_IF_ERROR(collection.records().Hold(2 * sizeof(std::string) + name.size()));
    RETURN_IF_ERROR(AddToSample(collection.records(), sample, name, value));
    return sample.size() < count;
  };
  while (sample.size() < count) {
    // The pass also finds out whether the metadata counts members that do not exist.
    if (++fruitless_seeks > kFruitlessSeeksMax) return SampleInOnePass(table, count);
    if (count > kSampleSeeksMax) {
      RETURN_IF_ERROR(VisitRandomMembers(collection, count / kSampleSeeksMax, add));
    } else {
      ASSIGN_OR_RETURN(const Member member, RandomMember(collection));
      RETURN_IF_ERROR(add(member.name, member.value));
    }
  }
  return sample;
}

}  // namespace

std::optional<std::int64_t> IntegerOfMember(std::string_view name) {
  return ParseCanonicalNumber<std::int64_t>(name);
}

inline bool MemberTable::NextPacked(Packed& entry) const {
  std::string_view rest = collection_.metadata.payload;
  rest.remove_prefix(entry.end);
  if (!GetPackedString(rest, entry.name) || !(is_set() || GetPackedString(rest, entry.value)))
    return false;
  entry.begin = std::exchange(entry.end, collection_.metadata.payload.size() - rest.size());
  return true;
}

Status MemberTable::CheckPackedEnd(std::size_t end, std::uint64_t count) const {
  if (end != collection_.metadata.payload.size())
    return collection_.Damaged("a packed member is truncated");
  if (count != size()) return collection_.Damaged("its metadata has a wrong count of members");
  return OkStatus();
}

Result<std::optional<MemberTable::Packed>> MemberTable::FindPacked(std::string_view name) const {
  RETURN_IF_ERROR(collection_.records().Spend(collection_.metadata.payload.size() / 8));
  Packed entry;
  std::uint64_t passed = 0;
  for (; passed < size() && NextPacked(entry); ++passed)
    if (EqualBytes(entry.name, name)) return std::optional(entry);
  RETURN_IF_ERROR(CheckPackedEnd(entry.end, passed));
  return std::optional<Packed>();
}

Result<bool> MemberTable::Get(std::string_view name, std::string& value) const {
  if (collection_.has_body()) {
    RETURN_IF_ERROR(CheckMemberState(collection_));
    return GetMember(collection_, name, value);
  }
  ASSIGN_OR_RETURN(const std::optional<Packed> entry, FindPacked(name));
  if (entry) value = entry->value;
  return entry.has_value();
}

Result<bool> MemberTable::Contains(std::string_view name) const {
  if (collection_.has_body()) {
    std::string value;
    return Get(name, value);
  }
  ASSIGN_OR_RETURN(const std::optional<Packed> entry, FindPacked(name));
  return entry.has_value();
}

// Callers announce size() members in a reply before they visit them, so the count is verified.
Status MemberTable::VisitPairs(const MemberVisitor& visit) const {
  std::uint64_t visited = 0;
  bool wants_more = true;
  if (collection_.has_body()) {
    RETURN_IF_ERROR(VisitMembers(
        collection_, [&](std::string_view name, std::string_view value) -> Result<bool> {
          ++visited;
          ASSIGN_OR_RETURN(wants_more, visit(name, value));
          return wants_more;
        }));
    if (!wants_more || visited == size()) return OkStatus();
    return collection_.Damaged("its metadata has a wrong count of members");
  }
  Packed entry;
  for (; wants_more && NextPacked(entry); ++visited) {
    ASSIGN_OR_RETURN(wants_more, visit(entry.name, entry.value));
  }
  RETURN_IF_ERROR(collection_.records().Spend(visited * kPackedMemberWork));
  return wants_more ? CheckPackedEnd(entry.end, visited) : OkStatus();
}

Result<std::uint64_t> MemberTable::Scan(std::uint64_t cursor, std::uint64_t count,
                                        const MemberVisitor& visit) const {
  if (collection_.has_body()) return ScanMembers(collection_, cursor, count, visit);
  RETURN_IF_ERROR(VisitPairs(visit));
  return std::uint64_t{0};
}

std::size_t MemberTable::PositionFor(std::string_view name) const {
  const std::optional<std::int64_t> number = is_set() ? IntegerOfMember(name) : std::nullopt;
  for (Packed entry; number && NextPacked(entry);) {
    const std::optional<std::int64_t> other = IntegerOfMember(entry.name);
    if (!other || *other > *number) return entry.begin;
  }
  return collection_.metadata.payload.size();
}

Status MemberTable::PutPacked(std::size_t begin, std::size_t end, std::string_view name,
                              std::string_view value) {
  std::string& payload = collection_.metadata.payload;
  const auto packed_size = [](std::string_view bytes) {
    return static_cast<std::size_t>(VarintLength(bytes.size())) + bytes.size();
  };
  const std::size_t bytes = packed_size(name) + (is_set() ? 0 : packed_size(value));
  if (!collection_.records().inline_limits().Allow(size(),
                                                   payload.size() - (end - begin) + bytes)) {
    payload.erase(begin, end - begin);
    RETURN_IF_ERROR(MoveToBody(size() - 1));
    return PutMember(collection_, name, value);
  }
  payload.replace(begin, end - begin, bytes, '\0');
  char* out = std::ranges::copy(name, StoreVarint64(&payload[begin], name.size())).out;
  if (!is_set()) std::ranges::copy(value, StoreVarint64(out, value.size()));
  return OkStatus();
}

Status MemberTable::MoveToBody(std::uint64_t packed_count) {
  Collection packed(collection_.records(), collection_.name(), collection_.metadata.type);
  packed.metadata.payload = std::exchange(collection_.metadata.payload, {});
  packed.metadata.count = packed_count;
  RETURN_IF_ERROR(collection_.AddBody());
  return MemberTable(std::move(packed))
      .VisitPairs([&](std::string_view name, std::string_view value) -> Result<bool> {
        RETURN_IF_ERROR(PutMember(collection_, name, value));
        return true;
      });
}

Result<bool> MemberTable::Put(std::string_view name, std::string_view value) {
  if (collection_.has_body() && IsLongName(collection_, name)) {
    ASSIGN_OR_RETURN(const bool exists, Contains(name));
    if (!exists) {
      RETURN_IF_ERROR(PutNew(name, value));
    } else if (!is_set()) {
      RETURN_IF_ERROR(collection_.Put(MemberKey(collection_, name), value));
    }
    return !exists;
  }
  if (collection_.has_body()) {
    RETURN_IF_ERROR(CheckMemberState(collection_));
    const PartKey key = MemberKey(collection_, name);
    std::string old;
    ASSIGN_OR_RETURN(const bool exists, collection_.records().Get(key, old));
    if (!exists || !is_set()) RETURN_IF_ERROR(collection_.Put(key, value));
    if (!exists) ++collection_.metadata.count;
    return !exists;
  }
  ASSIGN_OR_RETURN(const std::optional<Packed> entry, FindPacked(name));
  if (!entry) {
    RETURN_IF_ERROR(PutNew(name, value));
  } else if (!is_set()) {
    RETURN_IF_ERROR(PutPacked(entry->begin, entry->end, name, value));
  }
  return !entry;
}

Status MemberTable::PutNew(std::string_view name, std::string_view value) {
  ++collection_.metadata.count;
  if (collection_.has_body()) return PutMember(collection_, name, value);
  const std::size_t position = PositionFor(name);
  return PutPacked(position, position, name, value);
}

Result<bool> MemberTable::Remove(std::string_view name) {
  ASSIGN_OR_RETURN(const bool exists, Contains(name));
  if (exists) RETURN_IF_ERROR(RemoveExisting(name));
  return exists;
}

Status MemberTable::RemoveExisting(std::string_view name) {
  if (size() == 0) return collection_.Damaged("it has more members than its metadata counts");
  if (collection_.has_body()) {
    RETURN_IF_ERROR(DeleteMemberAt(collection_, MemberKey(collection_, name)));
    ++removed_records_;
  } else {
    ASSIGN_OR_RETURN(const std::optional<Packed> entry, FindPacked(name));
    if (!entry) return collection_.Damaged("a packed member is missing");
    collection_.metadata.payload.erase(entry->begin, entry->end - entry->begin);
  }
  --collection_.metadata.count;
  return OkStatus();
}

Status MemberTable::Save() {
  const std::uint64_t removed = std::exchange(removed_records_, 0);
  if (is_set() && removed > 0 && size() > 0) RETURN_IF_ERROR(LimitTombstones(collection_, removed));
  return collection_.Save();
}

Status MemberTable::CheckPacked() const {
  std::vector<std::string_view> names;
  RETURN_IF_ERROR(VisitPairs([&](std::string_view name, std::string_view) -> Result<bool> {
    RETURN_IF_ERROR(collection_.records().Hold(2 * sizeof(std::string_view)));
    names.push_back(name);
    return true;
  }));
  const auto belongs_before = [](std::string_view a, std::string_view b) {
    const std::optional<std::int64_t> first = IntegerOfMember(a);
    const std::optional<std::int64_t> second = IntegerOfMember(b);
    return first && (!second || *first < *second);
  };
  if (is_set() && !std::is_sorted(names.begin(), names.end(), belongs_before))
    return collection_.Damaged("its integers are out of order");
  std::sort(names.begin(), names.end());
  if (std::adjacent_find(names.begin(), names.end()) == names.end()) return OkStatus();
  return collection_.Damaged("a member is stored twice");
}

Status MemberTable::Check() const {
  if (size() == 0 && collection_.is_stored()) return collection_.Damaged("it is stored but empty");
  if (!collection_.has_body()) return CheckPacked();
  RETURN_IF_ERROR(CheckMembers(collection_));
  const std::string members = collection_.KeyOf(Part::kMembers);
  const std::string names = collection_.KeyOf(Part::kNames);
  return collection_.records().Scan(
      BodyKey(collection_.metadata.id), BodyKey(collection_.metadata.id + 1), ScanOrder::kForward,
      [&](const Record& record) -> Result<bool> {
        if (record.key.starts_with(names)) return true;
        if (record.key.starts_with(members) && (!is_set() || record.value.empty())) return true;
        return collection_.Damaged("its body has a record that is not a member");
      });
}

// ---- random choices -----------------------------------------------------------------------------

// A sample that is a large share of the table is taken in one pass over all members. A smaller
// sample is taken with seeks.

Result<std::vector<Member>> MemberTable::Sample(std::uint64_t count) const {
  count = std::min(count, size());
  std::vector<Member> sample;
  if (count == 0) return sample;
  if (count == 1 && collection_.has_body()) {
    ASSIGN_OR_RETURN(sample.emplace_back(), RandomMember(collection_));
    RETURN_IF_ERROR(collection_.records().Hold(sample[0].name.size() + sample[0].value.size()));
    return sample;
  }
  ASSIGN_OR_RETURN(sample, count > size() / 2 || PassIsCheaper(*this, count)
                               ? SampleInOnePass(*this, count)
                               : SampleWithSeeks(*this, count));
  if (count == size()) return sample;
  for (std::size_t n = sample.size(); n > 1; --n)
    std::swap(sample[n - 1], sample[collection_.records().random().Uniform(n)]);
  return sample;
}

// One seek yields all members of a random range of hashes, which has the same chance to hold each
// member. The pops of one turn share them. A small table needs an exact choice for each pop.
Result<std::string> MemberTable::ChooseForPop() const {
  constexpr std::uint64_t kLargeTable = 2048, kCandidates = 12;
  constexpr std::size_t kCandidateBytesMax = 256;
  Records& records = collection_.records();
  std::vector<std::string>* const candidates = collection_.has_body() && size() >= kLargeTable
                                                   ? records.PopCandidates(collection_.metadata.id)
                                                   : nullptr;
  while (candidates != nullptr && !candidates->empty()) {
    std::string name = std::move(candidates->back());
    candidates->pop_back();
    ASSIGN_OR_RETURN(const bool exists, Contains(name));
    if (exists) return name;
  }
  std::vector<std::string> found;
  bool are_short = true;
  if (candidates != nullptr) {
    RETURN_IF_ERROR(VisitRandomMembers(
        collection_, kCandidates, [&](std::string_view name, std::string_view) -> Result<bool> {
          are_short = name.size() <= kCandidateBytesMax;
          if (are_short) found.emplace_back(name);
          return are_short;
        }));
  }
  if (found.empty() || !are_short) {
    ASSIGN_OR_RETURN(std::vector<Member> sample, Sample(1));
    return std::move(sample.front().name);
  }
  for (std::size_t n = found.size(); n > 1; --n)
    std::swap(found[n - 1], found[records.random().Uniform(n)]);
  std::string name = std::move(found.back());
  found.pop_back();
  *candidates = std::move(found);
  return name;
}

Status MemberTable::SampleWithRepeats(std::uint64_t count, const MemberVisitor& visit) const {
  Records& records = collection_.records();
  // The fixed work is counted first, so that a huge count fails before it builds a huge reply.
  constexpr std::uint64_t kBeyondAnyLimit = std::uint64_t{1} << 48;
  RETURN_IF_ERROR(records.Spend(std::min(count, kBeyondAnyLimit) * kSampledMemberWork));
  std::vector<Member> all;
  if (count > 0 && PassIsCheaper(*this, count)) {
    ASSIGN_OR_RETURN(all, SampleInOnePass(*this, size()));
  }
  Member sought;
  for (bool wants_more = true; wants_more && count > 0; --count) {
    if (all.empty()) {
      ASSIGN_OR_RETURN(sought, RandomMember(collection_));
    }
    const Member& member = all.empty() ? sought : all[records.random().Uniform(all.size())];
    RETURN_IF_ERROR(records.Spend(member.name.size() + member.value.size()));
    ASSIGN_OR_RETURN(wants_more, visit(member.name, member.value));
  }
  return OkStatus();
}

}  // namespace beachdb::types
