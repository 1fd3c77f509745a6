// Runs the console blocks of a Markdown page, and compares their output with the output that the
// page shows.
//
//   ```console
//   $ a shell command
//   its output, including stderr
//   ```
//
// The blocks of one page run in order in an initially empty directory, with the programs of this
// build first in PATH. In the expected output, "..." matches any text within a line, and a line
// that holds only "..." matches any number of lines.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace beachdb {

// Returns the pages that contain console blocks, among README.md and the docs/ folder of `root`.
std::vector<std::filesystem::path> PagesWithConsoleBlocks(const std::filesystem::path& root);

struct ConsoleOutcome {
  int commands = 0;
  std::vector<std::string> faults;  // "page:line: ...", followed by the actual output
};

// Runs the console blocks of `page` in `directory`, which must be empty. Files that the commands
// create are left there.
ConsoleOutcome RunConsoleBlocks(const std::filesystem::path& page,
                                const std::filesystem::path& programs,
                                const std::filesystem::path& directory);

// Returns true if the actual lines in `found` match the expected lines in `shown`.
bool Matches(const std::vector<std::string>& shown, const std::vector<std::string>& found);

}  // namespace beachdb
