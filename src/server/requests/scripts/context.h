// The state that the C functions of one interpreter share, and the accounting of work and memory.
//
// Lua raises errors with longjmp. A function that takes a lua_State may therefore hold no local
// variable with a destructor while it calls Lua. The members of Context never call Lua, so code
// that needs a Status or a std::string belongs there, or in another function without a lua_State.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <lua.hpp>

#include "base/random.h"
#include "beachdb/result.h"
#include "protocol/reply.h"
#include "scripts/block_pool.h"
#include "scripts/host.h"

namespace beachdb::scripts {

// The work of visiting, moving or converting one Lua value in a C function.
inline constexpr std::uint64_t kValueWork = 16;
// The maximum depth of the tables that C functions convert. It bounds their recursion.
inline constexpr int kNestingMax = 1000;

struct Registration;

class Context {
 public:
  // The allocator of the Lua state. `context` points to its Context.
  static void* Allocate(void* context, void* block, std::size_t old_size, std::size_t new_size);

  // Starts a run that may keep `memory_max` more bytes. Lua 5.1 cannot collect garbage during an
  // allocation, so the limit applies after a collection, and allocations fail only at twice that.
  void Begin(Host& run_host, std::size_t memory_max);
  // Ends the run, and returns the error that stopped it, if any.
  Status End();

  // Stops the run. The script cannot catch this error. Only the first error is kept.
  void Stop(const Error& error);
  void StopAtLimit(std::string_view what);
  void StopForMemory();
  bool stopped() const { return stop_.has_value(); }
  // Counts work, and reports it to the host in batches. Returns false if the run has stopped.
  bool Count(std::uint64_t units) {
    unreported_ += units;
    return unreported_ < kReportWork || Report();
  }
  // Reports the counted work now. Returns false if the run has stopped.
  bool Report();

  std::size_t bytes() const { return bytes_; }
  std::size_t memory_max() const { return memory_max_; }
  std::size_t bytes_left() const { return bytes_ < bytes_max_ ? bytes_max_ - bytes_ : 0; }
  // Returns whether the run is close enough to its memory limit to need a full garbage collection.
  bool NeedsCollection() const { return bytes_ > collect_at_; }
  // Stops the run if it still exceeds its memory limit.
  void NoteCollection();
  // Returns whether an allocation has failed since the previous call.
  bool TakeRefusal() { return std::exchange(has_refused_, false); }

  BlockPool blocks;
  Host* host = nullptr;  // null between runs
  // The fields below are reset for each run.
  lua_State* collected_state = nullptr;  // null while allocations must not request a collection
  protocol::Dialect dialect = protocol::Dialect::kResp2;  // see redis.setresp
  std::optional<Random> random;
  int error_line = 0;
  Registration* registration = nullptr;  // null unless the top level of a library is running
  // While this is true, an allocation beyond the limit stops the run but succeeds. It is for cjson,
  // which would leak its own buffer if an allocation failed.
  bool must_allocate = false;

  // The options of cjson that determine the size of its output. See json.cc.
  struct JsonOptions {
    bool changed = true;
    double sparse_ratio = 0;
    double sparse_safe = 0;
    double depth_max = 0;
  } json;

  // Temporary storage for C functions. Their contents are invalid once Lua code has run.
  std::string buffer;
  std::string numbers;
  std::vector<std::string_view> args;

 private:
  static constexpr std::uint64_t kReportWork = 16u << 10;

  // A run may grow by this much without a claim, and then claims at least as much at a time.
  static constexpr std::size_t kClaimBytes = 256u << 10;

  bool Admits(std::size_t more);

  std::optional<Error> stop_;
  std::uint64_t unreported_ = 0;
  std::size_t bytes_ = 0;
  std::size_t bytes_max_ = SIZE_MAX;
  std::size_t refuse_at_ = SIZE_MAX;
  std::size_t collect_at_ = SIZE_MAX;
  std::size_t claim_at_ = 0;
  std::size_t memory_max_ = 0;
  bool has_refused_ = false;
};

inline Context& ContextOf(lua_State* lua) {
  void* context = nullptr;
  lua_getallocf(lua, &context);
  return *static_cast<Context*>(context);
}

// Raises the value on top of the stack as an error.
[[noreturn]] void Raise(lua_State* lua);
// Raises a string error that starts with the position in the script.
[[noreturn]] void Raise(lua_State* lua, const char* message);
// Raises an error if the run has stopped. Every function that catches errors must call it.
void RaiseIfStopped(lua_State* lua);
// Stops the run at a limit that Redis does not have. `what` says what the script has done.
[[noreturn]] void RaiseLimit(lua_State* lua, std::string_view what);
// Counts work, and raises an error if the run has stopped.
inline void Spend(lua_State* lua, std::uint64_t units) {
  if (!ContextOf(lua).Count(units)) RaiseIfStopped(lua);
}
// Stops the run and raises an error unless `bytes` more bytes fit into the memory limit. It may
// collect garbage.
void RequireMemory(lua_State* lua, std::uint64_t bytes);
// These two functions may stop the run, but raise no error.
void CollectGarbage(lua_State* lua);
void CollectIfNeeded(lua_State* lua);

inline void PushString(lua_State* lua, std::string_view bytes) {
  lua_pushlstring(lua, bytes.empty() ? "" : bytes.data(), bytes.size());
}
// REQUIRES: the value is a string or a number. A number is converted in place.
inline std::string_view StringAt(lua_State* lua, int index) {
  std::size_t size = 0;
  const char* const bytes = lua_tolstring(lua, index, &size);
  return {bytes, size};
}
inline std::string_view CheckString(lua_State* lua, int index) {
  std::size_t size = 0;
  const char* const bytes = luaL_checklstring(lua, index, &size);
  return {bytes, size};
}
// Pushes a field of the table on top of the stack and returns true, if the field has this type. It
// ignores metatables.
bool PushField(lua_State* lua, std::string_view name, int type);
// Returns the number as an integer, or nullopt if it has a fraction or is out of range.
std::optional<std::int64_t> ExactInteger(double number);

}  // namespace beachdb::scripts
