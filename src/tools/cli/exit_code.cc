#include "tools/cli/exit_code.h"

#include <unistd.h>

#include <algorithm>
#include <string>

#include "text/encodings.h"
#include "tools/cli/descriptor.h"

namespace beachdb::tools {

ExitCode ExitCodeOf(Code code) {
  switch (code) {
    case Code::kInvalidArgument:
      return kExitUsage;
    case Code::kCorruption:
      return kExitCorruption;
    case Code::kIoError:
    case Code::kNoSpace:
    case Code::kShutDown:  // the database is read-only after a failed sync
      return kExitIo;
    case Code::kBusy:
      return kExitBusy;
    case Code::kConflict:
    case Code::kNotRetained:
      return kExitNotFound;
    case Code::kNotSupported:
      return kExitNotSupported;
  }
  return kExitIo;
}

void Say(std::string_view program, std::string_view message) {
  std::string line = std::string(program) + ": " + std::string(message);
  // Keep the message on one line, because scripts treat each line as one message.
  std::replace(line.begin(), line.end(), '\n', ' ');
  // Ignore a write error, because there is nowhere else to report it.
  static_cast<void>(WriteAll(STDERR_FILENO, ForTerminal(line) + "\n"));
}

ExitCode Fail(std::string_view program, const Error& error) {
  Say(program, error.message());
  return ExitCodeOf(error.code());
}

}  // namespace beachdb::tools
