// Names the modules of Redis whose commands are built in. Libraries look for them in MODULE LIST,
// HELLO or INFO before they use those commands.
#pragma once

#include <array>
#include <string_view>

#include "protocol/reply.h"

namespace beachdb::service {

inline constexpr std::array<std::string_view, 3> kModuleNames = {"ReJSON", "bf", "search"};
inline constexpr int kModuleVersion = 80000;  // The modules have this version in Redis 8.0.

inline protocol::Reply& ReplyModules(protocol::Reply& reply) {
  reply.Array(kModuleNames.size());
  for (const std::string_view name : kModuleNames) {
    reply.Map(4).Bytes("name").Bytes(name).Bytes("ver").Integer(kModuleVersion);
    reply.Bytes("path").Bytes("").Bytes("args").Array(0);
  }
  return reply;
}

}  // namespace beachdb::service
