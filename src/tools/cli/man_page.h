// The manual page of a program (section 1, man macros), out of the description that --help prints.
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

// `what`: the NAME section's half sentence. `version`: "beach 0.1.0". Deterministic: no date.
std::string ManPage(const CommandModel& program, std::string_view what, std::string_view version);

// Adds the flag --man, which asks for the page.
void AddManFlag(CLI::App& app, std::string what, std::string version);

// What ends a program instead of its work: --help, --version and --man. Returns its exit code.
ExitCode PrintAsked(const CLI::App& app, const CLI::Success& asked, Console& console);

}  // namespace beachdb::tools
