#include "tools/migrate/field_expiries.h"

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"

namespace beachdb::tools {

void AddFieldExpiriesProbe(const std::string& key, const Answer& page, ProbeResult& result) {
  KeyProbe probe{.subject = KeyProbe::Subject::kFieldExpiries, .key = key};
  for (const Answer& field : page.items) probe.fields.push_back(field.bytes.value_or(""));
  if (!probe.fields.empty()) result.next.push_back(std::move(probe));
}

KeyProber::Request FieldExpiriesRequest(const KeyProbe& probe) {
  KeyProber::Request request = {"HPEXPIRETIME", probe.key, "FIELDS",
                                std::to_string(probe.fields.size())};
  request.insert(request.end(), probe.fields.begin(), probe.fields.end());
  return request;
}

std::string JudgeFieldExpiries(const KeyProbe& probe, const Answer& redis, const Answer& beachd,
                               std::int64_t now_ms, const KeyProber::Ttls& ttls) {
  constexpr std::int64_t kNoTtl = -1, kNoField = -2;
  const auto text = [](std::int64_t ms) {
    return ms >= 0 ? std::to_string(ms) : ms == kNoTtl ? "unset" : "past";
  };
  for (std::size_t i = 0; i < probe.fields.size(); ++i) {
    const auto time_in = [&](const Answer& times) {
      return i < times.items.size() ? times.items[i].integer.value_or(kNoField) : kNoField;
    };
    const std::int64_t expected = time_in(redis), found = time_in(beachd);
    if (expected == found) continue;
    if (expected >= 0 && found >= 0 && std::abs(expected - found) <= ttls.tolerance_ms) continue;
    if (expected == kNoField) {
      if (found >= 0 && found <= now_ms + ttls.tolerance_ms) continue;
      return fmt::format("the field '{}' exists only in BeachDB", EscapeBytes(probe.fields[i]));
    }
    return fmt::format("the expiry time of the field '{}' is {} in Redis and {} in BeachDB",
                       EscapeBytes(probe.fields[i]), text(expected), text(found));
  }
  return "";
}

}  // namespace beachdb::tools
