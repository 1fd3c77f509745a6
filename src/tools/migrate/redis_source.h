// Describes how to reach the Redis or Valkey server that a migration reads,
// or the beachd whose snapshot `beach export` fetches.
#pragma once

#include <optional>
#include <string>

namespace beachdb::tools {

struct RedisSource {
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
