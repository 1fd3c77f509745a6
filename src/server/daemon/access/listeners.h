// Opens the TCP ports of beachd on the hosts of the option `bind`.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "net/network.h"
#include "service/settings.h"

namespace beachdb::server {

// Returns the hosts that the option `bind` lists. "localhost" expands to 127.0.0.1 and ::1, and "*"
// and "::*" become the wildcard addresses.
std::vector<std::string> HostsOf(const service::Settings& settings);
// Returns the first of those hosts that is not a loopback address, or an empty string.
std::string ExposedHost(const service::Settings& settings);
// Listens on `port` on each host, and returns the listeners. It skips a host with the prefix "-" if
// this machine lacks it. If `port` is 0, it is set to the port that the system assigned.
Result<std::vector<std::unique_ptr<net::Listener>>> ListenOn(net::Network& network,
                                                             const service::Settings& settings,
                                                             service::RelaxedAtomic& port);

}  // namespace beachdb::server
