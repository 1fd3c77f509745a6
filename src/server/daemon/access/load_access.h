// Turns the settings about access into users and TLS contexts.
#pragma once

#include "beachdb/result.h"
#include "daemon/server.h"
#include "service/settings.h"

namespace beachdb::server {

// Reads the users and the TLS files that the settings name. Returns an error if the server would
// accept unauthenticated clients by accident (see exposure.h).
// In a cluster it also calls LoadPeerSecurity. A reload passes the `current` users, so that an
// unchanged password-file keeps its hash. A new salt would end the login of every client.
Result<Access> LoadAccess(const service::Settings& settings, service::Users* current = nullptr);
// Returns an error if the running server must not switch to these settings and users in a reload.
Status CheckAccessChange(const service::Service& service, const service::Settings& next,
                         const Access& access);

}  // namespace beachdb::server
