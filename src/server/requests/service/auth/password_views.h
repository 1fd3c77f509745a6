// A login must end when its password is removed, even if the user has others. For each digest of a
// password, the class Users therefore keeps a view of the user, which is a copy with only that
// digest. A client that gives the password is logged in as that view.
#pragma once

#include <string>

#include "service/auth/users.h"

namespace beachdb::service {

// Returns the key under which Users::Find finds a view. No user has a space in its name.
inline std::string PasswordViewKey(const User& user, const std::string& digest) {
  return user.name + " " + digest;
}

}  // namespace beachdb::service
