// A sandboxed Lua state with a cache of compiled scripts and libraries.
//
// A run leaves nothing behind that a later run can observe, so the caller may undo a script and run
// it again. Thread safety: none.
//
// Errors: a limit on memory gives kNotSupported, and an error of the host is returned unchanged.
// The caller must then undo the script's writes and its partial reply.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string_view>

#include "beachdb/result.h"
#include "protocol/reply.h"
#include "protocol/request.h"
#include "scripts/functions.h"
#include "scripts/host.h"
#include "scripts/source.h"

struct lua_State;

namespace beachdb::scripts {

class Context;
struct Registration;

// The highest memory limit that a run may have. It keeps cjson's sizes within an int.
inline constexpr std::size_t kMemoryLimitMax = 256u << 20;

// A compiled script. It is valid as long as the interpreter that compiled it.
struct Script {
  Digest digest;
  Writes writes = Writes::kUndeclared;
  int function = 0;  // a reference in Lua's registry
};

// A compiled library of functions. It is valid as long as the interpreter that compiled it.
struct Library {
  int top_level = 0;  // a reference in Lua's registry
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

  // Works like Find, for a library.
  const Library* FindLibrary(const Digest& digest) const;
  // Works like Compile, for the code after the first line of a library.
  // REQUIRES: FindLibrary does not know `digest`, and `code` starts with a line break.
  Result<const Library*> CompileLibrary(const Digest& digest, std::string_view code,
                                        const Invocation& invocation);
  // Returns the functions that a library registers, or kInvalidArgument if it raises an error.
  Result<Functions> ListFunctions(const Library& library, const Invocation& invocation);
  // Works like Run, for the function of a library that has exactly this name.
  Result<Outcome> Call(const Library& library, std::string_view name, const Invocation& invocation,
                       protocol::Reply& reply);

  std::size_t bytes() const;
  // Collects garbage if the interpreter has more than `bytes_max` bytes. Returns false if the
  // caller must destroy the interpreter, because it is still too large or an allocation has failed.
  bool Trim(std::size_t bytes_max);

 private:
  // Compiles code, and passes a reference to the result to `keep`. A syntax error gets `prefix`.
  Status Load(std::string_view code, const char* chunk_name, std::string_view prefix,
              const Invocation& invocation, const std::function<void(int)>& keep);
  // Runs `body` within the limits of the invocation, and returns the error that stopped it, if any.
  template <typename Body>
  Status RunLimited(const Invocation& invocation, Body body);
  // Runs the top level of a library, and pushes its error or the wanted callback. Returns false in
  // the first case. REQUIRES: RunLimited is running, and the error handler is on top of the stack.
  bool RunTopLevel(const Library& library, Registration& registration);

  const std::unique_ptr<Context> context_;
  lua_State* const lua_;
  int globals_ = 0;  // a reference to the writable table of the global variables
  int top_level_globals_ = 0;
  std::map<Digest, Script> scripts_;
  std::map<Digest, Library> libraries_;
};

}  // namespace beachdb::scripts
