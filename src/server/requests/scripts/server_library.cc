// Implements the library that scripts know as `redis` or `server`.
#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/double_text.h"
#include "scripts/context.h"
#include "scripts/conversions.h"
#include "scripts/libraries.h"
#include "scripts/source.h"

namespace beachdb::scripts {
namespace {

[[noreturn]] void RaiseErrorReply(lua_State* lua, std::string_view text) {
  PushTagged(lua, "err", text);
  Raise(lua);
}

// Stores the arguments of the running function in Context::args. Returns an error text, or null.
const char* CollectArguments(lua_State* lua, Context& context) {
  constexpr std::size_t kNumberSize = 32;
  const int count = lua_gettop(lua);
  if (count == 0) return "ERR Please specify at least one argument for this call";
  if (context.numbers.size() < count * kNumberSize) context.numbers.resize(count * kNumberSize);
  char* unused = context.numbers.data();
  context.args.clear();
  for (int i = 1; i <= count; ++i) {
    const int type = lua_type(lua, i);
    if (type == LUA_TSTRING) {
      context.args.push_back(StringAt(lua, i));
      continue;
    }
    if (type != LUA_TNUMBER) return "ERR Command arguments must be strings or integers";
    // Lua's own conversion keeps only 14 digits.
    const double number = lua_tonumber(lua, i);
    const std::optional<std::int64_t> integer = ExactInteger(number);
    char* const end = integer ? std::to_chars(unused, unused + kNumberSize, *integer).ptr
                              : std::ranges::copy(protocol::DoubleText(number).view(), unused).out;
    context.args.emplace_back(unused, end);
    unused = end;
  }
  return nullptr;
}

// Runs the command in Context::args, and leaves its reply in Context::buffer.
void RunCollectedCommand(Context& context) {
  context.buffer.clear();
  protocol::Reply reply(context.buffer, context.dialect, context.memory_max());
  const Status done = context.host->RunCommand(context.args, reply);
  if (!done.ok()) context.Stop(done.error());
  if (reply.overflowed()) context.StopForMemory();
}

// Runs the command in the function's arguments and pushes its reply. Returns whether it succeeded.
bool PushCommandReply(lua_State* lua) {
  Context& context = ContextOf(lua);
  RaiseIfStopped(lua);
  if (const char* error = CollectArguments(lua, context)) {
    PushTagged(lua, "err", error);
    return false;
  }
  RunCollectedCommand(context);
  RaiseIfStopped(lua);
  lua_settop(lua, 0);
  std::string_view resp = context.buffer;
  PushReply(lua, resp);
  return context.buffer[0] != '-';
}

int ServerCall(lua_State* lua) {
  if (!PushCommandReply(lua)) Raise(lua);
  return 1;
}

int ServerPcall(lua_State* lua) {
  PushCommandReply(lua);
  return 1;
}

// Returns whether the user may run the command in Context::args. If the command is malformed, it
// returns nullopt and leaves the error text in Context::buffer.
std::optional<bool> MayRunCollectedCommand(Context& context) {
  const Result<bool> allowed = context.host->MayRun(context.args);
  if (allowed.ok()) return *allowed;
  context.buffer = "ERR " + allowed.error().message();
  return std::nullopt;
}

int CheckCommandRights(lua_State* lua) {
  Context& context = ContextOf(lua);
  if (const char* error = CollectArguments(lua, context)) RaiseErrorReply(lua, error);
  Spend(lua, context.args.size() * 4 * kValueWork);
  const std::optional<bool> allowed = MayRunCollectedCommand(context);
  if (!allowed) RaiseErrorReply(lua, context.buffer);
  lua_pushboolean(lua, *allowed ? 1 : 0);
  return 1;
}

bool HasOneString(lua_State* lua) {
  return lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING;
}
constexpr std::string_view kNeedsOneString = "ERR wrong number or type of arguments";

int MakeErrorReply(lua_State* lua) {
  std::string_view text = HasOneString(lua) ? StringAt(lua, 1) : kNeedsOneString;
  if (text.starts_with('-')) text.remove_prefix(1);
  // The first word is the error's code. A single word gets the general code.
  std::string& buffer = ContextOf(lua).buffer;
  buffer.assign(text.find(' ') == std::string_view::npos ? "ERR " : "").append(text);
  buffer.resize(buffer.find_last_not_of("\r\n") + 1);
  PushTagged(lua, "err", buffer);
  return 1;
}

int MakeStatusReply(lua_State* lua) {
  HasOneString(lua) ? PushTagged(lua, "ok", StringAt(lua, 1))
                    : PushTagged(lua, "err", kNeedsOneString);
  return 1;
}

int Sha1Hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) RaiseErrorReply(lua, "ERR wrong number of arguments");
  const std::string_view bytes = lua_isstring(lua, 1) != 0 ? StringAt(lua, 1) : "";
  Spend(lua, 64 * kValueWork + 2 * bytes.size());
  const Digest digest = Digest::Of(bytes);
  PushString(lua, digest.view());
  return 1;
}

int WriteLog(lua_State* lua) {
  constexpr std::size_t kLineMax = 1024;
  constexpr std::uint64_t kLineWork = 32u << 10;
  const int count = lua_gettop(lua);
  if (count < 2) RaiseErrorReply(lua, "ERR server.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0)
    RaiseErrorReply(lua, "ERR First argument must be a number (log level).");
  const lua_Integer level = lua_tointeger(lua, 1);
  if (level < 0 || level > static_cast<int>(Severity::kWarning))
    RaiseErrorReply(lua, "ERR Invalid log level.");
  Spend(lua, kLineWork);
  Context& context = ContextOf(lua);
  context.buffer.clear();
  for (int i = 2; i <= count && context.buffer.size() < kLineMax; ++i) {
    if (lua_isstring(lua, i) == 0) continue;
    if (i > 2) context.buffer += ' ';
    context.buffer += StringAt(lua, i).substr(0, kLineMax - context.buffer.size());
  }
  context.host->Log(static_cast<Severity>(level), context.buffer);
  return 0;
}

int SetResp(lua_State* lua) {
  if (lua_gettop(lua) != 1) RaiseErrorReply(lua, "ERR server.setresp() requires one argument.");
  const lua_Integer version = lua_tointeger(lua, 1);
  if (version != 2 && version != 3) RaiseErrorReply(lua, "ERR RESP version must be 2 or 3.");
  ContextOf(lua).dialect = version == 2 ? protocol::Dialect::kResp2 : protocol::Dialect::kResp3;
  return 0;
}

// Implements set_repl, which only checks its argument. Every write is logged and replicated.
int SetReplication(lua_State* lua) {
  if (lua_gettop(lua) != 1) RaiseErrorReply(lua, "ERR server.set_repl() requires one argument.");
  const lua_Integer flags = lua_tointeger(lua, 1);
  if (flags < 0 || flags > 3) {
    RaiseErrorReply(
        lua, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  }
  return 0;
}

int ReplicateCommands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

// Implements the functions for Redis's debugger, which do nothing outside of it.
int IgnoreDebugging(lua_State* /*lua*/) { return 0; }

// Converts a version such as "7.2.4" to a number with one byte for each part.
int VersionNumber(std::string_view version) {
  int number = 0, part = 0;
  for (const char c : version) {
    if (c == '.') number = (number + part) << 8;
    part = c == '.' ? 0 : 10 * part + (c - '0');
  }
  return number + part;
}

}  // namespace

void OpenServerLibrary(lua_State* lua, std::string_view redis_version) {
  lua_newtable(lua);
  SetFunction(lua, "acl_check_cmd", CheckCommandRights);
  SetFunction(lua, "breakpoint", IgnoreDebugging);
  SetFunction(lua, "call", ServerCall);
  SetFunction(lua, "debug", IgnoreDebugging);
  SetFunction(lua, "error_reply", MakeErrorReply);
  SetFunction(lua, "log", WriteLog);
  SetFunction(lua, "pcall", ServerPcall);
  SetFunction(lua, "replicate_commands", ReplicateCommands);
  SetFunction(lua, "set_repl", SetReplication);
  SetFunction(lua, "setresp", SetResp);
  SetFunction(lua, "sha1hex", Sha1Hex);
  SetFunction(lua, "status_reply", MakeStatusReply);
  const struct {
    const char* name;
    int value;
  } numbers[] = {{"LOG_DEBUG", 0},    {"LOG_VERBOSE", 1},
                 {"LOG_NOTICE", 2},   {"LOG_WARNING", 3},
                 {"REPL_NONE", 0},    {"REPL_AOF", 1},
                 {"REPL_REPLICA", 2}, {"REPL_SLAVE", 2},
                 {"REPL_ALL", 3},     {"REDIS_VERSION_NUM", VersionNumber(redis_version)}};
  for (const auto& number : numbers) {
    lua_pushinteger(lua, number.value);
    lua_setfield(lua, -2, number.name);
  }
  PushString(lua, redis_version);
  lua_setfield(lua, -2, "REDIS_VERSION");
  lua_pushvalue(lua, -1);
  lua_setglobal(lua, "server");
  lua_setglobal(lua, "redis");
}

}  // namespace beachdb::scripts
