#include "types/hash/hash.h"

#include <algorithm>
#include <utility>

#include "base/try.h"

namespace beachdb::types {
namespace {

// One random choice costs about as much as passing this many fields.
constexpr std::uint64_t kFieldsPerChoice = 16;
constexpr std::uint64_t kChosenFieldWork = 64;

}  // namespace

Result<Hash> Hash::Open(Collection collection, FieldClock clock) {
  // With a single variable to return, the hash is not moved again.
  Result<Hash> hash = Hash(std::move(collection), std::move(clock));
  const Status opened = hash->collection().metadata.has(kFieldTtls)
                            ? hash->ttls_.Open(hash->collection())
                            : OkStatus();
  if (hash->ttls().is_held || hash->clock_.hold == TtlHold::kHold) hash->clock_.now_ms = 0;
  if (!opened.ok()) hash = opened.error();
  return hash;
}

bool Hash::HasExpired(std::uint64_t expires_at_ms) const {
  if (expires_at_ms == 0 || expires_at_ms > clock_.now_ms) return false;
  if (clock_.on_expiry) clock_.on_expiry(expires_at_ms);
  return true;
}

Result<bool> Hash::IsExpiredField(std::string_view name) const {
  ASSIGN_OR_RETURN(const FieldTtl ttl, ttls_.Find(collection(), name));
  return HasExpired(ttl.expires_at_ms);
}

Result<FieldTtls::Census> Hash::TakeCensus() {
  ASSIGN_OR_RETURN(const FieldTtls::Census census,
                   ttls_.CensusAt(table_.mutable_collection(), clock_.now_ms));
  if (census.expired > 0 && clock_.on_expiry) clock_.on_expiry(census.last_expiry_ms);
  return census;
}

Result<std::uint64_t> Hash::Count() {
  if (!has_expired_fields()) return table_.size();
  ASSIGN_OR_RETURN(const FieldTtls::Census census, TakeCensus());
  return table_.size() - census.expired;
}

Result<std::uint64_t> Hash::NextExpiry() {
  if (ttls().is_held) return std::uint64_t{0};
  ASSIGN_OR_RETURN(const FieldTtls::Census census, TakeCensus());
  return census.next_expiry_ms;
}

Result<std::optional<FieldTtl>> Hash::TtlOf(std::string_view name) const {
  ASSIGN_OR_RETURN(const FieldTtl ttl, ttls_.Find(collection(), name));
  if (HasExpired(ttl.expires_at_ms)) return std::optional<FieldTtl>();
  // The TTL proves that the field exists, unless another long name may have the same key.
  if (ttl.expires_at_ms != 0 && !collection().metadata.has(kLongNames)) return std::optional(ttl);
  ASSIGN_OR_RETURN(const bool exists, table_.Contains(name));
  return exists ? std::optional(ttl) : std::nullopt;
}

Result<bool> Hash::Get(std::string_view name, std::string& value) const {
  if (has_expired_fields()) {
    ASSIGN_OR_RETURN(const bool is_expired, IsExpiredField(name));
    if (is_expired) return false;
  }
  return table_.Get(name, value);
}

Result<bool> Hash::Contains(std::string_view name) const {
  if (!has_expired_fields()) return table_.Contains(name);
  ASSIGN_OR_RETURN(const std::optional<FieldTtl> ttl, TtlOf(name));
  return ttl.has_value();
}

Status Hash::VisitFields(const FieldVisitor& visit) const {
  FieldTtlCursor cursor(collection());
  return table_.VisitPairs([&](std::string_view name, std::string_view value) -> Result<bool> {
    if (ttls().count == 0) return visit(name, value, 0);
    ASSIGN_OR_RETURN(const std::uint64_t expires_at_ms, cursor.ExpiryOf(name));
    if (HasExpired(expires_at_ms)) return true;
    return visit(name, value, expires_at_ms);
  });
}

// Callers announce the result of Count in a reply before they visit the fields, so it is verified.
Status Hash::VisitPairs(const MemberVisitor& visit) {
  if (!has_expired_fields()) return table_.VisitPairs(visit);
  ASSIGN_OR_RETURN(std::uint64_t left, Count());
  const auto miscounted = [this] { return collection().Damaged("it has a wrong count of TTLs"); };
  bool wants_more = true;
  RETURN_IF_ERROR(VisitFields(
      [&](std::string_view name, std::string_view value, std::uint64_t /*ms*/) -> Result<bool> {
        if (left-- == 0) return miscounted();
        ASSIGN_OR_RETURN(wants_more, visit(name, value));
        return wants_more;
      }));
  return left == 0 || !wants_more ? OkStatus() : miscounted();
}

Result<std::uint64_t> Hash::Scan(std::uint64_t cursor, std::uint64_t count,
                                 const MemberVisitor& visit) const {
  if (!has_expired_fields()) return table_.Scan(cursor, count, visit);
  FieldTtlCursor times(collection());
  return table_.Scan(cursor, count,
                     [&](std::string_view name, std::string_view value) -> Result<bool> {
                       ASSIGN_OR_RETURN(const std::uint64_t expires_at_ms, times.ExpiryOf(name));
                       if (HasExpired(expires_at_ms)) return true;
                       return visit(name, value);
                     });
}

Status Hash::SetExpiry(std::string_view name, FieldTtl old, std::uint64_t expires_at_ms) {
  if (expires_at_ms != 0 && !collection().has_body())
    RETURN_IF_ERROR(table_.MoveToBody(table_.size()));
  return ttls_.Replace(table_.mutable_collection(), name, old, expires_at_ms);
}

Result<bool> Hash::Put(std::string_view name, std::string_view value, std::uint64_t expires_at_ms) {
  if ((expires_at_ms == kKeepTtl && !has_expired_fields()) ||
      (expires_at_ms == 0 && ttls().count == 0))
    return table_.Put(name, value);
  ASSIGN_OR_RETURN(const FieldTtl old, ttls_.Find(collection(), name));
  const bool was_expired = HasExpired(old.expires_at_ms);
  if (was_expired) ++reclaimed_;
  if (expires_at_ms == kKeepTtl) expires_at_ms = was_expired ? 0 : old.expires_at_ms;
  // The TTL changes first, because any earlier write would drop the tree from the BodyCache.
  RETURN_IF_ERROR(SetExpiry(name, old, expires_at_ms));
  ASSIGN_OR_RETURN(const bool is_new, table_.Put(name, value));
  return is_new || was_expired;
}

Result<bool> Hash::Remove(std::string_view name) {
  if (ttls().count == 0) return table_.Remove(name);
  ASSIGN_OR_RETURN(const std::optional<FieldTtl> ttl, TtlOf(name));
  if (!ttl) return false;
  RETURN_IF_ERROR(SetExpiry(name, *ttl, 0));
  RETURN_IF_ERROR(table_.RemoveExisting(name));
  return true;
}

Status Hash::Reclaim() {
  return ttls_.RemoveExpired(table_.mutable_collection(), clock_.now_ms,
                             [this](std::string_view name) {
                               ++reclaimed_;
                               return table_.RemoveExisting(name);
                             });
}

Status Hash::Save() {
  if (ttls().count == table_.size() && HasExpired(ttls().latest_ms)) {
    reclaimed_ += table_.size();
    ttls_ = {};
    return table_.Clear();
  }
  RETURN_IF_ERROR(ttls_.Flush(table_.mutable_collection(), clock_.hold));
  return table_.Save();
}

Status Hash::Check() {
  if (ttls().count == 0) return table_.Check();
  RETURN_IF_ERROR(CheckMembers(collection()));
  return ttls_.Check(table_.mutable_collection());
}

// ---- random choices -----------------------------------------------------------------------------

// While expired fields are still stored, a choice rejects them, or passes over all fields if that
// is cheaper.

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

Status CheckHash(const Collection& collection) {
  ASSIGN_OR_RETURN(Hash hash, Hash::Open(collection));
  return hash.Check();
}

}  // namespace beachdb::types
