// A sandboxed Lua state with a cache of compiled scripts.
//
// A script leaves nothing behind that a later run can observe, so the caller may undo it and run it
// again. A function may change the variables of its library, which the caller can undo too.
// Thread safety: none.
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
#include <utility>

#include "beachdb/result.h"
#include "protocol/reply.h"
#include "protocol/request.h"
#include "scripts/functions.h"
#include "scripts/host.h"
#include "scripts/source.h"

struct lua_State;

namespace beachdb::scripts {

class Context;
class Interpreter;

// The highest memory limit that a run may have. It keeps cjson's sizes within an int.
inline constexpr std::size_t kMemoryLimitMax = 256u << 20;

// A compiled script. It is valid as long as the interpreter that compiled it.
struct Script {
  Digest digest;
  Writes writes = Writes::kUndeclared;
  int function = 0;  // a reference in Lua's registry
};

// The most memory that a function may leave in the variables that it reaches. Each call examines
// them all.
inline constexpr std::size_t kVariableBytesMax = 4u << 20;

// Keeps a Lua value and its interpreter alive.
struct Reference {
  Reference(std::shared_ptr<Interpreter> owner, int registry_index)
      : interpreter(std::move(owner)), index(registry_index) {}
  Reference(const Reference&) = delete;
  Reference& operator=(const Reference&) = delete;
  ~Reference();

  const std::shared_ptr<Interpreter> interpreter;
  const int index;
};

// A library whose top level has run. It consists of the functions and their variables.
using Library = std::shared_ptr<const Reference>;

// The values that the variables of a library had before a call changed them.
struct EarlierVariables {
  // Undoes the call. The caller must have undone all later calls of the library.
  void Restore() const;

  Library library = nullptr;
  std::shared_ptr<const Reference> record = nullptr;  // null if the call has changed nothing
  std::size_t bytes = 0;                              // an estimate of the record's memory
};

struct Invocation {
  Host& host;
  std::size_t memory_max;  // in bytes, in addition to the memory that the interpreter already has
  protocol::Arguments keys = {};
  protocol::Arguments args = {};
};

enum class Outcome : std::uint8_t { kValue, kErrorReply };

class Interpreter : public std::enable_shared_from_this<Interpreter> {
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

  // Compiles the code after the first line of a library, and runs it. Adds the functions that it
  // registers to `functions`, unless that is null. Returns kInvalidArgument if the code fails.
  // REQUIRES: a shared_ptr owns the interpreter, and `code` starts with a line break.
  Result<Library> LoadLibrary(std::string_view code, const Invocation& invocation,
                              Functions* functions);
  // Works like Run, for the function of one of this interpreter's libraries that has exactly this
  // name. If the result is an error, the variables are unchanged. Otherwise it sets `earlier`.
  Result<Outcome> Call(const Library& library, std::string_view name, const Invocation& invocation,
                       protocol::Reply& reply, EarlierVariables& earlier);

  std::size_t bytes() const;
  // Collects garbage if the interpreter has more than `bytes_max` bytes. Returns false if the
  // caller should destroy it, because it is still too large or an allocation has failed.
  bool Trim(std::size_t bytes_max);

 private:
  friend Reference;
  friend EarlierVariables;

  // Compiles code, and passes a reference to the result to `keep`. A syntax error gets `prefix`.
  Status Load(std::string_view code, const char* chunk_name, std::string_view prefix,
              const Invocation& invocation, const std::function<void(int)>& keep);
  // Runs `body` within the limits of the invocation, and returns the error that stopped it, if any.
  template <typename Body>
  Status RunLimited(const Invocation& invocation, Body body);

  const std::unique_ptr<Context> context_;
  lua_State* const lua_;
  int globals_ = 0;  // a reference to the writable table of the global variables
  int top_level_globals_ = 0;
  std::map<Digest, Script> scripts_;
};

}  // namespace beachdb::scripts
