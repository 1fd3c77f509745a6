// The interface through which BEACH.INSPECT reaches the inspector, which is a higher layer.
#pragma once

#include <string>

#include "service/auth/users.h"
#include "service/command_spec.h"
#include "service/service.h"

namespace beachdb::service {

// A host that has an inspector. Thread safety: thread-safe.
class InspectingHost : public Host {
 public:
  struct Response {
    unsigned status;  // of HTTP
    std::string body;
  };

  // Answers a request of `user` from the replica `shard`. `words` holds the path, and then the name
  // and the value of each parameter. Unlike the other functions of a host, it may wait for the
  // disk.
  virtual Response Inspect(const Shard& shard, const User& user, Arguments words) = 0;
};

}  // namespace beachdb::service
