// Fetches the temporary keys of a role from a container endpoint or from STS.
//
// Errors: kIoError means that a retry may help, and kInvalidArgument that the token or the role is
// wrong. No message holds a token, a key or the endpoint's path, which is a secret in ECS.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "objects/aws/credentials.h"
#include "objects/aws/role_source.h"
#include "objects/http/http_client.h"

namespace beachdb::objects {

struct RoleKeys {
  AwsCredentials credentials;
  std::optional<std::int64_t> expires_at_seconds;  // since 1970, if the reply has a time in UTC
};

// Reads the token, and sends one request.
Result<RoleKeys> FetchRoleKeys(const RoleSource& source, FileSystem& fs, HttpClient& http);

// Returns the keys or the error in the reply to a request with `token`.
Result<RoleKeys> ParseRoleReply(RoleSource::Kind kind, const HttpReply& reply,
                                std::string_view token);

}  // namespace beachdb::objects
