// Checks that every command, path and code sample in the documentation exists in the source tree.
// The check only reads files.
//
// These rules apply to fenced code blocks and `inline code` in every *.md file:
//   1. In `make X`, X must be a target of the Makefile.
//   2. In `bin/X`, X must be a program that the build produces.
//   3. A path that starts with a folder of this repository must exist. A word with a placeholder
//      (<...>, *, {...}, or a name in capitals such as NAME) is not treated as a path.
//   4. In `--preset X`, X must be defined in CMakePresets.json.
// These further rules apply:
//   5. The target of a link to a file must exist.
//   6. A C++ block in README.md or docs/ must be copied from a program in examples/, which the
//      tests compile and run. Only the indentation may differ.
//   7. Every other block in those pages must be in a language that some test checks (sh, console,
//      hex, cmake, text), be JSON, or have no language, as diagrams do. The guide to the Python
//      package may also contain Python, and the guide to the Node.js package JavaScript.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace beachdb {

// Returns one line per violation, in the form `page:line: what is wrong`. The result is empty if
// there are none.
std::vector<std::string> CheckDocs(const std::filesystem::path& root);

}  // namespace beachdb
