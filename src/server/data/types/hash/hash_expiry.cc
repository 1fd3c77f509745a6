#include "types/hash/hash_expiry.h"

#include "base/coding.h"
#include "types/metadata.h"

namespace beachdb::types {

void TtlSummary::AppendTo(std::string& out) const {
  out += static_cast<char>(is_held);
  for (const std::uint64_t number : {count, earliest_ms, latest_ms, last_number, reclaimed_number})
    PutVarint64(out, number);
}

bool TtlSummary::TakeFrom(std::string_view& in) {
  if (in.empty() || (in.front() != 0 && in.front() != 1)) return false;
  is_held = in.front() == 1;
  in.remove_prefix(1);
  for (std::uint64_t* number :
       {&count, &earliest_ms, &latest_ms, &last_number, &reclaimed_number}) {
    if (!GetVarint64(in, *number)) return false;
  }
  return count > 0 && earliest_ms > 0 && earliest_ms <= latest_ms && latest_ms <= INT64_MAX &&
         reclaimed_number <= last_number;
}

HashExpiry ExpiryOfHash(std::string_view metadata) {
  if (!HasExtensions(metadata) || TypeOfMetadata(metadata) != Type::kHash) return {};
  const Result<Metadata> decoded = DecodeMetadata(metadata);
  if (!decoded.ok() || !decoded->has(kFieldTtls)) return {};
  TtlSummary summary;
  std::string_view payload = decoded->payload;
  if (!summary.TakeFrom(payload)) return {};
  if (summary.is_held) return {.is_held = true};
  return {summary.earliest_ms, summary.count == decoded->count ? summary.latest_ms : 0};
}

}  // namespace beachdb::types
