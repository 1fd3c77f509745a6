// Implements the dry run of `beach cluster shard`, which asks all members at once for the requests
// that a sharded cluster would refuse.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "beachdb/client.h"
#include "tools/beach/commands.h"

namespace beachdb::tools {

// Sends a request to the node that --connect names, and returns the text of its reply.
using AskNode = std::function<Result<std::string>(const Client::Words&)>;

// Sends `request` as a dry run to every member, and prints their findings of the last `since`
// seconds. Returns the exit code 1 (kExitNotFound) if a request would be refused, and an error if a
// member could not be watched.
Outcome PrintShardingDryRun(const Common& common, const AskNode& ask, const Client::Words& request,
                            std::uint64_t since, Console& console);
// Works like PrintShardingDryRun, but does not wait. If a request would be refused, it prints the
// findings and returns kConflict. A cluster that is already sharded passes.
Status CheckNoRequestIsRefused(const Common& common, const AskNode& ask,
                               const Client::Words& request, std::uint64_t since, Console& console);

}  // namespace beachdb::tools
