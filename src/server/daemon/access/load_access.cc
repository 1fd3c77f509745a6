#include "daemon/access/load_access.h"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/clients/acl_commands.h"
#include "commands/clients/acl_parser.h"
#include "daemon/access/exposure.h"
#include "daemon/cluster_config.h"
#include "daemon/toml_file.h"
#include "io/environment.h"
#include "protocol/words.h"
#include "service/auth/access_directives.h"
#include "service/auth/access_settings.h"
#include "service/auth/user_control.h"
#include "service/auth/users.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

using service::InvalidArgument;
using service::Settings;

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

// Returns the users of the TOML file that the option users-file names. Errors name the file and the
// line.
Result<std::vector<service::User>> ReadUsersFile(const std::string& path) {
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

// Returns the users of Redis's directives `user` or `aclfile`. Errors name the file and the line.
Result<std::vector<service::User>> ReadRedisUsers(const service::AccessSettings& settings) {
  constexpr std::uint64_t kAclFileBytesMax = 1u << 20;
  const service::FirstChannels channels = FirstChannelsOf(settings);
  std::vector<service::User> users;
  for (const std::vector<std::string>& words : settings.users) {
    ASSIGN_OR_RETURN(users.emplace_back(), service::ParseAclUser(words, channels));
  }
  const std::string path = settings.Get("aclfile");
  if (path.empty()) return users;
  if (!users.empty())
    return InvalidArgument("user and aclfile exclude each other: move the users into " + path);
  const auto text = SystemEnvironment().file_system().ReadFile(path, kAclFileBytesMax);
  if (!text.ok()) return InvalidArgument("aclfile: " + text.error().message());
  return service::ParseAclFile(*text, channels).WithContext(path + ":");
}

Result<std::string> HashOfPasswordFile(const std::string& path, Access& access) {
  ASSIGN_OR_RETURN(const std::string password, service::ReadPasswordFile(PosixFileSystem(), path));
  ASSIGN_OR_RETURN(access.digest_of_password_file, service::PasswordDigest(password));
  return service::HashFilePassword(password);
}

// Adds the user "default" if password-hash or password-file is set.
Status AddDefaultUser(const Settings& settings, Access& access) {
  std::vector<service::User>& users = access.users;
  const bool has_file = !settings.password_file.empty();
  if (!has_file && settings.password_hash.empty()) return OkStatus();
  const auto conflict = [has_file](const std::string& other) {
    return InvalidArgument(
        fmt::format("both {} and {} define the user 'default': remove one of them",
                    has_file ? "password-file" : "password-hash", other));
  };
  if (has_file && !settings.password_hash.empty()) return conflict("password-hash");
  if (!settings.access.Get("requirepass").empty()) return conflict("requirepass");
  std::string hash = settings.password_hash;
  if (has_file) {
    ASSIGN_OR_RETURN(
        hash, HashOfPasswordFile(settings.password_file, access).WithContext("password-file: "));
  }
  RETURN_IF_ERROR(service::CheckPasswordHash(hash));
  if (std::any_of(users.begin(), users.end(),
                  [](const auto& user) { return user.name == "default"; }))
    return conflict(settings.users_file.empty() ? "an ACL rule" : settings.users_file);
  users.push_back({.name = "default", .password_hash = hash, .admin = true});
  return OkStatus();
}

// Adds the user "default" as Redis defines it, unless it is already defined.
Status AddRedisDefaultUser(const Settings& settings, Access& access) {
  const std::string password = settings.access.Get("requirepass");
  ASSIGN_OR_RETURN(const std::string digest, service::PasswordDigest(password));
  const auto defined =
      std::ranges::find(access.users, std::string_view("default"), &service::User::name);
  if (defined != access.users.end()) {
    // CONFIG REWRITE of Redis writes the password in both forms.
    if (password.empty() || !defined->is_enabled ||
        std::ranges::count(defined->password_digests, digest) > 0)
      return OkStatus();
    return InvalidArgument(
        "requirepass differs from the definition of the user 'default': remove one of them");
  }
  if (!password.empty()) {
    access.outside_acl_file.insert("default");
    access.users.push_back({.name = "default",
                            .admin = true,
                            .accepts_certificate = CertificatesNameUsers(settings),
                            .password_digests = {digest}});
  } else if (settings.users_file.empty() && !access.users.empty()) {
    access.users.push_back({.name = "default", .admin = true, .accepts_any_password = true});
    access.is_default_implicit = true;
    access.warnings.emplace_back(
        "the ACL rules do not define the user 'default', so a client that does not log in may do "
        "everything: add 'user default off'");
  }
  return OkStatus();
}

void WarnOfStars(const std::string& path, Access& access) {
  for (const service::User& user : access.users) {
    for (const auto* prefixes : {&user.reads, &user.writes}) {
      for (const std::string& prefix : *prefixes) {
        if (prefix.find_first_of("*?") == std::string::npos && !prefix.starts_with('~')) continue;
        access.warnings.push_back(fmt::format(
            "{}: '{}' of the user {} is a prefix and not a pattern, so keys must start with "
            "exactly these characters: write only the start of the keys, or use aclfile for "
            "patterns",
            path, EscapeBytes(prefix), user.name));
      }
    }
  }
}

// In Redis, the users of backups and exporters need no keys.
void WarnOfMissingKeys(const service::User& user, std::vector<std::string>& warnings) {
  if (!user.rules || !user.is_enabled || !user.rules->keys.empty()) return;
  if (!user.rules->AllowsCommand("sync") && !user.rules->AllowsCommand("info")) return;
  warnings.push_back(fmt::format(
      "the user {} may read no keys, so it gets no SYNC and no key counts in INFO: add %R~* if it "
      "needs them",
      user.name));
}

Status LoadConfiguredUsers(const Settings& settings, Access& access) {
  if (!settings.users_file.empty()) {
    ASSIGN_OR_RETURN(access.users, ReadUsersFile(settings.users_file));
    WarnOfStars(settings.users_file, access);
    for (const service::User& user : access.users) access.outside_acl_file.insert(user.name);
  }
  ASSIGN_OR_RETURN(std::vector<service::User> of_redis, ReadRedisUsers(settings.access));
  for (service::User& user : of_redis) {
    if (std::ranges::count(access.users, user.name, &service::User::name) > 0)
      return InvalidArgument("the user " + user.name + " is defined twice: remove one definition");
    user.accepts_certificate = CertificatesNameUsers(settings);
    WarnOfMissingKeys(user, access.warnings);
    access.users.push_back(std::move(user));
  }
  RETURN_IF_ERROR(AddDefaultUser(settings, access));
  if (!(settings.password_file + settings.password_hash).empty())
    access.outside_acl_file.insert("default");
  if (const std::optional<bool> rule = CertificateRuleOf(settings)) {
    for (service::User& user : access.users) user.accepts_certificate = *rule;
  }
  return AddRedisDefaultUser(settings, access);
}

Status LoadTls(const Settings& settings, Access& access) {
  const service::AccessSettings& given = settings.access;
  if ((settings.tls_cert + settings.tls_key + settings.tls_client_ca).empty()) {
    if (!given.Get("tls-cert-file").empty())
      access.warnings.emplace_back("TLS is off although tls-cert-file is set: set tls-port");
    return OkStatus();
  }
  if (settings.tls_cert.empty() || settings.tls_key.empty())
    return InvalidArgument("TLS needs both tls-cert and tls-key");
  const std::string protocols = protocol::Lower(given.Get("tls-protocols"));
  const bool names_1_2 = protocols.find("tlsv1.2") != std::string::npos;
  const bool names_1_3 = protocols.find("tlsv1.3") != std::string::npos;
  const net::TlsFiles files{settings.tls_cert, settings.tls_key, settings.tls_client_ca,
                            given.Get("tls-key-file-pass")};
  const net::TlsPolicy policy{
      .requires_certificate = given.Get("tls-auth-clients") != "optional",
      .allows_1_2 = names_1_2 || !names_1_3,
      .allows_1_3 = names_1_3 || !names_1_2,
      .prefers_own_ciphers = given.Get("tls-prefer-server-ciphers") == "yes",
      .ciphers_1_2 = given.Get("tls-ciphers"),
      .ciphers_1_3 = given.Get("tls-ciphersuites")};
  ASSIGN_OR_RETURN(access.tls, net::TlsContext::ForServer(files, policy));
  return OkStatus();
}

// A standalone server ignores these directives, because it has no peers.
Status CheckPeersUseTls(const Settings& settings) {
  for (const std::string_view name : {"tls-replication", "tls-cluster"}) {
    if (settings.peer_ca.empty() && protocol::Is(settings.ignored.Get(name).value_or(""), "yes")) {
      return InvalidArgument(fmt::format(
          "{} is yes, but the nodes would not check each other's certificates: set peer-ca", name));
    }
  }
  return OkStatus();
}

Status CheckDisabledCommands(const Settings& settings) {
  for (const std::string& name : settings.access.disabled_commands) {
    if (name.find('|') == std::string::npos && service::IsKnownCommand(name)) continue;
    return InvalidArgument(fmt::format(
        "rename-command: there is no command '{}': correct or remove it", EscapeBytes(name)));
  }
  return OkStatus();
}

}  // namespace

service::FirstChannels FirstChannelsOf(const service::AccessSettings& settings) {
  using enum service::FirstChannels;
  return settings.Get("acl-pubsub-default") == "allchannels" ? kAll : kNone;
}

bool CertificatesNameUsers(const Settings& settings) {
  return settings.access.Get("tls-auth-clients-user") == "cn";
}

std::optional<bool> CertificateRuleOf(const Settings& settings) {
  if (settings.tls_client_ca.empty() ||
      settings.tls_client_ca != settings.access.Get("tls-ca-cert-file"))
    return std::nullopt;
  return CertificatesNameUsers(settings);
}

Result<Access> LoadAccess(const Settings& settings) {
  Access access;
  RETURN_IF_ERROR(LoadConfiguredUsers(settings, access));
  access.source = std::make_shared<Settings>(settings);
  RETURN_IF_ERROR(LoadTls(settings, access));
  RETURN_IF_ERROR(CheckDisabledCommands(settings));
  if (!settings.sentinel_password_hash.empty()) {
    RETURN_IF_ERROR(service::CheckPasswordHash(settings.sentinel_password_hash)
                        .WithContext("sentinel-password-hash: "));
  }
  if (settings.cluster != service::kClusterOff) {
    RETURN_IF_ERROR(CheckPeersUseTls(settings));
    ASSIGN_OR_RETURN(access.peers, LoadPeerSecurity(settings));
    RETURN_IF_ERROR(CheckPeerExposure(settings, access));
  }
  RETURN_IF_ERROR(CheckExposure(settings, access));
  if (settings.access.protected_mode == true && settings.insecure == 0 && NeedsNoPassword(access) &&
      settings.port != service::kPortOff && !ExposedHost(settings).empty()) {
    access.warnings.emplace_back(
        "there is no password, so protected mode admits only clients on loopback: set requirepass "
        "to admit others");
  }
  if (settings.port == 0 && !settings.access.Get("unixsocket").empty()) {
    access.warnings.emplace_back(
        "--port 0 opens a free TCP port, unlike in Redis: to serve only unixsocket, pass "
        "--port off --http-port off");
  }
  return access;
}

Status CheckAccessChange(const service::Service& service, const Settings& next,
                         const Access& access) {
  // A file can be empty or incomplete by accident while it is being written.
  const bool defines_open_default =
      std::ranges::any_of(access.users, &service::User::is_anonymous) &&
      !access.is_default_implicit;
  if (NeedsNoPassword(access) && service.users.WithoutPassword("") == nullptr &&
      (defines_open_default || service.user_control->is_login_configured())) {
    return InvalidArgument(
        "a reload cannot remove the login: keep a password in the configuration, or first run "
        R"(CONFIG SET requirepass "" if every client may read and delete all data)");
  }
  const service::AccessSettings& now = service.settings.access;
  if (next.access.protected_mode != now.protected_mode ||
      next.access.socket_mode != now.socket_mode ||
      next.access.disabled_commands != now.disabled_commands)
    return InvalidArgument(
        "changing protected-mode, rename-command or unixsocketperm needs a restart");
  // The HTTP port is open because of those certificates, and protected mode does not guard it.
  if (now.protected_mode.has_value() && NeedsNoPassword(access) &&
      RequiresClientCertificates(service.settings) && !RequiresClientCertificates(next))
    return InvalidArgument("admitting clients without a certificate needs a restart");
  return OkStatus();
}

}  // namespace beachdb::server
