#include "daemon/access/listeners.h"

#include <algorithm>
#include <sstream>
#include <utility>

namespace beachdb::server {
namespace {

struct BoundHost {
  std::string name;
  bool is_optional;
};

std::vector<BoundHost> ParseBind(std::string list) {
  std::replace(list.begin(), list.end(), ',', ' ');
  std::vector<BoundHost> hosts;
  std::istringstream words(list);
  for (std::string host; words >> host;) {
    const bool is_optional = host.size() > 1 && host.starts_with('-');
    if (is_optional) host.erase(0, 1);
    if (host == "localhost") {
      hosts.push_back({"127.0.0.1", is_optional});
      host = "::1";
    }
    if (host == "*") host = "0.0.0.0";
    if (host == "::*") host = "::";
    // A machine need not have IPv6.
    hosts.push_back({host, is_optional || (host == "::1" && !hosts.empty())});
  }
  return hosts;
}

const char* FlagOfPort(const service::Settings& settings, const service::RelaxedAtomic& port) {
  if (&port == &settings.http_port) return "--http-port";
  if (&port == &settings.peer_port) return "--peer-port";
  if (&port == &settings.sentinel_port) return "--sentinel-port";
  if (&port == &settings.redis_cluster_port) return "--redis-cluster-port";
  const bool has_tls_port = settings.access.Get("tls-port") != "0";
  if (&port == &settings.plain_port) return has_tls_port ? "--port" : "--plain-port";
  return has_tls_port ? "--tls-port" : "--port";
}

}  // namespace

std::vector<std::string> HostsOf(const service::Settings& settings) {
  std::vector<std::string> hosts;
  for (BoundHost& host : ParseBind(settings.bind)) hosts.push_back(std::move(host.name));
  return hosts;
}

std::string ExposedHost(const service::Settings& settings) {
  for (const std::string& host : HostsOf(settings)) {
    if (!net::Address{host}.IsLocal()) return host;
  }
  return "";
}

Result<std::vector<std::unique_ptr<net::Listener>>> ListenOn(net::Network& network,
                                                             const service::Settings& settings,
                                                             service::RelaxedAtomic& port) {
  std::vector<std::unique_ptr<net::Listener>> listeners;
  if (port == service::kPortOff) return listeners;
  for (const BoundHost& host : ParseBind(settings.bind)) {
    auto listener = network.Listen({host.name, static_cast<std::uint16_t>(port)});
    const Code code = listener.ok() ? Code{} : listener.error().code();
    if (code == Code::kNotSupported && host.is_optional) continue;
    // This machine does not have the address at the moment, but may get it later. Report an I/O
    // error, because its exit code tells a supervisor such as systemd to restart the server.
    if (code == Code::kNotSupported) return Error(Code::kIoError, listener.error().message());
    if (code == Code::kBusy) {
      const char* const remedy =
          settings.redis_dir.empty()
              ? "; choose another port with "
              : "; if that is the Redis that this server replaces, stop it, and otherwise choose "
                "another port with ";
      return Error(code, listener.error().message() + remedy + FlagOfPort(settings, port));
    }
    if (!listener.ok()) return listener.error();
    port = (*listener)->address().port;
    listeners.push_back(*std::move(listener));
  }
  if (!listeners.empty()) return listeners;
  return Error(Code::kIoError, "this machine has none of the addresses of bind: " + settings.bind);
}

}  // namespace beachdb::server
