// Exports the server's metrics in three formats: INFO fields, Prometheus text and the JSON of
// /status. One list in metric_export.cc defines the names and help texts for all three. After
// changing it, run `make reference` to update docs/reference/metrics.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/stats.h"
#include "service/service.h"

namespace beachdb::service {

// One metric without labels, and its current value.
struct ExportedMetric {
  std::string_view section;  // the section of INFO that shows the metric
  // The metric's field name in INFO and /status. If Redis has an equivalent field, the same name is
  // used.
  const char* name;
  // The name in /metrics, without the prefix "beachd_". The name of a counter ends in "_total".
  const char* prometheus_name;
  double value;
  const char* help;

  // Returns whether CONFIG RESETSTAT resets the value that INFO shows.
  bool is_reset_by_resetstat() const {
    return section == "Stats" && std::string_view(prometheus_name).ends_with("_total");
  }
};

// Returns the current value of every metric that has no labels. `stats` and `values` supply the
// metrics of the storage engine. The call also updates the recorded peak of memory usage.
std::vector<ExportedMetric> CollectMetrics(Service& service, const Stats& stats,
                                           const ValueStats& values, const ProcessUsage& process);
inline std::vector<ExportedMetric> CollectMetrics(Service& service, const Stats& stats,
                                                  const ValueStats& values) {
  return CollectMetrics(service, stats, values, service.host.Usage());
}
// Returns one message for each problem of the server or the engine that an operator should know
// about. The result is empty if the server is healthy.
std::vector<std::string> MessagesOf(const Service& service, const Stats& stats);

// The statistics of one command: the calls that were accepted, those that were rejected before they
// ran, those that failed while running, and the total run time.
struct CommandCounts {
  std::uint64_t calls, rejected, failed, nanos;
};
// Returns the statistics of a command since the last CONFIG RESETSTAT, or since the server started.
CommandCounts CommandCountsSinceReset(const Metrics& metrics, const CommandSpec& spec);
// Resets the counters of INFO to zero, as CONFIG RESETSTAT requires. /metrics and /status keep
// their totals.
void ResetInfoCounters(Service& service);

// Returns the body of /metrics, in version 0.0.4 of the Prometheus text format.
std::string MetricsText(Service& service);
// Returns the body of /status, which holds the readiness, the operator messages, the version and
// the metrics. In a cluster it also holds the object of ClusterStatusJson, and with an archive that
// of WithArchiveJson.
std::string StatusJson(Service& service);

}  // namespace beachdb::service
