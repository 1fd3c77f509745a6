// The fields of INFO that exist only because Redis has them. Each has its true value, and
// docs/reference/resp.md lists those that are omitted because they have none.
#pragma once

#include <span>
#include <string_view>

#include "commands/info_lines.h"
#include "reports/metric_export.h"
#include "service/call.h"

namespace beachdb::service {

// Adds the fields that belong to `section`.
void AddFieldsOfRedis(std::string_view section, const Call& call, const ProcessUsage& process,
                      std::span<const ExportedMetric> metrics, InfoLines& lines);

}  // namespace beachdb::service
