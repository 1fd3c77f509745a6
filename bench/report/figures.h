// Computes medians, spreads and ratios from benchmark outcomes.
//
// A ratio between two engines is computed separately for each round, because within a round both
// ran under similar machine conditions. The reported value is the median of these ratios, which
// differs from the ratio of the medians.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bench/engine/runner.h"

namespace beachdb::bench {

enum class Figure : std::uint8_t {
  kRate,      // operations per second
  kP99,       // latency in microseconds
  kP999,      // latency in microseconds
  kMax,       // latency in microseconds
  kCpu,       // CPU microseconds per operation, including all resulting background work
  kWriteAmp,  // bytes sent to the disk per user byte written
  kSpaceAmp,  // bytes on disk per byte of live data
  kPeakRss,   // in bytes
};

// Returns the metric that targets.txt calls `name`, or nullopt if there is none.
std::optional<Figure> FigureFromName(std::string_view name);
std::string_view FigureName(Figure figure);
constexpr bool MoreIsBetter(Figure figure) { return figure == Figure::kRate; }

// Collects the results of all engines and rounds for one row of the report.
struct Line {
  std::string workload;
  std::string row;  // empty for the workload's main row
  std::string unit;
  struct Round {
    const Outcome* outcome;
    const Row* row;
  };
  std::map<std::string, std::vector<Round>> by_engine;  // each engine's rounds, in order

  // Returns a name such as "readrandom" or "readwhilewriting/its writer".
  std::string Name() const { return row.empty() ? workload : workload + "/" + row; }
};

// Groups `outcomes` into lines, in order of first appearance. A workload that failed on every
// engine gets a line without rounds. The result points into `outcomes`.
std::vector<Line> CollectLines(const std::vector<Outcome>& outcomes);

// Returns the value of a metric in one round, or 0 if it was not measured.
double ValueOf(Figure figure, const Line::Round& round);

double Median(std::vector<double> values);  // returns 0 if `values` is empty

struct Spread {
  double median = 0;
  double low = 0;
  double high = 0;
};
// Returns the median, minimum and maximum of the measured values, or nullopt if there are none.
std::optional<Spread> SpreadOf(const std::vector<double>& values);
std::optional<Spread> SpreadOf(const Line& line, const std::string& engine, Figure figure);

struct Ratio {
  Spread spread;
  std::string peer;
};
// Returns the per-round ratios of `engine` to `peer`, or nullopt if no round measured both.
std::optional<Ratio> RatioTo(const Line& line, const std::string& engine, const std::string& peer,
                             Figure figure);
// Returns the per-round ratios of `engine` to whichever other engine was best in that round.
// Ratio::peer names the engine with the best median.
std::optional<Ratio> RatioToBest(const Line& line, const std::string& engine, Figure figure);

}  // namespace beachdb::bench
