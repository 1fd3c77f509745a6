#include "daemon/config.h"

#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <system_error>

#include <fmt/format.h>
#include <toml++/toml.h>

#include "archive/encryption/key_file.h"
#include "base/strings.h"
#include "base/try.h"
#include "daemon/cluster_config.h"
#include "io/environment.h"
#include "objects/open_store.h"
#include "service/auth/users.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

using service::InvalidArgument;
using service::Setting;
using service::Settings;

constexpr std::uint64_t kTomlBytesMax = 16u << 20;

// Returns whether a line of the text has the form of redis.conf, such as "port 6379".
bool HasRedisDirective(std::string_view text) {
  constexpr std::string_view kDirectives[] = {
      "appendonly", "bind", "daemonize", "databases",      "dbfilename",  "dir",  "include",
      "logfile",    "port", "maxmemory", "protected-mode", "requirepass", "save", "user"};
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const std::size_t space = line.find_first_of(" \t");
    const std::size_t value = line.find_first_not_of(" \t\r", space);
    if (value != std::string_view::npos && line[value] != '=' &&
        std::ranges::count(kDirectives, line.substr(0, space)) > 0)
      return true;
  }
  return false;
}

Result<toml::table> ReadToml(const std::string& path) {
  const Result<std::string> text = SystemEnvironment().file_system().ReadFile(path, kTomlBytesMax);
  if (!text.ok()) return InvalidArgument(text.error().message());
  if (text->find('\0') != std::string::npos)
    return InvalidArgument(path + " is UTF-16 or is not a text file: save it as UTF-8");
  try {
    return toml::parse(*text);
  } catch (const toml::parse_error& error) {
    const char* const hint = HasRedisDirective(*text)
                                 ? "; beachd does not read the files of Redis: see \"Translate "
                                   "redis.conf\" in docs/guides/move-from-redis.md"
                                 : "";
    return InvalidArgument(fmt::format("{}:{}: {} (TOML has lines like memory = \"1gb\"){}", path,
                                       error.source().begin.line, error.description(), hint));
  }
}

std::string LocationOf(const std::string& path, const toml::node& node) {
  return fmt::format("{}:{}: ", path, node.source().begin.line);
}

// Returns the strings of a TOML value that is either one string or a list of strings.
Result<std::vector<std::string>> StringsOf(const toml::node& node) {
  if (node.is_string()) return std::vector{node.as_string()->get()};
  const toml::array* const list = node.as_array();
  if (list == nullptr || (!list->empty() && !list->is_homogeneous(toml::node_type::string))) {
    return InvalidArgument("expected a value in quotes, or a list of them");
  }
  std::vector<std::string> strings;
  for (const toml::node& item : *list) strings.push_back(item.as_string()->get());
  return strings;
}

Status SetFromToml(Settings& settings, std::string_view name, const toml::node& node) {
  if (node.is_table())
    return InvalidArgument("options must be at the top level of the file, not in a section");
  ASSIGN_OR_RETURN(const Setting* setting, service::FindSetting(name));
  if (node.is_integer()) return setting->Set(settings, std::to_string(node.as_integer()->get()));
  if (node.is_boolean()) return setting->Set(settings, node.as_boolean()->get() ? "true" : "false");
  ASSIGN_OR_RETURN(const std::vector<std::string> strings, StringsOf(node));
  return setting->Set(settings, fmt::format("{}", fmt::join(strings, ",")));
}

std::string VariableOf(const Setting& setting) {
  std::string name = std::string("BEACHD_") + setting.name;
  for (char& c : name) c = c == '-' ? '_' : static_cast<char>(std::toupper(c));
  return name;
}

void WarnOfUnknownVariables(std::vector<std::string>& warnings) {
  constexpr std::string_view kPrefix = "BEACHD_";
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view name =
        std::string_view(*entry).substr(0, std::string_view(*entry).find('='));
    if (!name.starts_with(kPrefix) || name == "BEACHD_CONFIG") continue;
    // Do not warn about variables such as BEACHD_SERVICE_HOST or BEACHD_PORT_6379_TCP. Kubernetes
    // sets them automatically for any service whose name begins with "beachd".
    if (name.find("_SERVICE_") != std::string_view::npos ||
        name.find("_PORT_") != std::string_view::npos ||
        std::string_view(*entry).find("=tcp://") != std::string_view::npos)
      continue;
    const Result<const Setting*> setting = service::FindSetting(name.substr(kPrefix.size()));
    if (setting.ok() && VariableOf(**setting) == name) continue;
    warnings.push_back(fmt::format(
        "the variable {} is ignored: {}", name,
        setting.ok() ? "write it as " + VariableOf(**setting) : setting.error().message()));
  }
}

void WarnOfRedisFiles(const std::string& dir, std::vector<std::string>& warnings) {
  // Ignore a failure to list the directory. Opening the database will create it or report the
  // error.
  const Result<std::vector<std::string>> names = SystemEnvironment().file_system().List(dir);
  if (!names.ok()) return;
  for (const std::string& name : *names) {
    if (!name.ends_with(".rdb") && !name.ends_with(".aof") && name != "appendonlydir") continue;
    warnings.push_back(
        fmt::format("{}/{} holds Redis data, which beachd neither reads nor updates: copy the keys "
                    "from a running Redis with MIGRATE, and make backups with beach backup create",
                    dir, name));
  }
}

Status SetFromEnvironment(Settings& settings, const Setting& setting) {
  const std::string name = VariableOf(setting);
  const char* value = std::getenv(name.c_str());
  // Ignore values such as BEACHD_PORT=tcp://..., which Kubernetes sets if a service is named
  // beachd.
  if (value == nullptr || *value == 0 || std::string_view(value).starts_with("tcp://"))
    return OkStatus();
  return setting.Set(settings, value).WithContext(name + ": ");
}

Status SetUserField(service::User& user, std::string_view name, const toml::node& node) {
  if (name == "read" || name == "write") {
    ASSIGN_OR_RETURN((name == "read" ? user.reads : user.writes), StringsOf(node));
  } else if (name == "admin" && node.is_boolean()) {
    user.admin = node.as_boolean()->get();
  } else if (name == "scripts" && node.is_boolean()) {
    user.scripts = node.as_boolean()->get();
  } else if ((name == "password-hash" || name == "password_hash") && node.is_string()) {
    user.password_hash = node.as_string()->get();
    return service::CheckPasswordHash(user.password_hash);
  } else {
    return InvalidArgument(
        R"(invalid field; a user has password-hash = "...", read = ["prefix"], write = ["prefix"], scripts = true, admin = true)");
  }
  return OkStatus();
}

Result<std::vector<service::User>> ReadUsers(const std::string& path) {
  ASSIGN_OR_RETURN(const toml::table table, ReadToml(path));
  std::vector<service::User> users;
  for (const auto& [key, node] : table) {
    const std::string_view name = key.str();
    if (!node.is_table() || name.empty() || name != EscapeBytes(name) ||
        name.find_first_of(": ") != std::string_view::npos) {
      return InvalidArgument(LocationOf(path, node) +
                             "expected a section for each user, named by one word: [shop]");
    }
    service::User& user = users.emplace_back(service::User{std::string(name)});
    for (const auto& [field, value] : *node.as_table()) {
      RETURN_IF_ERROR(SetUserField(user, field.str(), value).WithContext(LocationOf(path, value)));
    }
  }
  // Reject a users file that lists no users, because a server without users treats every client as
  // an admin. The file can be empty by accident, for example if it is reloaded while an editor is
  // rewriting it.
  if (users.empty()) return InvalidArgument(path + " names no user");
  return users;
}

Result<std::string> HashOfPasswordFile(const std::string& path, service::Users* current) {
  ASSIGN_OR_RETURN(const std::string password, service::ReadPasswordFile(PosixFileSystem(), path));
  const service::UserRef same = current != nullptr ? current->Verify("default", password) : nullptr;
  if (same != nullptr && !same->password_hash.empty()) return same->password_hash;
  return service::HashPassword(password);
}

// Adds the user "default" to `users` if password-hash or password-file is set.
Status AddDefaultUser(const Settings& settings, service::Users* current,
                      std::vector<service::User>& users) {
  const bool has_file = !settings.password_file.empty();
  if (!has_file && settings.password_hash.empty()) return OkStatus();
  const auto conflict = [has_file](const std::string& other) {
    return InvalidArgument(
        fmt::format("both {} and {} define the user 'default': remove one of them",
                    has_file ? "password-file" : "password-hash", other));
  };
  if (has_file && !settings.password_hash.empty()) return conflict("password-hash");
  std::string hash = settings.password_hash;
  if (has_file) {
    ASSIGN_OR_RETURN(
        hash, HashOfPasswordFile(settings.password_file, current).WithContext("password-file: "));
  }
  RETURN_IF_ERROR(service::CheckPasswordHash(hash));
  if (std::any_of(users.begin(), users.end(),
                  [](const auto& user) { return user.name == "default"; }))
    return conflict(settings.users_file);
  users.push_back({.name = "default", .password_hash = hash, .admin = true});
  return OkStatus();
}

std::optional<Invocation::Action> ActionOf(std::string_view word) {
  using enum Invocation::Action;
  if (word == "--help" || word == "-h") return kHelp;
  if (word == "--man") return kMan;
  if (word == "--version") return kVersion;
  if (word == "--check-config") return kCheckConfig;
  return word == "--hash-password" ? std::optional(kHashPassword) : std::nullopt;
}

// Returns the absolute path without symbolic links, with a final slash. It need not exist. A broken
// mount must not keep the server from starting, so links that cannot be read stay in the path.
Result<std::string> ResolvedFolder(const std::string& path) {
  std::error_code failure;
  const std::filesystem::path absolute = std::filesystem::absolute(path, failure);
  if (failure) return InvalidArgument("cannot resolve " + path + ": " + failure.message());
  const std::filesystem::path resolved = std::filesystem::weakly_canonical(absolute, failure);
  return ((failure ? absolute.lexically_normal() : resolved) / "").string();
}

Status CheckArchiveAddress(const Settings& settings) {
  if (!objects::IsUrl(settings.archive)) {
    ASSIGN_OR_RETURN(const std::string folder, ResolvedFolder(settings.archive));
    ASSIGN_OR_RETURN(const std::string data, ResolvedFolder(settings.dir));
    if (folder.starts_with(data)) {
      return InvalidArgument(
          fmt::format("{} is inside the data directory {}, so both would be lost together: name a "
                      "directory on another disk, or a bucket",
                      settings.archive, settings.dir));
    }
  }
  const auto store = objects::OpenStore(settings.archive, SystemEnvironment());
  return store.ok() ? OkStatus() : InvalidArgument(store.error().message());
}

// Returns a warning for each option of the archive that is ignored or is probably a mistake.
std::vector<std::string> ArchiveWarnings(const Settings& settings) {
  std::vector<std::string> warnings;
  if (settings.archive.empty()) {
    for (const Setting& setting : service::AllSettings()) {
      const std::string_view name = setting.name;
      // The backups of a sharded cluster use the key file too.
      if (name == "archive-key-file" && settings.cluster != service::kClusterOff) continue;
      if (name.starts_with("archive-") && setting.Get(settings) != setting.Get({}))
        warnings.push_back(fmt::format("{} is ignored, because archive is not set", setting.name));
    }
    return warnings;
  }
  // The engine gives up whole WAL files, and each holds up to half of the write buffer.
  const std::uint64_t needed =
      2 * std::min<std::uint64_t>(settings.write_buffer, settings.memory / 4);
  if (settings.cluster == service::kClusterOff && settings.archive_buffer < needed) {
    warnings.push_back(fmt::format(
        "archive-buffer is {}, so the archive may get gaps although the store works: raise it to "
        "at least {}, which is twice the write buffer",
        FormatBytes(settings.archive_buffer), FormatBytes(needed)));
  }
  return warnings;
}

}  // namespace

Result<Invocation> ParseInvocation(std::span<const std::string_view> words) {
  Invocation invocation;
  if (const char* file = std::getenv("BEACHD_CONFIG")) invocation.config_file = file;
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (const auto action = ActionOf(words[i])) {
      invocation.action = *action;
      continue;
    }
    if (!words[i].starts_with("--")) {
      return InvalidArgument("expected an option such as --dir or --config, found '" +
                             EscapeBytes(words[i]) + "'; see beachd --help");
    }
    const std::size_t equals = words[i].find('=');
    const std::string_view name = words[i].substr(0, equals).substr(2);
    ASSIGN_OR_RETURN(const Setting* setting,
                     name == "config" ? nullptr : service::FindSetting(name));
    std::string_view value = "yes";
    if (equals != std::string_view::npos) {
      value = words[i].substr(equals + 1);
    } else if (i + 1 < words.size() && !words[i + 1].starts_with("--")) {
      value = words[++i];
    } else if (setting == nullptr || !setting->is_switch()) {
      return InvalidArgument(fmt::format("--{} needs a value", name));
    }
    if (setting == nullptr) invocation.config_file = value;
    if (setting != nullptr) invocation.flags.emplace_back(setting, value);
  }
  return invocation;
}

Result<Settings> LoadSettings(const Invocation& invocation, const ContainerLimits& limits) {
  Settings settings = DefaultSettings(limits);
  if (const std::string& path = invocation.config_file; !path.empty()) {
    ASSIGN_OR_RETURN(const toml::table table, ReadToml(path));
    for (const auto& [name, node] : table)
      RETURN_IF_ERROR(SetFromToml(settings, name.str(), node).WithContext(LocationOf(path, node)));
  }
  for (const Setting& setting : service::AllSettings())
    RETURN_IF_ERROR(SetFromEnvironment(settings, setting));
  for (const auto& [setting, value] : invocation.flags)
    RETURN_IF_ERROR(setting->Set(settings, value).WithContext("--"));
  if (settings.dir.empty() || HostsOf(settings).empty())
    return InvalidArgument("the options dir and bind must not be empty");
  if (settings.port == service::kPortOff && settings.unix_socket.empty())
    return InvalidArgument("port is off, so no client could connect: set a port or a unix-socket");
  if (settings.port == settings.http_port && settings.port != 0 &&
      settings.port != service::kPortOff)
    return InvalidArgument("port and http-port are the same: change one, or set http-port to off");
  RETURN_IF_ERROR(CheckClusterSettings(settings));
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
  WarnOfRedisFiles(settings.dir, warnings);
  return warnings;
}

Result<Access> LoadAccess(const Settings& settings, service::Users* current) {
  Access access;
  if (!settings.users_file.empty()) {
    ASSIGN_OR_RETURN(access.users, ReadUsers(settings.users_file));
  }
  RETURN_IF_ERROR(AddDefaultUser(settings, current, access.users));
  if (!(settings.tls_cert + settings.tls_key + settings.tls_client_ca).empty()) {
    if (settings.tls_cert.empty() || settings.tls_key.empty())
      return InvalidArgument("TLS needs both tls-cert and tls-key");
    ASSIGN_OR_RETURN(access.tls, net::TlsContext::ForServer({settings.tls_cert, settings.tls_key,
                                                             settings.tls_client_ca}));
  }
  if (!settings.sentinel_password_hash.empty()) {
    RETURN_IF_ERROR(service::CheckPasswordHash(settings.sentinel_password_hash)
                        .WithContext("sentinel-password-hash: "));
  }
  if (settings.cluster != service::kClusterOff) {
    ASSIGN_OR_RETURN(access.peers, LoadPeerSecurity(settings));
  }
  if (!access.users.empty() || !settings.tls_client_ca.empty() || settings.insecure != 0)
    return access;
  for (const std::string& host : HostsOf(settings)) {
    if (net::Address{host}.IsLocal()) continue;
    return InvalidArgument(
        "refusing to listen without authentication: on " + host +
        " anybody could read and delete everything; set password-file, password-hash, "
        "users-file or tls-client-ca, or pass --insecure");
  }
  return access;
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
