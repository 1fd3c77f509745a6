// The keys under which a server stores its options (see service/stored_options.h). Every server's
// database has them, so they do not count as data.
#pragma once

#include <string_view>

namespace beachdb {

// This is also the key of notify-keyspace-events. The other keys add a colon and the option's name.
inline constexpr std::string_view kStoredOptionPrefix = "\xff\xffno";
inline constexpr std::string_view kNamedOptionPrefix = "\xff\xffno:";
// This is the key of the users' revision. The key of a user adds a colon and the user's name.
inline constexpr std::string_view kUsersKey = "\xff\xffno:users";
inline constexpr std::string_view kUserPrefix = "\xff\xffno:users:";

inline bool IsStoredOptionKey(std::string_view key) {
  return key == kStoredOptionPrefix || key.starts_with(kNamedOptionPrefix);
}

}  // namespace beachdb
