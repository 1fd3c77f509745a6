// The probe that compares the expiry times of hash fields. One follows each page of HSCAN.
#pragma once

#include <string>

#include "beachdb/client.h"
#include "tools/migrate/key_probe.h"

namespace beachdb::tools {

// Adds the probe for a page of alternating fields and values, unless the page is empty.
void AddFieldExpiriesProbe(const std::string& key, const Answer& page, ProbeResult& result);
// Returns the request for both servers.
KeyProber::Request FieldExpiriesRequest(const KeyProbe& probe);
// Returns the first difference, or an empty string.
std::string JudgeFieldExpiries(const KeyProbe& probe, const Answer& redis, const Answer& beachd);

}  // namespace beachdb::tools
