// The exit codes of the programs. They are documented in `beach --help`, and scripts rely on them.
#pragma once

#include <string_view>

#include "beachdb/result.h"

namespace beachdb::tools {

enum ExitCode : int {
  kExitDone = 0,
  // A key is missing, a check failed, the databases differ, or a dumped file is corrupt.
  kExitNotFound = 1,
  kExitUsage = 2,         // an invalid command line or input file, or a missing database
  kExitCorruption = 3,    // the database files are corrupt
  kExitIo = 4,            // an I/O error, or a full disk
  kExitBusy = 5,          // another process has the database open
  kExitNotSupported = 6,  // the files were written by a newer version
};

ExitCode ExitCodeOf(Code code);

// Prints "program: message" on stderr as one line, with control characters escaped.
void Say(std::string_view program, std::string_view message);

// Prints the error on stderr and returns its exit code.
ExitCode Fail(std::string_view program, const Error& error);

}  // namespace beachdb::tools
