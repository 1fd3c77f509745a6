// Where options come from: a flag, else the environment, else the file, else the default.
//
//   --max-connections 100     BEACHD_MAX_CONNECTIONS=100     max-connections = 100
//
// Errors: kInvalidArgument, with the flag, the variable, or the file and its line.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/server.h"
#include "service/settings.h"

namespace beachdb::server {

struct Invocation {
  enum class Action : std::uint8_t { kServe, kHelp, kMan, kVersion, kCheckConfig, kHashPassword };
  Action action = Action::kServe;
  std::string config_file;
  std::vector<std::pair<const service::Setting*, std::string>> flags;
};

// The words behind the program's name.
Result<Invocation> ParseInvocation(std::span<const std::string_view> words);
Result<service::Settings> LoadSettings(const Invocation& invocation);
// Reads the files that the settings name. Refuses a server that strangers could use unasked.
Result<Access> LoadAccess(const service::Settings& settings);
// Returns a warning for each setting that will not have its intended effect, for each unknown
// BEACHD_ variable, and for each Redis data file in the data directory.
std::vector<std::string> ConfigWarnings(const service::Settings& settings);

}  // namespace beachdb::server
