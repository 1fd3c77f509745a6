// Reads the files that define users. Errors name the file and the line.
#pragma once

#include <string>
#include <vector>

#include "beachdb/result.h"
#include "service/auth/access_settings.h"
#include "service/auth/users.h"

namespace beachdb::server {

// Returns the users of the TOML file that the option users-file names.
Result<std::vector<service::User>> ReadUsers(const std::string& path);
// Returns the users of Redis's directives `user` or `aclfile`.
Result<std::vector<service::User>> ReadRedisUsers(const service::AccessSettings& settings);

}  // namespace beachdb::server
