// The random choices of a hash. While expired fields are still stored, a choice rejects them, or
// passes over all fields if that is cheaper.
#include <algorithm>
#include <utility>

#include "base/try.h"
#include "types/hash/hash.h"

namespace beachdb::types {
namespace {

// One random choice costs about as much as passing this many fields.
constexpr std::uint64_t kFieldsPerChoice = 16;
constexpr std::uint64_t kChosenFieldWork = 64;

}  // namespace

// Uses selection sampling (Knuth, Algorithm 3.4.2 S), and keeps the sample shuffled.
Result<std::vector<Member>> Hash::SampleInOnePass(std::uint64_t count, std::uint64_t size) {
  Records& records = collection().records();
  std::vector<Member> sample;
  RETURN_IF_ERROR(VisitPairs([&](std::string_view name, std::string_view value) -> Result<bool> {
    if (records.random().Uniform(size--) >= count - sample.size()) return true;
    RETURN_IF_ERROR(records.Hold(2 * sizeof(Member) + name.size() + value.size()));
    sample.push_back({std::string(name), std::string(value)});
    std::swap(sample.back(), sample[records.random().Uniform(sample.size())]);
    return sample.size() < count;
  }));
  return sample;
}

Result<std::vector<Member>> Hash::Sample(std::uint64_t count) {
  if (!has_expired_fields()) return table_.Sample(count);
  ASSIGN_OR_RETURN(const std::uint64_t size, Count());
  count = std::min(count, size);
  if (count == 0) return std::vector<Member>();
  for (std::uint64_t drawn = 2 * count * (table_.size() / size);
       drawn <= table_.size() / kFieldsPerChoice; drawn *= 2) {
    ASSIGN_OR_RETURN(std::vector<Member> candidates, table_.Sample(drawn));
    std::vector<Member> sample;
    for (Member& candidate : candidates) {
      ASSIGN_OR_RETURN(const bool is_expired, IsExpiredField(candidate.name));
      if (!is_expired) sample.push_back(std::move(candidate));
      if (sample.size() == count) return sample;
    }
  }
  return SampleInOnePass(count, size);
}

Status Hash::SampleWithRepeats(std::uint64_t count, const MemberVisitor& visit) {
  if (!has_expired_fields()) return table_.SampleWithRepeats(count, visit);
  ASSIGN_OR_RETURN(const std::uint64_t size, Count());
  bool wants_more = true;
  if (count < size / kFieldsPerChoice) {
    while (wants_more && count > 0) {
      RETURN_IF_ERROR(table_.SampleWithRepeats(
          count, [&](std::string_view name, std::string_view value) -> Result<bool> {
            ASSIGN_OR_RETURN(const bool is_expired, IsExpiredField(name));
            if (is_expired) return true;
            --count;
            ASSIGN_OR_RETURN(wants_more, visit(name, value));
            return wants_more;
          }));
    }
    return OkStatus();
  }
  Records& records = collection().records();
  // The fixed work is counted first, so that a huge count fails before it builds a huge reply.
  RETURN_IF_ERROR(records.Spend(std::min(count, std::uint64_t{1} << 48) * kChosenFieldWork));
  ASSIGN_OR_RETURN(const std::vector<Member> all, SampleInOnePass(size, size));
  for (; wants_more && count > 0; --count) {
    const Member& field = all[records.random().Uniform(all.size())];
    RETURN_IF_ERROR(records.Spend(field.name.size() + field.value.size()));
    ASSIGN_OR_RETURN(wants_more, visit(field.name, field.value));
  }
  return OkStatus();
}

}  // namespace beachdb::types
