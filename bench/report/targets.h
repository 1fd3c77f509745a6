// Reads BeachDB's performance targets from targets.txt, and checks results against them. Each line
// holds one target:
//
//   row | figure | peer | target | moonshot
//
//   row       the name in the report: a workload, or "workload/row"
//   figure    the metric: rate, p99, p99.9, max, cpu, write-amp, space-amp or peak-rss
//   peer      an engine, "best" for the best one in each round, or "none" for an absolute target
//   target    BeachDB's value divided by the peer's; a minimum for rate, and otherwise a maximum
//   moonshot  an optional stretch goal in the same unit
//
// '#' starts a comment. A row may have several targets, each with a different metric or peer.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "bench/report/figures.h"

namespace beachdb::bench {

struct Target {
  std::string row;
  Figure figure = Figure::kRate;
  std::string peer;  // an engine name, kBestPeer or kNoPeer
  double ratio = 0;
  std::optional<double> moonshot;
};

inline constexpr std::string_view kBestPeer = "best";
inline constexpr std::string_view kNoPeer = "none";

// Parses the text of a targets file. An error names the line.
Result<std::vector<Target>> ParseTargets(const std::string& text);
Result<std::vector<Target>> ReadTargets(const std::string& path);

struct Verdict {
  const Target* target;
  Ratio ratio;
  bool met;
};
// Checks one target against the results. Returns nullopt if the row, the engine or the peer did not
// run.
std::optional<Verdict> Judge(const Target& target, const std::vector<Line>& lines,
                             const std::string& engine);

}  // namespace beachdb::bench
