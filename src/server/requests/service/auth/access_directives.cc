#include "service/auth/access_directives.h"

#include <algorithm>
#include <sstream>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "service/errors.h"
#include "service/service.h"

namespace beachdb::service {
namespace {

struct AccessDirective {
  // CONFIG GET hides passwords, and the paths of files with credentials.
  enum class Form : std::uint8_t { kText, kHidden, kChoice, kProtocols, kPort, kMode };

  std::string_view name;
  Form form;
  std::string_view fallback = {};
  std::string_view choices = {};
};
using AccessForm = AccessDirective::Form;

// The directives that take one value. beachd lacks what the three enable-* directives guard.
constexpr AccessDirective kAccessDirectives[] = {
    {"requirepass", AccessForm::kHidden},
    {"aclfile", AccessForm::kHidden},
    {"acl-pubsub-default", AccessForm::kChoice, "resetchannels", "resetchannels|allchannels"},
    {"protected-mode", AccessForm::kChoice, "yes", "no|yes"},
    {"unixsocket", AccessForm::kText},
    {"unixsocketperm", AccessForm::kMode, "0"},
    {"tls-port", AccessForm::kPort, "0"},
    {"tls-cert-file", AccessForm::kHidden},
    {"tls-key-file", AccessForm::kHidden},
    {"tls-key-file-pass", AccessForm::kHidden},
    {"tls-ca-cert-file", AccessForm::kHidden},
    {"tls-auth-clients", AccessForm::kChoice, "yes", "no|yes|optional"},
    {"tls-auth-clients-user", AccessForm::kChoice, "off", "off|cn"},
    {"tls-protocols", AccessForm::kProtocols},
    {"tls-ciphers", AccessForm::kText},
    {"tls-ciphersuites", AccessForm::kText},
    {"tls-prefer-server-ciphers", AccessForm::kChoice, "no", "no|yes"},
    {"enable-debug-command", AccessForm::kChoice, "no", "no|yes|local"},
    {"enable-module-command", AccessForm::kChoice, "no", "no|yes|local"},
    {"enable-protected-configs", AccessForm::kChoice, "no", "no|yes|local"},
};

const AccessDirective* FindAccessDirective(std::string_view name) {
  const auto* const found = std::ranges::find(kAccessDirectives, name, &AccessDirective::name);
  return found != std::end(kAccessDirectives) ? found : nullptr;
}

bool IsReloadedDirective(std::string_view name) {
  return name == "requirepass" || name == "user" || name.starts_with("acl") ||
         (name.starts_with("tls-") && name != "tls-port");
}

// Returns the value in the form in which it is stored.
Result<std::string> CheckAccessValue(const AccessDirective& directive, const std::string& value) {
  const auto expected = [&](std::string_view what) {
    return InvalidArgument(fmt::format("expected {}, found '{}'", what, EscapeBytes(value)));
  };
  if (directive.form == AccessForm::kChoice) {
    std::istringstream choices{std::string(directive.choices)};
    for (std::string choice; std::getline(choices, choice, '|');) {
      if (protocol::Is(value, choice)) return choice;
    }
    return expected(fmt::format("one of {}", directive.choices));
  }
  if (directive.form == AccessForm::kProtocols) {
    std::istringstream words(protocol::Lower(value));
    bool is_usable = value.empty();
    for (std::string word; words >> word;) {
      if (word == "tlsv1" || word == "tlsv1.1") continue;
      is_usable = word == "tlsv1.2" || word == "tlsv1.3";
      if (!is_usable) break;
    }
    if (!is_usable)
      return expected("TLSv1.2, TLSv1.3 or both, because beachd has no older version");
  }
  if (directive.form == AccessForm::kPort && !ParseNumber<std::uint16_t>(value))
    return expected("a port number from 0 to 65535");
  if (directive.form == AccessForm::kMode &&
      ParseNumber<std::uint16_t, 8>(value).value_or(UINT16_MAX) > 0777)
    return expected("octal permissions such as 770");
  return value;
}

Status DisableCommand(AccessSettings& access, std::span<const std::string> values) {
  if (values.size() != 2) return InvalidArgument(R"(expected a command, followed by "")");
  if (!values[1].empty()) {
    return InvalidArgument(
        R"(beachd cannot give a command another name: disable it with the name "", or allow it )"
        "only to some users, with the directive user");
  }
  access.disabled_commands.insert(protocol::Lower(values[0]));
  return OkStatus();
}

std::uint16_t TlsPortOf(const AccessSettings& access) {
  return ParseNumber<std::uint16_t>(access.Get("tls-port")).value_or(0);
}

// Our own options for the files override Redis's directives.
Status TranslateTlsPort(Settings& settings) {
  const AccessSettings& access = settings.access;
  if (settings.port == TlsPortOf(access))
    return InvalidArgument("port and tls-port are the same: set port to 0 to serve only TLS");
  if (settings.plain_port != kPortOff)
    return InvalidArgument("with tls-port, port is the port without TLS: remove plain-port");
  settings.plain_port = settings.port;
  settings.port = TlsPortOf(access);
  if (settings.tls_cert.empty()) settings.tls_cert = access.Get("tls-cert-file");
  if (settings.tls_key.empty()) settings.tls_key = access.Get("tls-key-file");
  if (settings.tls_cert.empty() || settings.tls_key.empty())
    return InvalidArgument("tls-port needs both tls-cert-file and tls-key-file");
  // Beside tls-port, --port 0 closes the plain port as in Redis, instead of picking a free port.
  if (settings.plain_port == 0) settings.plain_port = kPortOff;
  if (access.Get("tls-auth-clients") == "no" || !settings.tls_client_ca.empty()) return OkStatus();
  settings.tls_client_ca = access.Get("tls-ca-cert-file");
  if (!settings.tls_client_ca.empty()) return OkStatus();
  return InvalidArgument(
      "tls-port checks the certificates of clients by default: set tls-ca-cert-file, or set "
      "tls-auth-clients to no");
}

}  // namespace

std::string AccessSettings::Get(std::string_view directive) const {
  const AccessDirective* const known = FindAccessDirective(directive);
  CHECK(known != nullptr);
  return given.Get(directive).value_or(std::string(known->fallback));
}

bool IsAccessDirective(std::string_view name) {
  return name == "user" || name == "rename-command" || FindAccessDirective(name) != nullptr;
}

Status ApplyAccessDirective(Settings& settings, std::string_view name,
                            std::span<const std::string> values) {
  AccessSettings& access = settings.access;
  if (name == "rename-command") return DisableCommand(access, values);
  if (name == "user") {
    if (values.empty()) return InvalidArgument("expected a user's name, followed by its rules");
    access.users.emplace_back(values.begin(), values.end());
    return OkStatus();
  }
  const AccessDirective* const directive = FindAccessDirective(name);
  CHECK(directive != nullptr);
  if (values.empty()) return InvalidArgument("the value is missing: is it in an unset variable?");
  if (values.size() > 1)
    return InvalidArgument("expected one value: put a value with spaces in quotes");
  ASSIGN_OR_RETURN(const std::string value, CheckAccessValue(*directive, values[0]));
  access.given.Set(directive->name, value);
  if (name == "protected-mode") access.protected_mode = value == "yes";
  if (name == "unixsocket") settings.unix_socket = value;
  if (name.starts_with("unixsocket"))
    access.socket_mode = ParseNumber<std::uint16_t, 8>(access.Get("unixsocketperm")).value_or(0);
  return OkStatus();
}

Status FinishAccessDirectives(Settings& settings) {
  if (TlsPortOf(settings.access) != 0) return TranslateTlsPort(settings);
  if (settings.plain_port != kPortOff && settings.tls_cert.empty())
    return InvalidArgument("plain-port is for a server with TLS: set tls-cert, or use port");
  if (!settings.tls_cert.empty() && settings.access.given.Get("tls-ca-cert-file"))
    return InvalidArgument("tls-ca-cert-file needs tls-port: with tls-cert, use tls-client-ca");
  if (!settings.tls_cert.empty() && settings.tls_client_ca.empty() &&
      settings.access.given.Get("tls-auth-clients") == "yes")
    return InvalidArgument("tls-auth-clients needs a CA: with tls-cert, set tls-client-ca");
  return OkStatus();
}

void ReloadAccessValues(AccessSettings& current, const AccessSettings& next) {
  for (const AccessDirective& directive : kAccessDirectives) {
    if (IsReloadedDirective(directive.name))
      current.given.Set(directive.name, next.given.Get(directive.name));
  }
}

std::optional<std::string> AccessDirectiveValue(const Service& service, std::string_view name) {
  const Settings& settings = service.settings;
  if (name == "port") {
    if (TlsPortOf(settings.access) != 0) return std::to_string(settings.plain_port % kPortOff);
    return (*FindSetting(name))->Get(settings);
  }
  // An empty requirepass tells the client that no password is needed.
  if (name == "requirepass" && service.users.WithoutPassword("") != nullptr) return "";
  const AccessDirective* const directive = FindAccessDirective(name);
  if (directive == nullptr || directive->form == AccessForm::kHidden) return std::nullopt;
  if (name == "protected-mode")
    return settings.insecure == 0 && settings.access.protected_mode != false ? "yes" : "no";
  if (name == "unixsocket") return settings.unix_socket;
  if (name == "unixsocketperm") return fmt::format("{:o}", settings.access.socket_mode);
  return settings.access.Get(name);
}

Status CheckAccessDirectiveUnchanged(const Service& service, std::string_view name,
                                     std::string_view value) {
  if (AccessDirectiveValue(service, name) == value) return OkStatus();
  if (name == "requirepass") return InvalidArgument("set requirepass with a command of its own");
  return InvalidArgument(
      fmt::format("{} cannot be changed by CONFIG SET, because a restart would undo that: change "
                  "it in the configuration file, and {}",
                  name, IsReloadedDirective(name) ? "send SIGHUP" : "restart the server"));
}

bool RequiresClientCertificates(const Settings& settings) {
  return !settings.tls_client_ca.empty() && settings.plain_port == kPortOff &&
         settings.access.Get("tls-auth-clients") != "optional";
}

std::optional<std::string> NoPasswordWarning(const Service& service) {
  if (service.settings.access.protected_mode != false ||
      service.users.WithoutPassword("") == nullptr || RequiresClientCertificates(service.settings))
    return std::nullopt;
  return "no password is required and protected-mode is off, so every client that can connect is "
         "the user 'default': keep the port on a private network, or set requirepass";
}

}  // namespace beachdb::service
