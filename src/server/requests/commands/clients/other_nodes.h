// Extends CLIENT KILL, PAUSE and UNPAUSE to the other nodes of a cluster that poses as one Redis.
// The command first acts on its own node. It then waits for the others without occupying a thread.
#pragma once

#include <cstdint>

#include "beachdb/result.h"
#include "server_base/client_round.h"
#include "service/call.h"

namespace beachdb::service {

// Returns whether this client's commands cover other nodes too.
bool CoversOtherNodes(const Call& call);

// Sends the action to the other members that the command covers, and continues like
// AwaitOtherNodes. This node has already closed `killed` connections. REQUIRES: !call.in_turn().
Status AskOtherNodes(Call& call, cluster::ClientAction action, std::uint64_t killed);

// Postpones the command until all members have answered, and then replies. A pause also waits for
// the writes that began before it. Returns an error after three seconds, which names any silent
// members. REQUIRES: the pipeline has a `client_round`.
Status AwaitOtherNodes(Call& call);

// Writes the reply of a CLIENT KILL that has closed `killed` connections, or returns its error.
Status ReplyKilled(Call& call, std::uint64_t killed);

}  // namespace beachdb::service
