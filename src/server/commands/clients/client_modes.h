// The subcommands of CLIENT that change how connections are served. Each function is a handler for
// which the caller has already checked the number of arguments and the user's rights.
#pragma once

#include "beachdb/result.h"
#include "service/call.h"

namespace beachdb::service {

// client_caching.cc implements client-side caching.
Status SetClientTracking(Call& call);
Status SetClientCaching(Call& call);
Status ReplyTrackingRedirect(Call& call);
Status ReplyTrackingInfo(Call& call);

// client_modes.cc implements the others.
Status SetClientReplies(Call& call);
Status UnblockClient(Call& call);
Status PauseClients(Call& call);
Status UnpauseClients(Call& call);

// Returns an error unless the subcommand runs on a RESP connection and outside a transaction.
Status CheckRespSession(const Call& call);

}  // namespace beachdb::service
