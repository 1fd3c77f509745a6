// Runs a crash scenario, which is a sequence of cycles. In each cycle, the controller starts a
// worker process that writes to the database, and kills the worker as the scenario specifies. The
// controller then uses the Oracle class to check that the database holds the expected data.
//
// After each cycle, a new process opens a copy of the database and reports all its records. Forward
// scans, reverse scans and lookups must agree, Verify must find no problem, and the Oracle must
// accept the records. The scenario also fails if a worker dies unexpectedly or prints nothing for a
// minute.
#pragma once

#include <string>

#include "beachdb/result.h"
#include "tools/crash/scenario.h"

namespace beachdb::tools::crash {

struct Workshop {
  std::string program;    // the path of the `crash` executable, to start workers
  std::string directory;  // the directory for databases and logs; emptied before each scenario
};

// Runs the scenario. If a check of the database fails, the returned ScenarioResult describes the
// failure. The function returns an error only if the harness itself could not run.
Result<ScenarioResult> RunScenario(const Workshop& workshop, const Scenario& scenario);

}  // namespace beachdb::tools::crash
