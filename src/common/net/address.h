// Where a server listens: a host and a port, or a Unix socket.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::net {

struct Address {
  std::string host;  // a name or a number
  std::uint16_t port = 0;
  std::string path = {};  // not empty: a Unix socket, and there is no host

  // "tidepool:6379", "[::1]:6379", "tidepool" with `usual_port`, or a path, which has a slash.
  static Result<Address> Parse(std::string_view text, std::uint16_t default_port);
  std::string ToString() const;
  // Whether it can be reached from this machine alone. Names other than localhost are not asked
  // for.
  bool IsLocal() const;
};

}  // namespace beachdb::net
