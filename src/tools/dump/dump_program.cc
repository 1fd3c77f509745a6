#include "tools/dump/dump_program.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "base/try.h"
#include "tools/cli/man_page.h"
#include "tools/cli/option_value.h"
#include "tools/dump/dump_json.h"

namespace beachdb::tools {
namespace {

constexpr const char* kExitCodes =
    "\n\nExit codes: 0 intact; 1 corrupt; 2 invalid command line, or no such file; 4 I/O error.";

// The default number of bytes that a dump shows of each key or value. kTextLimit applies to text
// output and kJsonLimit to JSON output. kJsonLimit is large enough that no key is truncated.
constexpr std::size_t kTextLimit = 64;
constexpr std::size_t kJsonLimit = 64u << 10;

// Fails unless `path` is a regular file or a directory, as `input` requires. A dump cannot read a
// pipe, which is not seekable, or a device, whose data may never end.
Status CheckDumpInput(const std::string& path, DumpRequest::Input input) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) {
    return Error(Code::kInvalidArgument, fmt::format("{}: {}", path, std::strerror(errno)));
  }
  if (input == DumpRequest::Input::kDirectories) {
    if (S_ISDIR(info.st_mode)) return {};
    return Error(Code::kInvalidArgument,
                 fmt::format("{}: expected a directory, found a file", path));
  }
  if (S_ISREG(info.st_mode)) return {};
  return Error(Code::kInvalidArgument,
               fmt::format("{}: expected a file, found a {}", path,
                           S_ISDIR(info.st_mode) ? "directory" : "special file"));
}

// Returns the command-line arguments in the form that CLI11 expects. A long option with a single
// dash, such as "-entries", gets a second dash, because CLI11 would otherwise read it as a series
// of short flags.
std::vector<std::string> Arguments(CLI::App& app, int argc, char** argv) {
  std::vector<std::string> arguments(argv + 1, argv + argc);
  for (std::string& argument : arguments) {
    const std::string name = argument.substr(0, argument.find('='));
    for (const CLI::Option* option : app.get_options()) {
      for (const std::string& known : option->get_lnames()) {
        if (name == "-" + known) argument.insert(0, 1, '-');
      }
    }
  }
  return {arguments.rbegin(), arguments.rend()};  // CLI::App::parse expects reverse order.
}

std::string Print(const DumpRequest& request, const DumpLine& line) {
  if (!request.json) return line.ToText(request.limit.value_or(kTextLimit));
  return ToJson(line, request.limit.value_or(kJsonLimit));
}

// Prints the dump of one file. Returns an error if the file is unreadable or corrupt.
Status DumpFile(const DumpFunction& dump, const DumpRequest& request, const std::string& file,
                Console& console) {
  RETURN_IF_ERROR(CheckDumpInput(file, request.input));
  const auto problems = dump(PosixFileSystem(), file, [&](const DumpLine& line) {
    console.WriteLine(Print(request, line));
  });
  RETURN_IF_ERROR(console.Flush());
  RETURN_IF_ERROR(problems);
  if (*problems == 0) return OkStatus();
  return Error(Code::kCorruption,
               fmt::format("{}: {} problem{}", file, *problems, *problems == 1 ? "" : "s"));
}

}  // namespace

void DumpRequest::Declare(CLI::App& app) {
  if (input == Input::kFiles) {
    app.add_option("FILE", files, "one or more files")->required();
  } else {
    app.add_option("DIR", files, "one or more directories")->required();
  }
  AddNumber(app, "--limit", 0,
            fmt::format("bytes to show of each key or value; default: {}, or {} with --json",
                        kTextLimit, kJsonLimit),
            [this](std::uint64_t bytes) { limit = bytes; });
}

ExitCode DumpFiles(const std::string& program, const DumpFunction& dump, const DumpRequest& request,
                   Console& console) {
  ExitCode worst = kExitDone;
  for (const std::string& file : request.files) {
    const Status dumped = DumpFile(dump, request, file, console);
    if (dumped.ok()) continue;
    const ExitCode code = Fail(program, dumped.error());
    // Any error other than a usage or I/O error means that the file is corrupt.
    const bool is_damage = code != kExitUsage && code != kExitIo;
    worst = std::max(worst, is_damage ? kExitNotFound : code);
    if (const Status printed = console.Flush(); !printed.ok()) return code;
  }
  return worst;
}

int RunDumpProgram(const DumpProgram& program, int argc, char** argv, const char* version) {
  DumpRequest request;
  request.input = program.input;
  CLI::App app(program.about, program.name);
  app.footer(program.examples + kExitCodes);
  app.set_version_flag("--version", program.name + " " + version);
  AddManFlag(app, program.what, program.name + " " + version);
  program.declare(app);
  app.add_flag("--json", request.json, "print one JSON object per line");
  request.Declare(app);
  Console console;
  try {
    app.parse(Arguments(app, argc, argv));
  } catch (const CLI::Success& asked) {
    return PrintAsked(app, asked, console);
  } catch (const CLI::ParseError& e) {
    return Fail(program.name,
                Error(Code::kInvalidArgument, fmt::format("{}; see --help", e.what())));
  }
  return DumpFiles(program.name, program.dump, request, console);
}

}  // namespace beachdb::tools
