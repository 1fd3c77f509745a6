// Describes how to reach the Redis or Valkey server of a migration, or a beachd that is read like
// one.
#pragma once

#include <optional>
#include <string>
#include <utility>

namespace beachdb::tools {

struct RedisSource {
  // Returns another node of the same cluster, with the same login.
  RedisSource At(std::string node_address) const {
    RedisSource node = *this;
    node.tls = tls || address.starts_with("rediss://");
    node.address = std::move(node_address);
    return node;
  }

  std::string address;  // HOST:PORT, the path of a Unix socket, or a redis:// or rediss:// URL
  std::string user;     // empty for the default user
  bool tls = false;
  std::string tls_ca;
  std::string tls_cert;
  std::string tls_key;
  const char* product = "Redis";             // the name of the server in messages
  std::optional<std::string> password = {};  // If it is unset, BEACH_SOURCE_PASSWORD is used.
};

}  // namespace beachdb::tools
