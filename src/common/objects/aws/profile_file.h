// Parses the configuration file and the credentials file of AWS, which have the same syntax:
//
//   [profile backup]             # a section
//   region = eu-west-1           # a setting
//   s3 =                         # a setting without a value starts a group
//     addressing_style = path    # a setting of the group, here named "s3.addressing_style"
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::objects {

// Maps the names of the settings, in lower case, to their values, which are never empty.
using ProfileSection = std::map<std::string, std::string>;
// Maps names such as "default" and "profile backup" to the sections.
using ProfileFile = std::map<std::string, ProfileSection>;

// Returns the sections of `text`. If a setting is repeated, the last value counts. An error is
// kInvalidArgument and names the line, but never quotes it, because the line may hold a secret.
Result<ProfileFile> ParseProfileFile(std::string_view text);

}  // namespace beachdb::objects
