// Opens the library cjson. It allocates outside Lua and cannot be interrupted, so its input is
// measured before each call. Its options are reset before each script.
#include <algorithm>
#include <climits>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string_view>

#include "scripts/context.h"
#include "scripts/interpreter.h"
#include "scripts/libraries.h"

extern "C" {
#include <lua5.1/lua-cjson.h>
}

namespace beachdb::scripts {
namespace {

// cjson computes its sizes in an int, and reserves six bytes for each byte of a string.
static_assert(6 * kMemoryLimitMax < INT_MAX);

constexpr const char* kJsonRegistryKey = "cjson";

// Runs a function of cjson in the wrapper's stack frame. The wrapper has the function's only
// upvalue, its options, as upvalue 1, and the function itself as upvalue 2.
int CallJson(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(2))(lua); }

int CallJsonWithoutRefusals(lua_State* lua) {
  ContextOf(lua).must_allocate = true;
  const int results = CallJson(lua);
  RaiseIfStopped(lua);
  return results;
}

// Adds an estimate of the encoded size of the value on top of the stack to `bytes`, and counts the
// work of encoding it. A table that is reachable on several paths counts each time.
void MeasureValue(lua_State* lua, int depth, std::uint64_t& bytes) {
  constexpr std::uint64_t kScalarBytes = 8, kNumberWork = 16 * kValueWork;
  const int type = lua_type(lua, -1);
  std::uint64_t size = kScalarBytes;
  if (type == LUA_TSTRING) {
    const std::string_view text = StringAt(lua, -1);
    const auto needs_escape = [](unsigned char c) { return c < ' ' || c == 127; };
    size += text.size() + 5 * std::count_if(text.begin(), text.end(), needs_escape);
  } else if (type == LUA_TTABLE) {
    const Context::JsonOptions& options = ContextOf(lua).json;
    if (depth > options.depth_max)
      luaL_error(lua, "Cannot serialise, excessive nesting (%d)", depth);
    if (depth > kNestingMax) RaiseLimit(lua, "encoded more than 1000 nested tables");
    luaL_checkstack(lua, 4, "Cannot serialise, excessive nesting");
    double count = 0, last_index = 0;
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; ++count) {
      MeasureValue(lua, depth + 1, bytes);
      lua_pop(lua, 1);
      if (lua_type(lua, -1) == LUA_TSTRING) MeasureValue(lua, depth, bytes);
      if (lua_type(lua, -1) == LUA_TNUMBER)
        last_index = std::max(last_index, lua_tonumber(lua, -1));
    }
    // An array has a null for each gap, unless the options reject it as too sparse.
    if (options.sparse_ratio == 0 ||
        last_index <= std::max(options.sparse_safe, count * options.sparse_ratio))
      size += 5 * static_cast<std::uint64_t>(std::clamp(last_index - count, 0.0, 0x1p40));
  }
  bytes += size;
  RequireMemory(lua, bytes);
  Spend(lua, 2 * size + (type == LUA_TNUMBER ? kNumberWork : 2 * kValueWork));
}

int EncodeJson(lua_State* lua) {
  std::uint64_t bytes = 0;
  if (lua_gettop(lua) == 1) MeasureValue(lua, 1, bytes);
  return CallJsonWithoutRefusals(lua);
}

// Returns an estimate of the memory that the decoded value needs.
std::uint64_t DecodedBytes(std::string_view json) {
  constexpr std::uint64_t kTableBytes = 64, kElementBytes = 24, kStringBytes = 24;
  std::uint64_t bytes = json.size();
  bool in_string = false;
  for (std::size_t i = 0; i < json.size(); ++i) {
    const char c = json[i];
    if (c == '"') {
      in_string = !in_string;
      bytes += kStringBytes / 2;
    } else if (in_string) {
      i += c == '\\' ? 1 : 0;
    } else if (c == '[' || c == '{') {
      bytes += kTableBytes;
    } else if (c == ',' || c == ':') {
      bytes += kElementBytes;
    }
  }
  return bytes;
}

int DecodeJson(lua_State* lua) {
  if (lua_type(lua, 1) == LUA_TSTRING) {
    const std::uint64_t bytes = DecodedBytes(StringAt(lua, 1));
    RequireMemory(lua, bytes);
    Spend(lua, 2 * bytes);
  }
  return CallJsonWithoutRefusals(lua);
}

int SetJsonOption(lua_State* lua) {
  ContextOf(lua).json.changed = true;
  return CallJson(lua);
}

int SetSparseArrayOption(lua_State* lua) {
  Context::JsonOptions& options = ContextOf(lua).json;
  // If a later argument is invalid, the earlier ones are still applied. Assume the worst until the
  // call has succeeded.
  options.sparse_ratio = 0;
  const int results = SetJsonOption(lua);
  options.sparse_ratio = lua_tonumber(lua, -2);
  options.sparse_safe = lua_tonumber(lua, -1);
  return results;
}

int SetDepthOption(lua_State* lua) {
  const int results = SetJsonOption(lua);
  ContextOf(lua).json.depth_max = lua_tonumber(lua, -1);
  return results;
}

void WrapJsonFunction(lua_State* lua, const char* name, lua_CFunction wrapper) {
  lua_getfield(lua, -1, name);
  lua_getupvalue(lua, -1, 1);
  lua_insert(lua, -2);
  lua_pushcclosure(lua, wrapper, 2);
  lua_setfield(lua, -2, name);
}

}  // namespace

void OpenJson(lua_State* lua) {
  lua_pushcclosure(lua, luaopen_cjson, 0);
  lua_call(lua, 0, 1);
  WrapJsonFunction(lua, "encode", EncodeJson);
  WrapJsonFunction(lua, "decode", DecodeJson);
  WrapJsonFunction(lua, "encode_max_depth", SetDepthOption);
  WrapJsonFunction(lua, "encode_sparse_array", SetSparseArrayOption);
  for (const char* name : {"decode_invalid_numbers", "decode_max_depth", "encode_invalid_numbers",
                           "encode_keep_buffer", "encode_number_precision"})
    WrapJsonFunction(lua, name, SetJsonOption);
  // cjson.new would return functions without these wrappers.
  lua_pushnil(lua);
  lua_setfield(lua, -2, "new");
  lua_pushvalue(lua, -1);
  lua_setfield(lua, LUA_REGISTRYINDEX, kJsonRegistryKey);
  lua_setglobal(lua, "cjson");
}

void ResetJson(lua_State* lua) {
  if (!ContextOf(lua).json.changed) return;
  lua_getfield(lua, LUA_REGISTRYINDEX, kJsonRegistryKey);
  const auto set_switch = [lua](const char* name, const char* value) {
    lua_getfield(lua, -1, name);
    lua_pushstring(lua, value);
    lua_call(lua, 1, 0);
  };
  const auto set_number = [lua](const char* name, int value) {
    lua_getfield(lua, -1, name);
    lua_pushinteger(lua, value);
    lua_call(lua, 1, 0);
  };
  set_switch("decode_invalid_numbers", "on");
  set_switch("encode_invalid_numbers", "off");
  set_switch("encode_keep_buffer", "off");  // A kept buffer would escape the memory accounting.
  set_number("decode_max_depth", kNestingMax);
  set_number("encode_max_depth", kNestingMax);
  set_number("encode_number_precision", 14);
  lua_getfield(lua, -1, "encode_sparse_array");
  lua_pushboolean(lua, 0);
  lua_pushinteger(lua, 2);
  lua_pushinteger(lua, 10);
  lua_call(lua, 3, 0);
  lua_pop(lua, 1);
  ContextOf(lua).json.changed = false;
}

}  // namespace beachdb::scripts
