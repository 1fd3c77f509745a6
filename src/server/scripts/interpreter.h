// A sandboxed Lua state with a cache of compiled scripts.
//
// A run leaves nothing behind that a later run can observe, so the caller may undo a script and run
// it again. Thread safety: none.
//
// Errors: a limit on memory gives kNotSupported, and an error of the host is returned unchanged.
// The caller must then undo the script's writes and its partial reply.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string_view>

#include "beachdb/result.h"
#include "protocol/reply.h"
#include "protocol/request.h"
#include "scripts/host.h"
#include "scripts/source.h"

struct lua_State;

namespace beachdb::scripts {

class Context;

// The highest memory limit that a run may have. It keeps cjson's sizes within an int.
inline constexpr std::size_t kMemoryLimitMax = 256u << 20;

// A compiled script. It is valid as long as the interpreter that compiled it.
struct Script {
  Digest digest;
  Writes writes = Writes::kUndeclared;
  int function = 0;  // a reference in Lua's registry
};

struct Invocation {
  Host& host;
  std::size_t memory_max;  // in bytes, in addition to the memory that the interpreter already has
  protocol::Arguments keys = {};
  protocol::Arguments args = {};
};

enum class Outcome : std::uint8_t { kValue, kErrorReply };

class Interpreter {
 public:
  explicit Interpreter(std::string_view redis_version);
  Interpreter(const Interpreter&) = delete;
  Interpreter& operator=(const Interpreter&) = delete;
  ~Interpreter();

  // Returns the compiled script, or null if it is not in the cache.
  const Script* Find(const Digest& digest) const;
  // Compiles a script and adds it to the cache. Returns kInvalidArgument if the text is invalid.
  // REQUIRES: `digest` is the digest of `text`, and Find does not know it.
  Result<const Script*> Compile(const Digest& digest, std::string_view text,
                                const Invocation& invocation);
  // Runs a script and writes its reply. An error that the script raises becomes an error reply.
  Result<Outcome> Run(const Script& script, const Invocation& invocation, protocol::Reply& reply);

  std::size_t bytes() const;
  // Collects garbage if the interpreter has more than `bytes_max` bytes. Returns false if the
  // caller must destroy the interpreter, because it is still too large or an allocation has failed.
  bool Trim(std::size_t bytes_max);

 private:
  const std::unique_ptr<Context> context_;
  lua_State* const lua_;
  int globals_ = 0;  // a reference to the writable table of the global variables
  std::map<Digest, Script> scripts_;
};

}  // namespace beachdb::scripts
