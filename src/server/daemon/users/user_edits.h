// What ACL SETUSER, DELUSER, LOAD and SAVE do with a set of users.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "beachdb/result.h"
#include "daemon/access/access.h"
#include "daemon/users/user_plan.h"
#include "service/settings.h"

namespace beachdb::server {

ConfiguredUsers ConfiguredUsersOf(const Access& access);

// `words` holds the user's name, followed by its rules. A new user gets the epoch 0.
Status SetUser(UserMap& users, std::span<const std::string> words,
               const service::Settings& settings);
// Returns the number of deleted users.
Result<std::int64_t> DeleteUsers(UserMap& users, std::span<const std::string> names);

// Reads the files of this configuration again.
Result<Access> ReloadAccess(const Access& access);
// Replaces the users with the configured ones, whose clients stay logged in.
void LoadUsers(UserMap& users, const ConfiguredUsers& configured);
// Writes the users that no other setting defines to the aclfile. Returns the configuration that has
// the new file.
Result<Access> SaveUsers(const UserMap& users, const Access& access);

}  // namespace beachdb::server
