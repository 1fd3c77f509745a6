// The interface through which a running script reaches the server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "beachdb/result.h"
#include "protocol/reply.h"
#include "protocol/request.h"

namespace beachdb::scripts {

// The levels of redis.log, with the numbers that scripts use.
enum class Severity : std::uint8_t { kDebug, kVerbose, kNotice, kWarning };

class Host {
 public:
  virtual ~Host() = default;

  // Counts the interpreter's work, at roughly one unit per nanosecond. An error ends the script,
  // and the script cannot catch it.
  virtual Status Spend(std::uint64_t units) = 0;
  // Claims `bytes` more memory until the script has ended. An error ends it at once.
  virtual Status ClaimMemory(std::size_t bytes) = 0;
  // Runs a command and writes its reply, which may be an error reply. A returned error ends the
  // script, and the script cannot catch it. REQUIRES: `args` is not empty.
  virtual Status RunCommand(protocol::Arguments args, protocol::Reply& reply) = 0;
  // Returns whether the user may run the command, or an error for the script if the command is
  // malformed. REQUIRES: `args` is not empty.
  virtual Result<bool> MayRun(protocol::Arguments args) = 0;
  virtual void Log(Severity severity, std::string_view line) = 0;
  // Returns the seed of math.random.
  virtual std::uint64_t Seed() = 0;
  // Returns the time since the script started.
  virtual std::uint64_t ElapsedNanos() = 0;
};

}  // namespace beachdb::scripts
