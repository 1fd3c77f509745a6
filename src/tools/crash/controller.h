// Runs a crash scenario. For each cycle, it starts a worker process that writes to the database and
// kills it as the scenario specifies. It then checks that the database holds the expected data,
// using the Oracle class.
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
  std::string directory;  // holds the databases and logs; emptied before each scenario
};

// Runs the scenario. A failed check is reported in the result. An error means that the harness
// itself could not run.
Result<ScenarioResult> RunScenario(const Workshop& workshop, const Scenario& scenario);

}  // namespace beachdb::tools::crash
