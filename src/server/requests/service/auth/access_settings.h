// Holds what Redis's directives about access have set (see access_directives.h), as far as no
// option of beachd can express it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "service/directives/given_values.h"

namespace beachdb::service {

struct AccessSettings {
  // Returns the value of a directive that takes one value, or else Redis's default.
  std::string Get(std::string_view directive) const;

  GivenValues given;                                     // the directives that take one value
  std::vector<std::vector<std::string>> users;           // each user's name, followed by its rules
  std::set<std::string, std::less<>> disabled_commands;  // in lower case
  // Without a value, a server that needs no password refuses to listen beyond loopback.
  std::optional<bool> protected_mode;
  std::uint16_t socket_mode = 0660;  // The value 0 leaves the permissions to the umask.
  bool is_http_port_given = false;
};

}  // namespace beachdb::service
