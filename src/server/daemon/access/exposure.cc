#include "daemon/access/exposure.h"

#include <unistd.h>

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "base/strings.h"
#include "daemon/access/listeners.h"
#include "service/auth/access_directives.h"
#include "service/auth/user_control.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

bool AdmitsStrangers(const service::Settings& settings, const Access& access) {
  return NeedsNoPassword(access) && !service::RequiresClientCertificates(settings);
}

// CheckExposure sees only the configured users, and a stored "default" may need no password.
bool AdmitsStrangersByCommand(const service::Service& service) {
  return service.users.WithoutPassword("") != nullptr &&
         service.user_control->is_login_configured() &&
         !service::RequiresClientCertificates(service.settings);
}

bool IsLocalPeer(std::string_view peer) {
  const Result<net::Address> address = net::Address::Parse(peer, 0);
  return address.ok() && address->IsLocal();
}

// The start scripts of several images of Redis turn such variables into a password.
Status CheckPasswordVariables() {
  constexpr std::string_view kSigns[] = {"PASS", "AUTH", "_ACL", "ARGS", "FLAGS"};
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string_view entry = *each;
    const std::string_view name = entry.substr(0, entry.find('='));
    const auto has = [name](std::string_view part) {
      return name.find(part) != std::string_view::npos;
    };
    // Kubernetes sets variables for every service, such as one named redis-authentik.
    const bool is_of_service =
        name.ends_with("_SERVICE_HOST") || name.ends_with("_PORT") || has("_PORT_");
    if ((!name.starts_with("REDIS") && !name.starts_with("VALKEY")) || is_of_service ||
        entry.size() <= name.size() + 1 || std::ranges::none_of(kSigns, has))
      continue;
    return service::InvalidArgument(fmt::format(
        "the variable {} is set, but no password results: beachd does not read it, so put "
        "--requirepass and any other flags on the command line, or unset the variable to serve "
        "without a password",
        EscapeBytes(name)));
  }
  return OkStatus();
}

}  // namespace

bool NeedsNoPassword(const Access& access) {
  return access.users.empty() || std::ranges::any_of(access.users, &service::User::is_anonymous);
}

Status CheckExposure(const service::Settings& settings, const Access& access) {
  if (!AdmitsStrangers(settings, access)) return OkStatus();
  if (settings.access.protected_mode == false) return CheckPasswordVariables();
  const std::string host = ExposedHost(settings);
  if (host.empty() || settings.insecure != 0) return OkStatus();
  if (!settings.access.protected_mode) {
    return service::InvalidArgument(
        "refusing to listen without authentication: on " + host +
        " anybody could read and delete everything; set password-file, password-hash, "
        "users-file or tls-client-ca, or pass --insecure");
  }
  if (settings.http_port == service::kPortOff || KeepsHttpClosed(settings, access))
    return OkStatus();
  return service::InvalidArgument(
      "refusing to open http-port without authentication: on " + host +
      " anybody could read everything; set requirepass, or bind only to loopback");
}

Status CheckPeerExposure(const service::Settings& settings, const Access& access) {
  const auto is_open_admin = [](const service::User& user) {
    return user.is_anonymous() && user.admin;
  };
  if (AdmitsStrangers(settings, access) &&
      (access.users.empty() || std::ranges::any_of(access.users, is_open_admin)))
    return OkStatus();
  return CheckPeersAreAuthenticated(access.peers);
}

Status CheckPeersAreAuthenticated(const cluster::PeerSecurity& peers) {
  if (!peers.secret.empty() || peers.tls_server) return OkStatus();
  return service::InvalidArgument(
      "a cluster with a login needs peer-secret-file or peer-ca, because every local account could "
      "otherwise join through peer-port and read or change all data: create a secret with "
      "(umask 077; openssl rand -hex 32 > peer-secret), stop all nodes, and start each with "
      "--peer-secret-file peer-secret");
}

bool KeepsHttpClosed(const service::Settings& settings, const Access& access) {
  const service::AccessSettings& given = settings.access;
  return given.protected_mode.has_value() && !given.is_http_port_given && settings.insecure == 0 &&
         AdmitsStrangers(settings, access) &&
         (given.protected_mode == false || !ExposedHost(settings).empty());
}

bool NeedsHttpToken(const service::Settings& settings) {
  return settings.port == service::kPortOff && settings.plain_port == service::kPortOff &&
         settings.insecure == 0 && !service::RequiresClientCertificates(settings);
}

bool IsDeniedByProtectedMode(const service::Service& service, const net::Stream& stream) {
  const std::optional<bool> mode = service.settings.access.protected_mode;
  if (mode == false || service.settings.insecure != 0) return false;
  return (mode == true ? service.users.WithoutPassword("") != nullptr
                       : AdmitsStrangersByCommand(service)) &&
         !IsLocalPeer(stream.peer());
}

bool IsDeniedOnHttp(const service::Service& service, std::string_view peer) {
  const service::AccessSettings& given = service.settings.access;
  const bool is_wanted =
      service.settings.insecure != 0 || (given.protected_mode == false && given.is_http_port_given);
  return !is_wanted && AdmitsStrangersByCommand(service) && !IsLocalPeer(peer);
}

}  // namespace beachdb::server
