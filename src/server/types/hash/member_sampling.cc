// The random choices of MemberTable. A sample that is a large share of the table is taken in one
// pass over all members. A smaller sample is taken with seeks.
#include <algorithm>
#include <set>
#include <utility>

#include "base/try.h"
#include "types/hash/member_table.h"

namespace beachdb::types {
namespace {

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
