// The probe that checks a page of beachd's hash fields against Redis: each must exist there, with
// the same expiry time. It takes the place of HLEN, which counts expired fields in Redis and Valkey
// until they are deleted.
#pragma once

#include <cstdint>
#include <string>

#include "beachdb/client.h"
#include "tools/migrate/key_probe.h"

namespace beachdb::tools {

// Adds the probe for a page of field names, unless the page is empty.
void AddFieldExpiriesProbe(const std::string& key, const Answer& page, ProbeResult& result);
// Returns the request for both servers.
KeyProber::Request FieldExpiriesRequest(const KeyProbe& probe);
// Returns the first difference, or an empty string.
std::string JudgeFieldExpiries(const KeyProbe& probe, const Answer& redis, const Answer& beachd,
                               std::int64_t now_ms, const KeyProber::Ttls& ttls);

}  // namespace beachdb::tools
