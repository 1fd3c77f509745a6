// Converts between users, the ACL notation of Redis, and stored definitions. A rule that beachd
// cannot enforce is an error. Errors have the code kInvalidArgument, and quote nothing that could
// be a password.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "service/auth/users.h"

namespace beachdb::service {

// The channels that a user has before its first rule (the directive acl-pubsub-default).
enum class FirstChannels : std::uint8_t { kNone, kAll };

// `words` holds the user's name, followed by its rules. REQUIRES: it is not empty.
Result<User> ParseAclUser(std::span<const std::string> words, FirstChannels channels);
// Works like ParseAclUser, but the rules change `user` unless it is null.
Result<User> ChangeAclUser(const User* user, std::span<const std::string> words,
                           FirstChannels channels);
// Parses lines of the form "user NAME RULE...". An error starts with the number of the line.
Result<std::vector<User>> ParseAclFile(std::string_view text, FirstChannels channels);

// Returns the rules that give a user without any rights those of `user`. For a user of users-file,
// they omit the channels that it may only read.
std::vector<std::string> RightsAsRules(const User& user);
// Returns the user's line of an aclfile. That notation has no place for User::password_hash.
std::string AclFileLine(const User& user);

UserDefinition DefinitionOf(const User& user);
Result<User> UserOf(const StoredUser& stored);

}  // namespace beachdb::service
