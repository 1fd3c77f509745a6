// The code that the dump programs and `beach dump` share. It parses the common
// arguments, prints each file, and computes the exit code.
//
// Each program takes one or more files, --json for one JSON object per line, and --limit for the
// number of bytes to show of a key or value. The stand-alone programs also accept long
// options with a single dash.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "format/dump_line.h"
#include "io/file_system.h"
#include "tools/cli/console.h"
#include "tools/cli/exit_code.h"

namespace CLI {  // NOLINT(readability-identifier-naming): theirs
class App;
}  // namespace CLI

namespace beachdb::tools {

// Sends the contents of a file to `out` and returns the number of problems found. Fails if the file
// cannot be read, or with kInvalidArgument if the options ask for a part that does not exist.
using DumpFunction = std::function<Result<std::uint64_t>(FileSystem& fs, const std::string& path,
                                                         const DumpSink& out)>;

// The arguments that all dump programs have.
struct DumpRequest {
  enum class Input : std::uint8_t { kFiles, kDirectories };

  Input input = Input::kFiles;
  std::vector<std::string> files;
  bool json = false;
  // The maximum number of bytes to show of each key or value, or nullopt to use the default.
  std::optional<std::uint64_t> limit;

  // Adds the argument FILE or DIR, and the option --limit.
  void Declare(CLI::App& app);
};

struct DumpProgram {
  std::string name;      // for example "wal_dump"
  std::string what;      // the summary in the NAME section of the manual page
  std::string about;     // the first paragraph of --help
  std::string examples;  // the examples at the end of --help
  // Adds the options that only this program has.
  std::function<void(CLI::App& app)> declare;
  DumpFunction dump;
  DumpRequest::Input input = DumpRequest::Input::kFiles;
};

// Dumps each file in turn. Error messages start with the name `program`. Each file gives an exit
// code: kExitNotFound if it is corrupt, kExitUsage if it cannot be opened, and kExitIo after a read
// error. The function returns the highest of these codes.
ExitCode DumpFiles(const std::string& program, const DumpFunction& dump, const DumpRequest& request,
                   Console& console);

// Parses the command line and calls DumpFiles. Returns kExitUsage for an invalid command line.
int RunDumpProgram(const DumpProgram& program, int argc, char** argv, const char* version);

// The entry points of the dump programs. They are defined in dump_programs.cc.
int RunWalDump(int argc, char** argv, const char* version);
int RunManifestDump(int argc, char** argv, const char* version);
int RunRaftDump(int argc, char** argv, const char* version);
int RunSstDump(int argc, char** argv, const char* version);

}  // namespace beachdb::tools
