#include "daemon/cluster_config.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <sstream>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "daemon/access/listeners.h"
#include "io/environment.h"
#include "net/address.h"
#include "net/tls.h"
#include "reports/topology.h"
#include "service/auth/access_directives.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

using service::InvalidArgument;
using service::Settings;

constexpr std::uint16_t kDefaultPeerPort = 16379;
constexpr std::size_t kPeerSecretBytesMin = 16;
constexpr std::size_t kPeerSecretFileBytesMax = 4096;

// The options that have no effect on a standalone server.
constexpr std::string_view kClusterOptions[] = {
    "cluster-peers", "peer-port",          "advertise-host",       "peer-secret-file",
    "peer-ca",       "election-timeout",   "raft-log-size",        "snapshot-rate",
    "sentinel-port", "redis-cluster-mode", "sentinel-master-name", "sentinel-password-hash",
    "cluster-size",  "auto-rejoin",        "redis-cluster-port",   "zone",
    "shard-size",    "replace-after",      "pipeline-order"};

bool IsWildcardHost(std::string_view host) {
  return host == "*" || host.find_first_not_of("0.:") == std::string_view::npos;
}

bool IsConnectable(const net::Address& address) {
  return address.path.empty() && !IsWildcardHost(address.host) &&
         service::ParseEndpoint(address.ToString()).has_value();
}

Result<std::string> AdvertisedHost(const Settings& settings) {
  if (settings.advertise_host.empty()) {
    const std::vector<std::string> hosts = HostsOf(settings);
    if (!hosts.empty() && IsConnectable({hosts.front()})) return hosts.front();
    return InvalidArgument(fmt::format(
        "other nodes cannot connect to the first address of bind ({}): set advertise-host to this "
        "node's host name or IP address",
        EscapeBytes(settings.bind)));
  }
  const Result<net::Address> address = net::Address::Parse(settings.advertise_host, 0);
  if (address.ok() && address->port == 0 && IsConnectable(*address)) return address->host;
  return InvalidArgument(fmt::format(
      "advertise-host: expected this node's host name or IP address without a port, found '{}'",
      EscapeBytes(settings.advertise_host)));
}

// Returns an empty string if the port is off.
std::string AddressWithPort(const std::string& host, std::uint64_t port) {
  if (port == service::kPortOff) return "";
  return net::Address{host, static_cast<std::uint16_t>(port)}.ToString();
}

Result<std::string> ReadPeerSecret(const std::string& path) {
  Result<std::string> secret =
      SystemEnvironment().file_system().ReadFile(path, kPeerSecretFileBytesMax);
  if (!secret.ok()) return InvalidArgument("peer-secret-file: " + secret.error().message());
  secret->erase(secret->find_last_not_of(" \t\r\n\v\f") + 1);
  if (secret->size() >= kPeerSecretBytesMin) return secret;
  return InvalidArgument(
      fmt::format("peer-secret-file: the secret in {} has {} bytes, but needs at least {}: create "
                  "one with openssl rand -hex 32",
                  path, secret->size(), kPeerSecretBytesMin));
}

Status CheckClusterPorts(const Settings& settings) {
  if (settings.port == service::kPortOff)
    return InvalidArgument("port is off, but a node of a cluster must advertise one: set a port");
  if (settings.peer_port == service::kPortOff)
    return InvalidArgument("peer-port is off, so no other node could connect: set a peer-port");
  std::map<std::uint64_t, const char*> options_by_port;
  for (const service::Setting& setting : service::AllSettings()) {
    if (setting.type != service::Setting::Type::kPort) continue;
    const std::uint64_t port = settings.*setting.number;
    if (port == 0 || port == service::kPortOff) continue;
    if (const auto [other, is_new] = options_by_port.emplace(port, setting.name); !is_new) {
      return InvalidArgument(
          fmt::format("{} and {} are both {}: change one", other->second, setting.name, port));
    }
  }
  return OkStatus();
}

std::vector<std::string> IgnoredOptionWarnings(const Settings& settings) {
  std::vector<std::string> warnings;
  const Settings defaults;
  for (const std::string_view name : kClusterOptions) {
    const service::Setting& setting = **service::FindSetting(name);
    if (setting.Get(settings) == setting.Get(defaults)) continue;
    warnings.push_back(fmt::format(
        "{} is ignored, because this is a standalone server: set cluster to auto, init or join",
        name));
  }
  return warnings;
}

}  // namespace

Result<cluster::PeerSecurity> LoadPeerSecurity(const Settings& settings) {
  cluster::PeerSecurity security;
  if (!settings.peer_secret_file.empty()) {
    ASSIGN_OR_RETURN(security.secret, ReadPeerSecret(settings.peer_secret_file));
  }
  if (!settings.peer_ca.empty()) {
    if (settings.tls_cert.empty() || settings.tls_key.empty())
      return InvalidArgument("peer-ca needs tls-cert and tls-key, which identify this node");
    const net::TlsFiles files{settings.tls_cert, settings.tls_key, settings.peer_ca,
                              settings.access.Get("tls-key-file-pass")};
    ASSIGN_OR_RETURN(security.tls_server, net::TlsContext::ForServer(files));
    ASSIGN_OR_RETURN(security.tls_client, net::TlsContext::ForClient(files));
    ASSIGN_OR_RETURN(const std::string host, AdvertisedHost(settings));
    RETURN_IF_ERROR(security.tls_server->CheckOwnCertificate(host).WithContext(fmt::format(
        "tls-cert {} cannot identify this node to peers that trust peer-ca {}: ", settings.tls_cert,
        settings.peer_ca)));
  }
  const std::string exposed = ExposedHost(settings);
  if (exposed.empty() || !security.secret.empty() || security.tls_server) return security;
  return InvalidArgument(fmt::format(
      "refusing to open peer-port without authentication: on {} anybody could join the cluster "
      "and read or change all data; set peer-secret-file or peer-ca (insecure does not apply to "
      "this port)",
      exposed));
}

Result<cluster::Addresses> AdvertisedAddresses(const Settings& settings) {
  ASSIGN_OR_RETURN(const std::string host, AdvertisedHost(settings));
  return cluster::Addresses{AddressWithPort(host, settings.peer_port),
                            AddressWithPort(host, settings.port),
                            AddressWithPort(host, settings.sentinel_port)};
}

Result<std::string> AdvertisedClusterAddress(const Settings& settings) {
  ASSIGN_OR_RETURN(const std::string host, AdvertisedHost(settings));
  return AddressWithPort(host, settings.redis_cluster_port);
}

Result<std::vector<std::string>> ClusterPeers(const Settings& settings) {
  std::string list = settings.cluster_peers;
  std::replace(list.begin(), list.end(), ',', ' ');
  std::vector<std::string> peers;
  std::istringstream words(list);
  for (std::string word; words >> word;) {
    Result<net::Address> address = net::Address::Parse(word, kDefaultPeerPort);
    if (!address.ok() || address->port == 0 || !IsConnectable(*address)) {
      return InvalidArgument(
          fmt::format("cluster-peers: expected HOST or HOST:PORT for each node, found '{}'",
                      EscapeBytes(word)));
    }
    if (address->host == "localhost") address->host = "127.0.0.1";
    std::string peer = address->ToString();
    if (std::find(peers.begin(), peers.end(), peer) == peers.end())
      peers.push_back(std::move(peer));
  }
  return peers;
}

Status CheckClusterSettings(const Settings& settings) {
  if (settings.cluster == service::kClusterOff) return OkStatus();
  RETURN_IF_ERROR(CheckClusterPorts(settings));
  RETURN_IF_ERROR(AdvertisedHost(settings));
  ASSIGN_OR_RETURN(const std::vector<std::string> peers, ClusterPeers(settings));
  if (peers.empty() && settings.cluster == service::kClusterAuto && settings.cluster_size > 1)
    return InvalidArgument(
        "--cluster auto needs cluster-peers: list all nodes, or one name for them");
  if (peers.empty() && settings.auto_rejoin != 0)
    return InvalidArgument("auto-rejoin needs cluster-peers, to find the other members");
  // The message +switch-master separates the name from the addresses with a space.
  const std::string& name = settings.sentinel_master_name;
  if (name.empty() || name != EscapeBytes(name) || name.find(' ') != std::string::npos) {
    return InvalidArgument(
        fmt::format("sentinel-master-name: expected one word of at most 64 bytes, found '{}'",
                    EscapeBytes(name)));
  }
  if (settings.zone != EscapeBytes(settings.zone) || settings.zone.find(' ') != std::string::npos) {
    return InvalidArgument(fmt::format("zone: expected one word of at most 64 bytes, found '{}'",
                                       EscapeBytes(settings.zone)));
  }
  return OkStatus();
}

std::vector<std::string> ClusterWarnings(const Settings& settings) {
  if (settings.cluster == service::kClusterOff) return IgnoredOptionWarnings(settings);
  std::vector<std::string> warnings;
  const std::string exposed = ExposedHost(settings);
  if (exposed.empty()) return warnings;
  if (settings.sentinel_port != service::kPortOff && settings.sentinel_password_hash.empty() &&
      !service::RequiresClientCertificates(settings)) {
    warnings.push_back(
        fmt::format("sentinel-port needs no password, so on {} anybody can list the addresses of "
                    "the nodes: set sentinel-password-hash",
                    exposed));
  }
  if (const Result<std::string> host = AdvertisedHost(settings);
      host.ok() && net::Address{*host}.IsLocal()) {
    warnings.push_back(
        fmt::format("this node advertises the loopback address {}, which other machines cannot "
                    "reach: set advertise-host",
                    *host));
  }
  return warnings;
}

}  // namespace beachdb::server
