#include "tools/migrate/field_expiries.h"

#include <cstddef>
#include <cstdint>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"

namespace beachdb::tools {

void AddFieldExpiriesProbe(const std::string& key, const Answer& page, ProbeResult& result) {
  KeyProbe probe{.subject = KeyProbe::Subject::kFieldExpiries, .key = key};
  for (std::size_t i = 0; i < page.items.size(); i += 2)
    probe.fields.push_back(page.items[i].bytes.value_or(""));
  if (!probe.fields.empty()) result.next.push_back(std::move(probe));
}

KeyProber::Request FieldExpiriesRequest(const KeyProbe& probe) {
  KeyProber::Request request = {"HPEXPIRETIME", probe.key, "FIELDS",
                                std::to_string(probe.fields.size())};
  request.insert(request.end(), probe.fields.begin(), probe.fields.end());
  return request;
}

std::string JudgeFieldExpiries(const KeyProbe& probe, const Answer& redis, const Answer& beachd) {
  for (std::size_t i = 0; i < probe.fields.size(); ++i) {
    const auto time_in = [i](const Answer& times) {
      const std::int64_t ms = i < times.items.size() ? times.items[i].integer.value_or(-2) : -2;
      return ms >= 0 ? std::to_string(ms) : ms == -1 ? "unset" : "past";
    };
    if (time_in(redis) == time_in(beachd)) continue;
    return fmt::format("the expiry time of the field '{}' is {} in Redis and {} in BeachDB",
                       EscapeBytes(probe.fields[i]), time_in(redis), time_in(beachd));
  }
  return "";
}

}  // namespace beachdb::tools
