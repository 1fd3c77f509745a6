#include "scripts/registration.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>

#include "protocol/identifier.h"
#include "protocol/words.h"
#include "scripts/context.h"
#include "scripts/conversions.h"
#include "scripts/libraries.h"
#include "scripts/sandbox.h"

namespace beachdb::scripts {
namespace {

constexpr const char* kCallbackRegistryKey = "callbacks";

// The places of the arguments of register_function on the stack, in both of its forms.
enum RegisterArgument : std::uint8_t { kNameArgument = 1, kCallback, kDescription, kFlags };

[[noreturn]] void RefuseRegistration(lua_State* lua, const char* why) {
  PushTagged(lua, "err", lua_pushfstring(lua, "ERR %s", why));
  Raise(lua);
}

struct NamedArgument {
  std::string_view name;
  int type;
  const char* type_error;
};
// The order is that of RegisterArgument.
constexpr NamedArgument kNamedArguments[] = {
    {"function_name", LUA_TSTRING,
     "function_name argument given to server.register_function must be a string"},
    {"callback", LUA_TFUNCTION,
     "callback argument given to server.register_function must be a function"},
    {"description", LUA_TSTRING,
     "description argument given to server.register_function must be a string"},
    {"flags", LUA_TTABLE,
     "flags argument to server.register_function must be a table representing function flags"}};

bool HasType(lua_State* lua, int index, int type) {
  return type == LUA_TSTRING ? lua_isstring(lua, index) != 0 : lua_type(lua, index) == type;
}

// Replaces the table of named arguments, which is the whole stack, with its values.
void SpreadNamedArguments(lua_State* lua) {
  if (!lua_istable(lua, 1)) {
    RefuseRegistration(lua,
                       "calling server.register_function with a single argument is only applicable "
                       "to Lua table (representing named arguments).");
  }
  lua_settop(lua, 1 + kFlags);
  for (lua_pushnil(lua); lua_next(lua, 1) != 0;) {
    Spend(lua, kValueWork);
    const std::string_view name = lua_type(lua, -2) == LUA_TSTRING ? StringAt(lua, -2) : "";
    const auto* const known = std::ranges::find_if(
        kNamedArguments, [name](const NamedArgument& one) { return protocol::Is(name, one.name); });
    if (known == std::end(kNamedArguments))
      RefuseRegistration(lua, "unknown argument given to server.register_function");
    if (!HasType(lua, -1, known->type)) RefuseRegistration(lua, known->type_error);
    lua_replace(lua, 2 + static_cast<int>(known - kNamedArguments));
  }
  lua_remove(lua, 1);
  if (lua_isnil(lua, kNameArgument))
    RefuseRegistration(lua, "server.register_function must get a function name argument");
  if (lua_isnil(lua, kCallback))
    RefuseRegistration(lua, "server.register_function must get a callback argument");
}

void CheckPositionalArguments(lua_State* lua) {
  if (lua_gettop(lua) != 2)
    RefuseRegistration(lua, "wrong number of arguments to server.register_function");
  if (lua_isstring(lua, kNameArgument) == 0)
    RefuseRegistration(lua, "first argument to server.register_function must be a string");
  if (!lua_isfunction(lua, kCallback))
    RefuseRegistration(lua, "second argument to server.register_function must be a function");
  lua_settop(lua, kFlags);
}

std::uint8_t ReadFlags(lua_State* lua) {
  if (lua_isnil(lua, kFlags)) return 0;
  unsigned flags = 0;
  for (int i = 1;; ++i) {
    Spend(lua, kValueWork);
    lua_rawgeti(lua, kFlags, i);
    if (lua_isnil(lua, -1)) return static_cast<std::uint8_t>(flags);
    const std::string_view name = lua_type(lua, -1) == LUA_TSTRING ? StringAt(lua, -1) : "";
    const auto* const known = std::ranges::find_if(
        kFlagNames, [name](std::string_view flag) { return protocol::Is(name, flag); });
    if (known == kFlagNames.end()) RefuseRegistration(lua, "unknown flag given");
    flags |= 1u << (known - kFlagNames.begin());
    lua_pop(lua, 1);
  }
}

// Returns false if the name exists. It uses strings with destructors, so it must not call Lua.
bool AddFunction(Functions& all, std::string_view name, std::uint8_t flags,
                 std::optional<std::string_view> description) {
  return all.emplace(name, Function{flags, std::optional<std::string>(description)}).second;
}

void DescribeFunction(lua_State* lua, Registration& registration) {
  constexpr std::size_t kFunctionBytes = 256;
  const std::uint8_t flags = ReadFlags(lua);
  const std::string_view name = StringAt(lua, kNameArgument);
  std::optional<std::string_view> description;
  if (!lua_isnil(lua, kDescription)) description = StringAt(lua, kDescription);
  const std::size_t bytes = kFunctionBytes + name.size() + description.value_or("").size();
  registration.bytes += bytes;
  RequireMemory(lua, registration.bytes);
  Spend(lua, bytes);
  if (!protocol::IsIdentifier(name)) {
    RefuseRegistration(lua,
                       "Function names can only contain letters, numbers, or underscores(_) and "
                       "must be at least one character long");
  }
  if (!AddFunction(*registration.all, name, flags, description))
    RefuseRegistration(lua, "Function already exists in the library");
}

int RegisterFunction(lua_State* lua) {
  Registration* const registration = ContextOf(lua).registration;
  if (registration == nullptr)
    RefuseRegistration(lua, "server.register_function can only be called on FUNCTION LOAD command");
  lua_gettop(lua) == 1 ? SpreadNamedArguments(lua) : CheckPositionalArguments(lua);
  if (registration->all != nullptr) DescribeFunction(lua, *registration);
  lua_getfield(lua, LUA_REGISTRYINDEX, kCallbackRegistryKey);
  PushString(lua, StringAt(lua, kNameArgument));
  lua_pushvalue(lua, kCallback);
  lua_rawset(lua, -3);
  return 0;
}

// Wraps redis.log, so that the top level logs only when its library is stored.
int LogUnlessRepeated(lua_State* lua) {
  const Registration* const registration = ContextOf(lua).registration;
  return registration != nullptr && registration->all == nullptr ? 0 : CallWrapped(lua);
}

}  // namespace

void PushTopLevelGlobals(lua_State* lua) {
  lua_newtable(lua);
  lua_getglobal(lua, "redis");
  lua_newtable(lua);
  for (const char* name : {"log", "LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING",
                           "REDIS_VERSION", "REDIS_VERSION_NUM"}) {
    lua_getfield(lua, -2, name);
    lua_setfield(lua, -2, name);
  }
  lua_remove(lua, -2);
  WrapFunction(lua, "log", LogUnlessRepeated);
  SetFunction(lua, "register_function", RegisterFunction);
  RefuseMissingFields(lua);
  MakeProxy(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -3, "server");
  lua_setfield(lua, -2, "redis");
  RefuseMissingFields(lua);
}

void SetCallbackTable(lua_State* lua) {
  lua_setfield(lua, LUA_REGISTRYINDEX, kCallbackRegistryKey);
}

}  // namespace beachdb::scripts
