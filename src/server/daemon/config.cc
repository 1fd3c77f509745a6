#include "daemon/config.h"

#include <algorithm>

#include <fmt/format.h>

#include "archive/encryption/key_file.h"
#include "base/strings.h"
#include "base/try.h"
#include "commands/clients/acl_commands.h"
#include "daemon/cluster_config.h"
#include "daemon/startup/data_directory.h"
#include "daemon/startup/sources.h"
#include "io/environment.h"
#include "objects/open_store.h"
#include "service/auth/access_directives.h"
#include "service/directives/directive_values.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

using service::InvalidArgument;
using service::Setting;
using service::Settings;

Status CheckArchiveAddress(const Settings& settings) {
  if (!objects::IsUrl(settings.archive)) {
    ASSIGN_OR_RETURN(const std::string folder, ResolvedPath(settings.archive));
    ASSIGN_OR_RETURN(const std::string data, ResolvedPath(settings.dir));
    if ((folder + "/").starts_with(data == "/" ? data : data + "/")) {
      return InvalidArgument(
          fmt::format("{} is inside the data directory {}, so both would be lost together: name a "
                      "directory on another disk, or a bucket",
                      settings.archive, settings.dir));
    }
  }
  const auto store = objects::OpenStore(settings.archive, SystemEnvironment());
  return store.ok() ? OkStatus() : InvalidArgument(store.error().message());
}

// Returns a warning for each option of the archive that is ignored.
std::vector<std::string> ArchiveWarnings(const Settings& settings) {
  std::vector<std::string> warnings;
  if (!settings.archive.empty()) return warnings;
  for (const Setting& setting : service::AllSettings()) {
    const std::string_view name = setting.name;
    // The backups of a sharded cluster use the key file too.
    if (name == "archive-key-file" && settings.cluster != service::kClusterOff) continue;
    if (name.starts_with("archive-") && setting.Get(settings) != setting.Get({}))
      warnings.push_back(fmt::format("{} is ignored, because archive is not set", setting.name));
  }
  return warnings;
}

// A path would match no file, and the empty database would then prevent a later load.
Status CheckNamesOfRedisFiles(const Settings& settings) {
  for (const char* name : {"dbfilename", "appendfilename", "appenddirname"}) {
    if (service::FindSetting(name).value()->Get(settings).find('/') == std::string::npos) continue;
    return InvalidArgument(
        fmt::format("{} must be a name without '/': put the directory into redis-dir", name));
  }
  return OkStatus();
}

void WarnOfIncompleteEviction(Settings& settings) {
  const bool has_limit = settings.maxmemory != 0;
  if (has_limit == (settings.maxmemory_policy != 0)) return;
  settings.warnings.emplace_back(
      has_limit ? "maxmemory limits nothing under the policy noeviction: set maxmemory-policy to "
                  "bound a cache, or the option memory to bound RAM"
                : "maxmemory-policy evicts nothing without a limit: set maxmemory");
}

}  // namespace

Result<Settings> LoadSettings(const Invocation& invocation, const ContainerLimits& limits) {
  Settings settings = DefaultSettings(limits);
  RETURN_IF_ERROR(ApplySources(invocation, settings));
  RETURN_IF_ERROR(service::FinishAccessDirectives(settings));
  service::DisableSimilarCommands(settings.access.disabled_commands);
  if (HostsOf(settings).empty()) return InvalidArgument("the option bind must not be empty");
  if (settings.port == service::kPortOff && settings.unix_socket.empty())
    return InvalidArgument("port is off, so no client could connect: set a port or a unix-socket");
  if (settings.port == settings.http_port && settings.port != 0 &&
      settings.port != service::kPortOff)
    return InvalidArgument("port and http-port are the same: change one, or set http-port to off");
  RETURN_IF_ERROR(CheckNamesOfRedisFiles(settings));
  RETURN_IF_ERROR(CheckClusterSettings(settings));
  RETURN_IF_ERROR(service::CheckRequiredReplicas(settings));
  const bool only_checks = invocation.action == Invocation::Action::kCheckConfig;
  RETURN_IF_ERROR(only_checks ? CheckChoiceOfRedisFiles(settings) : CheckRedisHasStopped(settings));
  WarnOfIncompleteEviction(settings);
  return settings;
}

std::vector<std::string> ConfigWarnings(const Settings& settings, const ContainerLimits& limits) {
  std::vector<std::string> warnings = ClusterWarnings(settings);
  if (settings.max_value_size > settings.max_request_size) {
    warnings.push_back(
        fmt::format("max-value-size is {}, but max-request-size limits a value to {}: raise "
                    "max-request-size or lower max-value-size",
                    FormatBytes(settings.max_value_size), FormatBytes(settings.max_request_size)));
  }
  if (settings.connection_window > settings.client_memory / 4) {
    warnings.push_back(fmt::format(
        "connection-window is {}, but a connection gets at most a quarter of client-memory, {}: "
        "raise client-memory or lower connection-window",
        FormatBytes(settings.connection_window), FormatBytes(settings.client_memory / 4)));
  }
  for (std::string& warning : ContainerWarnings(settings, limits))
    warnings.push_back(std::move(warning));
  for (std::string& warning : ArchiveWarnings(settings)) warnings.push_back(std::move(warning));
  WarnOfUnknownVariables(warnings);
  warnings.insert(warnings.end(), settings.warnings.begin(), settings.warnings.end());
  return warnings;
}

std::string DescribeIgnoredDirectives(const Settings& settings) {
  std::vector<std::string_view> names;
  for (const auto& [name, value] : settings.ignored.All()) names.push_back(name);
  if (names.empty()) {
    return settings.appendonly == service::kAppendOnlyNo
               ? "writes stay durable, because appendonly no is ignored except when loading "
                 "Redis's files"
               : "";
  }
  return fmt::format(
      "writes stay durable, and these directives are ignored because they only tune Redis: {}",
      fmt::join(names, ", "));
}

Status CheckArchiveSettings(const Settings& settings) {
  // The log and the status would show the key as the name of a missing file.
  if (archive::ParseKeyFile(settings.archive_key_file, "").ok()) {
    return Error(Code::kInvalidArgument,
                 "archive-key-file: this is a key: put it into a file, and name that file");
  }
  if (settings.archive.empty()) return OkStatus();
  return CheckArchiveAddress(settings).WithContext("archive: ");
}

Status CheckArchiveSecrets(const Settings& settings) {
  if (const auto keys = archive::KeysFromFile(PosixFileSystem(), settings.archive_key_file))
    RETURN_IF_ERROR(keys().WithContext("archive-key-file: "));
  return objects::CheckStoreSettings(settings.archive, SystemEnvironment())
      .WithContext("archive: ");
}

}  // namespace beachdb::server
