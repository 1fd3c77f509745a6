// Parses the command line of `beach`, runs the command, and prints any error.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "tools/beach/commands.h"
#include "tools/cli/console.h"
#include "tools/cli/exit_code.h"

namespace CLI {  // NOLINT(readability-identifier-naming): theirs
class App;
}  // namespace CLI

namespace beachdb::tools {

// Runs `beach` and returns its exit code (see exit_code.h). --version prints `version`.
int RunBeach(int argc, char** argv, const char* version);

// Runs one command of a repl session and returns its exit code. `words` are the arguments that
// would follow "beach --db DIR".
ExitCode RunInSession(const Common& session, const std::vector<std::string>& words,
                      Console& console);

// Builds a CLI11 parser with all commands and options of `beach`, and calls the callback `look`
// with that parser.
void DescribeBeach(const std::function<void(const CLI::App& app)>& look);

}  // namespace beachdb::tools
