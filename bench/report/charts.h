// Draws the charts of a benchmark report as SVG. They show the same data as its tables.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "bench/engine/run_info.h"
#include "bench/engine/runner.h"
#include "bench/report/svg.h"
#include "bench/report/targets.h"

namespace beachdb::bench {

// Returns a chart with one bar per report row, on a log axis. The bar shows the first engine's
// throughput divided by that of the best other engine. Marks show the spread, the target, the
// stretch goal ("moonshot") and the ratio to RocksDB. Returns an empty string if there is nothing
// to compare.
std::string RatioChart(const RunInfo& run, const std::vector<Outcome>& outcomes,
                       const std::vector<Target>& targets);

// Returns a chart of the p50, p99, p99.9 and maximum latency for every engine and row, on a log
// axis. Returns an empty string if no row has latencies.
std::string LatencyChart(const RunInfo& run, const std::vector<Outcome>& outcomes);

// Holds one value per second for one engine, starting with the first second of the run.
struct Series {
  std::string name;
  std::vector<double> values;
};
enum class Axis : std::uint8_t { kFromZero, kLog };
std::string TimeChart(const std::string& title, Axis axis, const std::vector<Series>& series);

// Holds one curve of a chart with two log axes. Its name is drawn at its end.
struct Curve {
  std::string name;
  std::vector<Point> points;  // in ascending order of x; x and y must be positive
};
std::string CurveChart(const std::string& title, const std::string& across,
                       const std::vector<Curve>& curves);

}  // namespace beachdb::bench
