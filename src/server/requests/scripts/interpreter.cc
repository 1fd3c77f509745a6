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

}  // namespace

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

const Library* Interpreter::FindLibrary(const Digest& digest) const {
  const auto found = libraries_.find(digest);
  return found != libraries_.end() ? &found->second : nullptr;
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

Result<const Library*> Interpreter::CompileLibrary(const Digest& digest, std::string_view code,
                                                   const Invocation& invocation) {
  CHECK(code.starts_with('\n'));  // Lua then cannot take the code for bytecode.
  const auto keep = [&](int top_level) { libraries_[digest] = {top_level}; };
  RETURN_IF_ERROR(Load(code, kLibraryChunk, "Error compiling function: ", invocation, keep));
  return FindLibrary(digest);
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

bool Interpreter::RunTopLevel(const Library& library, Registration& registration) {
  TakeCallback(lua_);  // An earlier top level may have failed after it had left one.
  lua_pop(lua_, 1);
  lua_rawgeti(lua_, LUA_REGISTRYINDEX, library.top_level);
  context_->registration = &registration;
  ShowGlobals(lua_, top_level_globals_);
  const bool returned = lua_pcall(lua_, 0, 0, -2) == 0;
  ShowGlobals(lua_, globals_);
  context_->registration = nullptr;
  RaiseIfStopped(lua_);
  if (returned) TakeCallback(lua_);
  return returned;
}

Result<Functions> Interpreter::ListFunctions(const Library& library, const Invocation& invocation) {
  Functions functions;
  Registration registration{.all = &functions};
  std::string failure;
  RETURN_IF_ERROR(RunLimited(invocation, [&] {
    lua_pushcclosure(lua_, NoteErrorLine, 0);
    if (RunTopLevel(library, registration)) return;
    const RaisedError error = DescribeError(lua_);
    failure.append("Error registering functions: ").append(error.prefix).append(error.text);
  }));
  if (failure.empty()) return functions;
  return Error(Code::kInvalidArgument, failure);
}

Result<Outcome> Interpreter::Call(const Library& library, std::string_view name,
                                  const Invocation& invocation, protocol::Reply& reply) {
  Registration registration{.wanted = name};
  Outcome outcome = Outcome::kErrorReply;
  RETURN_IF_ERROR(RunLimited(invocation, [&] {
    RemoveKeysAndArguments(lua_, globals_);
    lua_pushcclosure(lua_, NoteErrorLine, 0);
    bool returned = RunTopLevel(library, registration);
    if (returned) {
      PushStrings(lua_, invocation.keys);
      PushStrings(lua_, invocation.args);
      returned = lua_pcall(lua_, 2, 1, -4) == 0;
    }
    outcome = WriteResult(lua_, returned, name, kLibraryChunk, reply);
  }));
  return outcome;
}

std::size_t Interpreter::bytes() const {
  constexpr std::size_t kCacheEntryBytes = 128;
  return context_->bytes() + context_->blocks.spare_bytes() +
         (scripts_.size() + libraries_.size()) * kCacheEntryBytes;
}

bool Interpreter::Trim(std::size_t bytes_max) {
  if (context_->has_refused()) return false;
  if (bytes() > bytes_max) context_->blocks.ReleaseSpareBlocks();
  if (bytes() <= bytes_max) return true;
  const bool collected = RunProtected(lua_, [&] {
    RemoveKeysAndArguments(lua_, globals_);
    lua_gc(lua_, LUA_GCCOLLECT, 0);
  });
  context_->blocks.ReleaseSpareBlocks();
  // The collector lets the memory double between its cycles.
  return collected && bytes() <= bytes_max / 2;
}

}  // namespace beachdb::scripts
