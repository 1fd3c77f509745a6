// Defines the identity of each end of a peer connection, and the credentials that prove it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "net/tls.h"
#include "server_base/ids.h"

namespace beachdb::cluster {

struct PeerIdentity {
  GroupId group;  // Its cluster is 0 on a node that has not joined one yet.
  NodeId node = 0;
  std::uint64_t process = 0;  // a random number that a node chooses each time it starts
  std::string address;        // the advertised peer address, as "host:port"
  std::uint32_t version = kProtocolVersion;  // the newest protocol version that the node knows
  // The node has dialled an address at which it expects no particular member.
  bool is_searching = false;
};

// If neither a secret nor TLS is set, peers are not authenticated.
struct PeerSecurity {
  std::string secret;
  // The two sides of mutual TLS. Either both are set, or neither.
  std::optional<net::TlsContext> tls_server;
  std::optional<net::TlsContext> tls_client;
};

}  // namespace beachdb::cluster
