// The command line of `crash`, with the commands run, replay and worker.
#pragma once

namespace beachdb::tools::crash {

// Runs `crash` and returns its exit code. --version prints `version`.
int RunCrash(int argc, char** argv, const char* version);

}  // namespace beachdb::tools::crash
