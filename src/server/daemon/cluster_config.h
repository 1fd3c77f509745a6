// Checks the options of a cluster node, and converts them to the forms that the cluster's layers
// take. Errors have the code kInvalidArgument and name the option.
#pragma once

#include <string>
#include <vector>

#include "beachdb/result.h"
#include "peers/peer_identity.h"
#include "server_base/membership.h"
#include "service/settings.h"

namespace beachdb::server {

// Reads the shared secret, without its trailing whitespace, and the files for mutual TLS. Returns
// an error if neither is configured and the peer port would listen beyond loopback, or if the
// peers would refuse this node's certificate.
Result<cluster::PeerSecurity> LoadPeerSecurity(const service::Settings& settings);
// Returns the addresses at which other nodes and clients reach this node. Call it after the ports
// are bound, because binding replaces a port of 0 in `settings`.
Result<cluster::Addresses> AdvertisedAddresses(const service::Settings& settings);
// Works like AdvertisedAddresses for redis-cluster-port. Returns an empty string if that is off.
Result<std::string> AdvertisedClusterAddress(const service::Settings& settings);
// Returns the distinct addresses of the option cluster-peers, each as "host:port".
Result<std::vector<std::string>> ClusterPeers(const service::Settings& settings);

// Checks the cluster's options without reading any file. Returns OK for a standalone server.
Status CheckClusterSettings(const service::Settings& settings);
// Returns a warning for each cluster option that is ignored or is probably a mistake.
std::vector<std::string> ClusterWarnings(const service::Settings& settings);

}  // namespace beachdb::server
