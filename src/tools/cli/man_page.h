// Generates a manual page (section 1, man macros) from the same declarations as --help.
#pragma once

#include <string>
#include <string_view>

#include "tools/cli/command_model.h"
#include "tools/cli/console.h"
#include "tools/cli/exit_code.h"

namespace CLI {  // NOLINT(readability-identifier-naming): theirs
class App;
class Success;
}  // namespace CLI

namespace beachdb::tools {

// Returns the page as roff text. `what` is the summary in the NAME section, and `version` is a text
// such as "beach 0.4.0". The page has no date, so that builds are reproducible.
std::string ManPage(const CommandModel& program, std::string_view what, std::string_view version);

// Adds the flag --man, which prints the manual page.
void AddManFlag(CLI::App& app, std::string what, std::string version);

// Prints the output of --help, --version or --man, and returns the exit code.
ExitCode PrintAsked(const CLI::App& app, const CLI::Success& asked, Console& console);

}  // namespace beachdb::tools
