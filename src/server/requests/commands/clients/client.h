// The parts of CLIENT that several files of this folder use.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "service/call.h"
#include "service/session/clients.h"

namespace beachdb::service {

// Returns the line that CLIENT LIST prints for one connection at the monotonic time `now`.
std::string ClientLine(const ClientInfo& info, std::uint64_t now);

// Returns an error if `text` is longer than 256 bytes, or contains spaces or unprintable
// characters, which would break the format of CLIENT LIST. The error message begins with `subject`.
Status CheckClientLabel(std::string_view text, std::string_view subject = "Client names");

// Returns an error unless the subcommand runs on a RESP connection and outside a transaction.
Status CheckRespSession(const Call& call);

// client_caching.cc implements these subcommands. The caller has already checked the number of
// arguments and the user's rights.
Status SetClientTracking(Call& call);
Status SetClientCaching(Call& call);
Status ReplyTrackingRedirect(Call& call);
Status ReplyTrackingInfo(Call& call);

}  // namespace beachdb::service
