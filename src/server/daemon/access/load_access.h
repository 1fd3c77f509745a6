// Turns the settings about access into users and TLS contexts.
#pragma once

#include <optional>

#include "beachdb/result.h"
#include "commands/clients/acl_parser.h"
#include "daemon/access/access.h"
#include "service/service.h"
#include "service/settings.h"

namespace beachdb::server {

// Reads the users and the TLS files that the settings name. Returns an error if the server would
// accept unauthenticated clients by accident (see exposure.h).
// In a cluster it also calls LoadPeerSecurity.
Result<Access> LoadAccess(const service::Settings& settings);
service::FirstChannels FirstChannelsOf(const service::AccessSettings& settings);
// Returns whether a certificate replaces the password of a user that Redis's rules define.
bool CertificatesNameUsers(const service::Settings& settings);
// Returns that same value if it holds for all users, however they are defined. Unlike with
// tls-client-ca, a certificate from Redis's CA is by default no login for any user.
std::optional<bool> CertificateRuleOf(const service::Settings& settings);
// Returns an error if the running server must not switch to these settings and users in a reload.
Status CheckAccessChange(const service::Service& service, const service::Settings& next,
                         const Access& access);

}  // namespace beachdb::server
