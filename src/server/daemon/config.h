// Loads the options of beachd. A command-line flag overrides an environment variable, which
// overrides the configuration file, which overrides the default. The three forms look like this:
//
//   --max-connections 100     BEACHD_MAX_CONNECTIONS=100     max-connections = 100
//
// Errors have the code kInvalidArgument, and name the flag, the variable, or the file and line.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "daemon/container_limits.h"
#include "daemon/server.h"
#include "service/settings.h"

namespace beachdb::server {

// The parsed command line.
struct Invocation {
  enum class Action : std::uint8_t { kServe, kHelp, kMan, kVersion, kCheckConfig, kHashPassword };
  Action action = Action::kServe;
  std::string config_file;
  std::vector<std::pair<const service::Setting*, std::string>> flags;
};

// Parses the command-line arguments that follow the program's name.
Result<Invocation> ParseInvocation(std::span<const std::string_view> words);
// Returns the settings that result from the configuration file, the environment and the flags.
// `limits` determine the defaults.
Result<service::Settings> LoadSettings(const Invocation& invocation,
                                       const ContainerLimits& limits = {});
// Reads the users and the TLS files that the settings name. Returns an error if the server would
// accept unauthenticated clients on a non-local address, unless the option `insecure` is set.
// In a cluster it also calls LoadPeerSecurity. A reload passes the `current` users, so that an
// unchanged password-file keeps its hash. A new salt would end the login of every client.
Result<Access> LoadAccess(const service::Settings& settings, service::Users* current = nullptr);
// Returns a warning for each setting that will not have its intended effect, for each unknown
// BEACHD_ variable, and for each Redis data file in the data directory.
std::vector<std::string> ConfigWarnings(const service::Settings& settings,
                                        const ContainerLimits& limits = {});

// Checks the archive's address, but sends no request. Returns OK without the option `archive`.
Status CheckArchiveSettings(const service::Settings& settings);
// Finds the store's settings and credentials, and reads archive-key-file, but sends no request. A
// start skips this check, because those files may be late.
Status CheckArchiveSecrets(const service::Settings& settings);

}  // namespace beachdb::server
