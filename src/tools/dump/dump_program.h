// What wal_dump, sst_dump, manifest_dump and `beach dump` have in common: arguments, the walk over
// the files, how lines are printed, the exit code.
//
// Each takes one or more files, --json for one JSON object a line, and --limit for the bytes that
// are shown of a key or value. Options whose names are words are taken with one dash, too.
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

// Tells `out` what the file holds; returns the number of problems. An error if the file cannot be
// read; kInvalidArgument: the options ask for what no such file has.
using DumpFunction = std::function<Result<std::uint64_t>(FileSystem& fs, const std::string& path,
                                                         const DumpSink& out)>;

// What every dump is asked for.
struct DumpRequest {
  std::vector<std::string> files;
  bool json = false;
  std::optional<std::uint64_t> limit;  // bytes shown of a key or value; nullopt: as --help says

  // Adds FILE and --limit.
  void Declare(CLI::App& app);
};

struct DumpProgram {
  std::string name;      // "wal_dump"
  std::string what;      // what the NAME of the manual page says
  std::string about;     // what --help says first
  std::string examples;  // and last
  // Adds the options that only this program has.
  std::function<void(CLI::App& app)> declare;
  DumpFunction dump;
};

// Prints the files, one after the other; `program` is who speaks of errors. Returns kExitDone,
// kExitNotFound when a file is damaged, kExitUsage when one cannot be opened, kExitIo when reading
// one failed.
ExitCode DumpFiles(const std::string& program, const DumpFunction& dump, const DumpRequest& request,
                   Console& console);

// The same for a whole program; kExitUsage also when the command line is wrong.
int RunDumpProgram(const DumpProgram& program, int argc, char** argv, const char* version);

// Those that there are (dump_programs.cc).
int RunWalDump(int argc, char** argv, const char* version);
int RunManifestDump(int argc, char** argv, const char* version);
int RunSstDump(int argc, char** argv, const char* version);

}  // namespace beachdb::tools
