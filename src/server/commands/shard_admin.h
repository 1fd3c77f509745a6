// Implements the subcommands of BEACH.CLUSTER that concern sharding.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "service/call.h"

namespace beachdb::service {

// Returns whether the subcommand is one of them. REMOVE and TRANSFER are, in a sharded cluster.
bool ConcernsShards(const Call& call, std::string_view subcommand);
Status AdministerShards(Call& call, std::string_view subcommand);
Error NotShardedError();

// Returns argument i, which names a member.
Result<std::string> MemberArgument(const Call& call, std::size_t i);
// Returns a function that says whether the client has stopped waiting for the command.
std::function<bool()> AbandonmentOf(const Call& call);

}  // namespace beachdb::service
