// Parses the command line, which may have the form of beachd's or of redis-server's:
//
//   beachd [redis.conf] [--option VALUE | --option=VALUE | --directive VALUE...]... [-]
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "daemon/startup/redis_conf.h"

namespace beachdb::server {

struct Invocation {
  enum class Action : std::uint8_t { kServe, kHelp, kMan, kVersion, kCheckConfig, kHashPassword };

  Action action = Action::kServe;
  bool has_redis_name = false;  // redis-server or valkey-server
  bool has_valkey_name = false;
  std::string toml_file;
  std::vector<std::string> redis_files;  // "-" stands for standard input
  std::vector<Directive> flags;
  mutable PipeTexts pipes;  // filled by the first LoadSettings

  // Returns whether Redis's defaults apply.
  bool starts_like_redis() const { return has_redis_name || !redis_files.empty(); }
};

// Parses the arguments that follow `program`, which is the path under which the server was started.
Result<Invocation> ParseInvocation(std::span<const std::string_view> words,
                                   std::string_view program = "beachd");

}  // namespace beachdb::server
