#include "scripts/interpreter.h"

#include <initializer_list>
#include <string>

#include <fmt/format.h>

#include "base/check.h"
#include "base/try.h"
#include "scripts/context.h"
#include "scripts/conversions.h"
#include "scripts/libraries.h"
#include "scripts/registration.h"
#include "scripts/sandbox.h"
#include "scripts/variables.h"

namespace beachdb::scripts {
namespace {

constexpr int kHookInstructions = 256;
constexpr std::uint64_t kInstructionWork = 4;
constexpr std::uint64_t kCompiledByteWork = 16;

// Runs `body` so that a Lua error cannot pass the caller's destructors. Returns false, and leaves
// the error on the stack, if `body` raised one.
template <typename Body>
bool RunProtected(lua_State* lua, Body body) {
  const lua_CFunction run = [](lua_State* protected_lua) {
    (*static_cast<Body*>(lua_touserdata(protected_lua, 1)))();
    return 0;
  };
  return lua_cpcall(lua, run, &body) == 0;
}

// Reports to the host each time, because one instruction can take long, and the host checks the
// clock.
void CountInstructions(lua_State* lua, lua_Debug* /*event*/) {
  Context& context = ContextOf(lua);
  context.Count(kHookInstructions * kInstructionWork);
  CollectIfNeeded(lua);  // A loop that only grows a table reaches no step of Lua's collector.
  if (!context.Report()) RaiseIfStopped(lua);
}

// Gives the compiler its input in pieces, so that a limit can end a slow compilation.
const char* ReadSourcePiece(lua_State* lua, void* rest_of_code, std::size_t* size) {
  constexpr std::size_t kPieceSize = 1024;
  std::string_view& rest = *static_cast<std::string_view*>(rest_of_code);
  const std::string_view piece = rest.substr(0, kPieceSize);
  rest.remove_prefix(piece.size());
  *size = ContextOf(lua).Count(piece.size() * kCompiledByteWork) ? piece.size() : 0;
  return piece.data();
}

// Handles an error that the script does not catch, by noting the line that raised it.
int NoteErrorLine(lua_State* lua) {
  constexpr int kLevelsMax = 8;
  lua_Debug frame;
  for (int level = 1; level < kLevelsMax && lua_getstack(lua, level, &frame) != 0; ++level) {
    if (lua_getinfo(lua, "l", &frame) == 0 || frame.currentline <= 0) continue;
    ContextOf(lua).error_line = frame.currentline;
    break;
  }
  return 1;
}

void PushStrings(lua_State* lua, protocol::Arguments strings) {
  lua_createtable(lua, static_cast<int>(strings.size()), 0);
  for (std::size_t i = 0; i < strings.size(); ++i) {
    Spend(lua, kValueWork);
    PushString(lua, strings[i]);
    lua_rawseti(lua, -2, static_cast<int>(i) + 1);
  }
}

// Sets a field of the table on top of the stack to an array of strings.
void SetStrings(lua_State* lua, std::string_view name, protocol::Arguments strings) {
  PushString(lua, name);
  PushStrings(lua, strings);
  lua_rawset(lua, -3);
}

void RemoveKeysAndArguments(lua_State* lua, int globals) {
  lua_rawgeti(lua, LUA_REGISTRYINDEX, globals);
  for (const char* name : {"KEYS", "ARGV"}) {
    lua_pushnil(lua);
    lua_setfield(lua, -2, name);
  }
  lua_pop(lua, 1);
}

struct RaisedError {
  std::string_view prefix = "ERR ";
  std::string_view text = "unknown error";
};

// Describes the error on top of the stack. The result is valid until the stack changes.
RaisedError DescribeError(lua_State* lua) {
  RaisedError error;
  if (lua_istable(lua, -1) && PushField(lua, "err", LUA_TSTRING)) error.prefix = "";
  if (lua_isstring(lua, -1) != 0) {
    error.text = StringAt(lua, -1);
  } else if (lua_isboolean(lua, -1)) {
    error.text = lua_toboolean(lua, -1) != 0 ? "true" : "false";
  } else if (!lua_istable(lua, -1)) {
    error.text = luaL_typename(lua, -1);
  }
  return error;
}

constexpr const char* kScriptChunk = "@user_script";
constexpr const char* kLibraryChunk = "@user_function";

void WriteScriptError(protocol::Reply& reply, RaisedError error, std::string_view name,
                      const char* chunk_name, int line) {
  reply.Failure(Code::kInvalidArgument, fmt::format("{}{} script: {}, on {}:{}.", error.prefix,
                                                    error.text, name, chunk_name, line));
}

// Writes the reply for the result or the error on top of the stack.
Outcome WriteResult(lua_State* lua, bool has_returned, std::string_view name,
                    const char* chunk_name, protocol::Reply& reply) {
  RaiseIfStopped(lua);
  if (has_returned) return PopAsReply(lua, reply) ? Outcome::kErrorReply : Outcome::kValue;
  WriteScriptError(reply, DescribeError(lua), name, chunk_name, ContextOf(lua).error_line);
  return Outcome::kErrorReply;
}

// Removes the error that RunProtected has left on the stack, and returns its text.
std::string PopErrorText(lua_State* lua) {
  std::string text(lua_type(lua, -1) == LUA_TSTRING ? StringAt(lua, -1) : "unknown error");
  lua_pop(lua, 1);
  return text;
}

// A library is a Lua array with these two tables, which map the names of its functions to their
// callbacks, and to the records of their variables that are still current.
enum LibraryField : std::uint8_t { kCallbacks = 1, kRecords };

// Pushes the value for `name` in a table of the library at the index `library` of the stack.
void PushOfFunction(lua_State* lua, int library, LibraryField field, std::string_view name) {
  lua_rawgeti(lua, library, field);
  PushString(lua, name);
  lua_rawget(lua, -2);
  lua_remove(lua, -2);
}

// Pushes a new record of a function's variables, and keeps it in the library.
RecordSummary PushNewRecord(lua_State* lua, int library, std::string_view name) {
  PushOfFunction(lua, library, kCallbacks, name);
  const RecordSummary summary = RecordVariables(lua);
  lua_rawgeti(lua, library, kRecords);
  PushString(lua, name);
  lua_pushvalue(lua, -3);
  lua_rawset(lua, -3);
  lua_pop(lua, 1);
  return summary;
}

void ForgetRecords(lua_State* lua, int library) {
  lua_newtable(lua);
  lua_rawseti(lua, library, kRecords);
}

// Records the variables that a function has changed, and returns their size. Stops the run if they
// cannot be kept.
std::size_t KeepChangedVariables(lua_State* lua, int library, std::string_view name) {
  ForgetRecords(lua, library);
  const RecordSummary summary = PushNewRecord(lua, library, name);
  if (summary.has_coroutine) RaiseLimit(lua, "left a coroutine in a variable of its library");
  static_assert(kVariableBytesMax == 4u << 20);
  if (summary.bytes > kVariableBytesMax)
    RaiseLimit(lua, "left more than 4 MiB in the variables of its library instead of in keys");
  return summary.bytes;
}

}  // namespace

Reference::~Reference() { luaL_unref(interpreter->lua_, LUA_REGISTRYINDEX, index); }

void EarlierVariables::Restore() const {
  lua_State* const lua = library->interpreter->lua_;
  // No run is in progress, so no limit applies.
  const bool restored = RunProtected(lua, [&] {
    lua_rawgeti(lua, LUA_REGISTRYINDEX, library->index);
    ForgetRecords(lua, lua_gettop(lua));
    lua_rawgeti(lua, LUA_REGISTRYINDEX, record->index);
    RestoreVariables(lua);
  });
  CHECK(restored);
}

Interpreter::Interpreter(std::string_view redis_version)
    : context_(std::make_unique<Context>()), lua_(lua_newstate(Context::Allocate, context_.get())) {
  CHECK(lua_ != nullptr);
  const bool opened = RunProtected(lua_, [&] {
    OpenStandardLibraries(lua_);
    OpenJson(lua_);
    OpenMessagePack(lua_);
    OpenStruct(lua_);
    OpenServerLibrary(lua_, redis_version);
    PushTopLevelGlobals(lua_);
    top_level_globals_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
    ProtectGlobals(lua_);
    globals_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
    // Every reply looks up these fields. A reference saves allocating their names each time.
    for (const char* name :
         {"err", "ok", "double", "big_number", "verbatim_string", "map", "set"}) {
      lua_pushstring(lua_, name);
      luaL_ref(lua_, LUA_REGISTRYINDEX);
    }
  });
  CHECK(opened);
}

Interpreter::~Interpreter() { lua_close(lua_); }

const Script* Interpreter::Find(const Digest& digest) const {
  const auto found = scripts_.find(digest);
  return found != scripts_.end() ? &found->second : nullptr;
}

Status Interpreter::Load(std::string_view code, const char* chunk_name, std::string_view prefix,
                         const Invocation& invocation, const std::function<void(int)>& keep) {
  context_->Begin(invocation.host, invocation.memory_max);
  // The parser of Lua 5.1.5 can use a string after the collector has freed it (CVE-2025-49844).
  lua_gc(lua_, LUA_GCSTOP, 0);
  const bool compiled = RunProtected(lua_, [&] {
    if (lua_load(lua_, ReadSourcePiece, &code, chunk_name) != 0) Raise(lua_);
    context_->Report();
    RaiseIfStopped(lua_);  // The compiler may have seen only a part of the code.
    keep(luaL_ref(lua_, LUA_REGISTRYINDEX));
  });
  lua_gc(lua_, LUA_GCRESTART, 0);
  const std::string error = compiled ? "" : PopErrorText(lua_);
  RETURN_IF_ERROR(context_->End());
  if (compiled) return OkStatus();
  return Error(Code::kInvalidArgument, std::string(prefix) + error);
}

Result<const Script*> Interpreter::Compile(const Digest& digest, std::string_view text,
                                           const Invocation& invocation) {
  ASSIGN_OR_RETURN(const Source source, ParseSource(text));
  const auto keep = [&](int function) { scripts_[digest] = {digest, source.writes, function}; };
  RETURN_IF_ERROR(
      Load(source.code, kScriptChunk, "Error compiling script (new function): ", invocation, keep));
  return Find(digest);
}

template <typename Body>
Status Interpreter::RunLimited(const Invocation& invocation, Body body) {
  CHECK(invocation.memory_max <= kMemoryLimitMax);
  context_->Begin(invocation.host, invocation.memory_max);
  context_->collected_state = lua_;
  lua_sethook(lua_, CountInstructions, LUA_MASKCOUNT, kHookInstructions);
  const bool finished = RunProtected(lua_, [&] {
    ResetJson(lua_);
    body();
  });
  if (!finished) context_->Stop(Error(Code::kNotSupported, "ERR " + PopErrorText(lua_)));
  return context_->End();
}

Result<Outcome> Interpreter::Run(const Script& script, const Invocation& invocation,
                                 protocol::Reply& reply) {
  Outcome outcome = Outcome::kErrorReply;
  RETURN_IF_ERROR(RunLimited(invocation, [&] {
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, globals_);
    SetStrings(lua_, "KEYS", invocation.keys);
    SetStrings(lua_, "ARGV", invocation.args);
    lua_pushcclosure(lua_, NoteErrorLine, 0);
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, script.function);
    const bool returned = lua_pcall(lua_, 0, 1, -2) == 0;
    outcome = WriteResult(lua_, returned, script.digest.view(), kScriptChunk, reply);
  }));
  return outcome;
}

Result<Library> Interpreter::LoadLibrary(std::string_view code, const Invocation& invocation,
                                         Functions* functions) {
  CHECK(code.starts_with('\n'));  // Lua then cannot take the code for bytecode.
  int index = LUA_NOREF;
  const Status compiled = Load(code, kLibraryChunk, "Error compiling function: ", invocation,
                               [&](int chunk) { index = chunk; });
  auto library = std::make_shared<const Reference>(shared_from_this(), index);
  RETURN_IF_ERROR(compiled);

  Registration registration{.all = functions};
  std::string failure;
  RETURN_IF_ERROR(RunLimited(invocation, [&] {
    lua_pushcclosure(lua_, NoteErrorLine, 0);
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, index);
    lua_createtable(lua_, kRecords, 0);
    ForgetRecords(lua_, lua_gettop(lua_));
    lua_newtable(lua_);
    lua_pushvalue(lua_, -1);
    SetCallbackTable(lua_);
    lua_rawseti(lua_, -2, kCallbacks);
    lua_rawseti(lua_, LUA_REGISTRYINDEX, index);  // The library replaces its compiled code.
    context_->registration = &registration;
    ShowGlobals(lua_, top_level_globals_);
    const bool returned = lua_pcall(lua_, 0, 0, -2) == 0;
    ShowGlobals(lua_, globals_);
    context_->registration = nullptr;
    lua_pushnil(lua_);
    SetCallbackTable(lua_);
    RaiseIfStopped(lua_);
    if (returned) return;
    const RaisedError error = DescribeError(lua_);
    failure.append("Error registering functions: ").append(error.prefix).append(error.text);
  }));
  if (failure.empty()) return library;
  return Error(Code::kInvalidArgument, failure);
}

Result<Outcome> Interpreter::Call(const Library& library, std::string_view name,
                                  const Invocation& invocation, protocol::Reply& reply,
                                  EarlierVariables& earlier) {
  Outcome outcome = Outcome::kErrorReply;
  int record = LUA_NOREF;
  std::size_t variable_bytes = 0;
  bool is_unchanged = false;
  const Status ran = RunLimited(invocation, [&] {
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, library->index);
    const int own = lua_gettop(lua_);
    PushOfFunction(lua_, own, kRecords, name);
    if (lua_isnil(lua_, -1)) PushNewRecord(lua_, own, name);
    record = luaL_ref(lua_, LUA_REGISTRYINDEX);
    lua_pushcclosure(lua_, NoteErrorLine, 0);
    PushOfFunction(lua_, own, kCallbacks, name);
    PushStrings(lua_, invocation.keys);
    PushStrings(lua_, invocation.args);
    const bool returned = lua_pcall(lua_, 2, 1, -4) == 0;
    outcome = WriteResult(lua_, returned, name, kLibraryChunk, reply);
    lua_settop(lua_, own);
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, record);
    is_unchanged = MatchesRecord(lua_);
    if (!is_unchanged) variable_bytes = KeepChangedVariables(lua_, own, name);
  });
  earlier = {};
  if (is_unchanged || record == LUA_NOREF) {
    luaL_unref(lua_, LUA_REGISTRYINDEX, record);
  } else {
    earlier = {library, std::make_shared<const Reference>(shared_from_this(), record),
               variable_bytes};
    if (!ran.ok()) std::exchange(earlier, {}).Restore();
  }
  RETURN_IF_ERROR(ran);
  return outcome;
}

std::size_t Interpreter::bytes() const {
  constexpr std::size_t kCacheEntryBytes = 128;
  return context_->bytes() + context_->blocks.spare_bytes() + scripts_.size() * kCacheEntryBytes;
}

bool Interpreter::Trim(std::size_t bytes_max) {
  const bool has_refused = context_->TakeRefusal();
  if (bytes() > bytes_max) context_->blocks.ReleaseSpareBlocks();
  if (bytes() <= bytes_max) return !has_refused;
  const bool collected = RunProtected(lua_, [&] {
    RemoveKeysAndArguments(lua_, globals_);
    lua_gc(lua_, LUA_GCCOLLECT, 0);
  });
  context_->blocks.ReleaseSpareBlocks();
  // The collector lets the memory double between its cycles.
  return collected && !has_refused && bytes() <= bytes_max / 2;
}

}  // namespace beachdb::scripts
