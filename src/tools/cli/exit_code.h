// The exit codes of the programs. They are documented in `beach --help`, and scripts rely on them.
#pragma once

#include <string_view>

#include "beachdb/result.h"

namespace beachdb::tools {

enum ExitCode : int {
  kExitDone = 0,
  // The command ran, but its answer is negative: a key was not found, a check failed, the databases
  // differ, or a dumped file is corrupt.
  kExitNotFound = 1,
  kExitUsage = 2,         // an invalid command line or input file, or a missing database
  kExitCorruption = 3,    // the database files are corrupt
  kExitIo = 4,            // an I/O error, or a full disk
  kExitBusy = 5,          // another process has the database open
  kExitNotSupported = 6,  // the files were written by a newer version of BeachDB
  kExitKeysFailed = 7,    // `backup recover` could not recover some keys
};

ExitCode ExitCodeOf(Code code);

// Prints "program: message" on stderr as one line, with control characters escaped.
void Say(std::string_view program, std::string_view message);

// Prints the error on stderr, and returns the exit code that corresponds to the error.
ExitCode Fail(std::string_view program, const Error& error);

}  // namespace beachdb::tools
