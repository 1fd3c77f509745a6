// The part of BEACH.CLUSTER that BEACH.BACKUP also uses.
#pragma once

#include <functional>

#include "service/call.h"

namespace beachdb::service {

// Returns a function that says whether the client has stopped waiting for the command.
std::function<bool()> AbandonmentOf(const Call& call);

}  // namespace beachdb::service
