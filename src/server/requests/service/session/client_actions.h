// The effects of CLIENT KILL, PAUSE and UNPAUSE on this node, whichever node has got the command.
// All functions are thread-safe.
#pragma once

#include <cstdint>

#include "server_base/client_round.h"
#include "service/session/clients.h"

namespace beachdb::service {

struct Service;

// Returns whether the connection meets all conditions at the monotonic time `now`.
bool MeetsConditions(const ClientInfo& info, const cluster::ClientConditions& conditions,
                     std::uint64_t now);

// Applies the action to this node's clients, and returns the number of connections that it closes.
std::uint64_t RunClientAction(Service& service, const cluster::ClientAction& action);

}  // namespace beachdb::service
