// Parses users in the ACL notation of Redis. A rule that beachd cannot enforce is an error. Errors
// have the code kInvalidArgument, and quote nothing that could be a password.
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
// Parses lines of the form "user NAME RULE...". An error starts with the number of the line.
Result<std::vector<User>> ParseAclFile(std::string_view text, FirstChannels channels);

}  // namespace beachdb::service
