// The numbers of a running server, once for INFO, for Prometheus and for the status in JSON.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/stats.h"
#include "service/service.h"

namespace beachdb::service {

struct ExportedMetric {
  const char* section;          // of INFO
  const char* name;             // there and in the status: Redis's, where it has one
  const char* prometheus_name;  // behind "beachd_"; a counter's ends in _total
  double value;
  const char* help;

  bool is_reset_by_resetstat() const {
    return std::string_view(section) == "Stats" &&
           std::string_view(prometheus_name).ends_with("_total");
  }
};

std::vector<ExportedMetric> CollectMetrics(Service& service, const Stats& stats);
// What an operator should know, of the server and of its engine; none: all is well.
std::vector<std::string> MessagesOf(const Service& service, const Stats& stats);

struct CommandCounts {
  std::uint64_t calls, rejected, failed, nanos;
};
CommandCounts CommandCountsSinceReset(const Metrics& metrics, const CommandSpec& spec);
// Makes the counters of INFO restart at zero. Prometheus and the status keep their totals.
void ResetInfoCounters(Service& service);

// In the text format of Prometheus, 0.0.4.
std::string MetricsText(Service& service);
std::string StatusJson(Service& service);

}  // namespace beachdb::service
