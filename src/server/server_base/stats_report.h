// Formats all statistics of an engine as one report. BEACH.STATS and `beach stats` both print it.
#pragma once

#include <string>

#include "beachdb/stats.h"

namespace beachdb::cluster {

// Returns Stats::ToString, followed by a line about value tables if the database uses them.
inline std::string StatsText(const Stats& stats, const ValueStats& values) {
  const bool has_values = !values.tables.empty() || values.collections > 0;
  return stats.ToString() + (has_values ? values.ToString() : "");
}

// Returns the object of Stats::ToJson, with ValueStats::ToJson as the additional field "values".
inline std::string StatsJson(const Stats& stats, const ValueStats& values) {
  std::string json = stats.ToJson();
  return json.insert(json.size() - 1, R"(,"values":)" + values.ToJson());
}

}  // namespace beachdb::cluster
