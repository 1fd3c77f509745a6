// Reads a result file and writes the report folder, which contains:
//
//   results.jsonl   one line for the run (run_info.h), then one per outcome (runner.h, sustain.h)
//   report.md       the output of MarkdownReport and SustainReport
//
// The report can be regenerated from results.jsonl.
#pragma once

#include <string>
#include <vector>

#include "beachdb/result.h"
#include "bench/engine/run_info.h"
#include "bench/engine/runner.h"
#include "bench/engine/sustain.h"
#include "bench/report/targets.h"

namespace beachdb::bench {

struct Results {
  RunInfo run;
  std::vector<Outcome> outcomes;
  std::vector<SustainOutcome> sustained;
};

// Reads a results.jsonl file. An error names the file and the line.
Result<Results> ReadResults(const std::string& path);

// Writes `text` to the file at `path`, replacing its contents.
Status WriteText(const std::string& path, const std::string& text);

// Returns the complete report as Markdown.
std::string ReportText(const Results& results, const std::vector<Target>& targets);

// Writes report.md into `directory`, which is created if necessary.
Status WriteReport(const std::string& directory, const Results& results,
                   const std::vector<Target>& targets);

}  // namespace beachdb::bench
