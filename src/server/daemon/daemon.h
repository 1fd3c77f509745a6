// The beachd program. It loads the options, runs a server on the real network and disk, and handles
// signals.
#pragma once

namespace beachdb::server {

// Runs beachd with these command-line arguments, and returns the process's exit code. --version
// prints `version`.
int RunBeachd(int argc, char** argv, const char* version);

}  // namespace beachdb::server
