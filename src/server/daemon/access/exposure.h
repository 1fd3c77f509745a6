// Decides where a server may listen while clients need no password.
#pragma once

#include <string_view>

#include "beachdb/result.h"
#include "daemon/access/access.h"
#include "net/network.h"
#include "service/service.h"

namespace beachdb::server {

// The reply with which protected mode ends a connection.
inline constexpr std::string_view kProtectedModeReply =
    "-DENIED beachd has no password, so protected mode admits only clients on loopback: set "
    "requirepass, or set protected-mode to no if the network is private\r\n";

// Returns whether a client that has not logged in is the user "default".
bool NeedsNoPassword(const Access& access);
// Returns an error if strangers would get access although the settings do not ask for that, or
// although the environment suggests that a password was intended.
Status CheckExposure(const service::Settings& settings, const Access& access);
// Returns an error if anybody could join the cluster, although not everybody is an admin.
Status CheckPeerExposure(const service::Settings& settings, const Access& access);
// Returns that same error unless the nodes have a secret or certificates.
Status CheckPeersAreAuthenticated(const cluster::PeerSecurity& peers);
// Returns whether the HTTP port must stay closed, because protected-mode concerns only Redis's
// port.
bool KeepsHttpClosed(const service::Settings& settings, const Access& access);
// Returns whether only the permissions of the Unix socket keep other accounts out. An HTTP request
// without a login then needs the token from the log.
bool NeedsHttpToken(const service::Settings& settings);
// Returns whether protected mode refuses this TCP connection.
bool IsDeniedByProtectedMode(const service::Service& service, const net::Stream& stream);
// Returns whether the HTTP port must refuse a client without a login at this address, because a
// command has removed the password that allowed the port to be open.
bool IsDeniedOnHttp(const service::Service& service, std::string_view peer);

}  // namespace beachdb::server
