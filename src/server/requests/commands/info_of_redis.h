// The fields of INFO that exist only because Redis has them. Each has its true value, and
// docs/reference/resp.md lists those that are omitted because they have none.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "reports/metric_export.h"
#include "service/call.h"

namespace beachdb::service {

// Returns the lines that belong to `section`.
std::string RedisInfoLines(std::string_view section, const Call& call,
                           std::span<const ExportedMetric> metrics);
// Formats a size like the fields whose names end in _human.
std::string HumanSize(double bytes);

}  // namespace beachdb::service
