#include "kv/reference.h"

#include "base/check.h"
#include "base/coding.h"
#include "beachdb/options.h"
#include "kv/expiry.h"

namespace beachdb {

std::optional<Kind> ReferenceKindOf(Kind put) {
  if (put == Kind::kPut) return kReference;
  if (put == Kind::kPutExpiring) return kReferenceExpiring;
  if (put == Kind::kPutExpiringMs) return kReferenceExpiringMs;
  return std::nullopt;
}

Kind PutKindOf(Kind reference) {
  if (reference == kReference) return Kind::kPut;
  return reference == kReferenceExpiring ? Kind::kPutExpiring : Kind::kPutExpiringMs;
}

void AppendReference(std::string& out, const Reference& reference) {
  PutVarint64(out, reference.origin);
  PutVarint64(out, reference.size);
}

std::optional<Reference> DecodeReference(Kind kind, std::string_view stored) {
  if (IsExpiring(kind)) {
    if (stored.size() < kExpirySize) return std::nullopt;
    stored = ValueBehindExpiry(stored);
  }
  Reference reference;
  if (!GetVarint64(stored, reference.origin) || !GetVarint64(stored, reference.size) ||
      !stored.empty() || reference.origin == 0 || reference.size > kMaxValueSize) {
    return std::nullopt;
  }
  return reference;
}

Reference ReferenceIn(Kind kind, std::string_view stored) {
  const std::optional<Reference> reference = DecodeReference(kind, stored);
  CHECK(reference.has_value());
  return reference.value_or(Reference());
}

std::string ValueCount::ToString() const {
  return std::to_string(values) + (values == 1 ? " value of " : " values of ") +
         std::to_string(bytes) + " bytes";
}

void ReferenceTally::Add(Kind kind, std::string_view stored) {
  const Reference reference = ReferenceIn(kind, stored);
  by_origin_[reference.origin] += ValueCount::Of(reference);
}

void SubtractReferences(const ReferenceCounts& part, ReferenceCounts& counts) {
  for (const auto& [origin, count] : part) {
    const auto place = counts.find(origin);
    CHECK(place != counts.end() && place->second.Covers(count));
    place->second -= count;
    if (place->second.values == 0) counts.erase(place);
  }
}

}  // namespace beachdb
