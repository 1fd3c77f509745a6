// The address of a server, which is either a host and a port or the path of a Unix socket.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::net {

struct Address {
  std::string host;  // a host name or an IP address
  std::uint16_t port = 0;
  std::string path = {};      // the path of a Unix socket; if it is set, host and port are unused
  std::uint16_t mode = 0660;  // the permissions of a new Unix socket; 0 leaves them to the umask

  // Parses an address such as "tidepool:6379" or "[::1]:6379". A host without a port gets
  // `default_port`. Text that contains a slash is the path of a Unix socket.
  static Result<Address> Parse(std::string_view text, std::uint16_t default_port);
  std::string ToString() const;
  // Returns whether the address is reachable only from this machine. Host names are not resolved,
  // so "localhost" is the only name that counts as local.
  bool IsLocal() const;
  // Returns whether the host is an IP address rather than a name.
  bool IsNumeric() const;
};

}  // namespace beachdb::net
