// The authentication settings: the configured users, and the TLS certificates if TLS is on.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "net/tls.h"
#include "peers/peer_identity.h"
#include "service/auth/users.h"
#include "service/settings.h"

namespace beachdb::server {

struct Access {
  std::vector<service::User> users;
  std::optional<net::TlsContext> tls;
  cluster::PeerSecurity peers = {};        // for the peer port of a cluster's node
  std::vector<std::string> warnings = {};  // about settings that are probably mistakes
  // If true, no setting defines the user "default", and `users` has the open one of Redis.
  bool is_default_implicit = false;
  std::set<std::string> outside_acl_file = {};  // the users that another setting defines
  std::string digest_of_password_file = {};
  std::shared_ptr<const service::Settings> source = {};  // ACL LOAD reads its files again.
};

}  // namespace beachdb::server
