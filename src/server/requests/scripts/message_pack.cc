// Implements the library cmsgpack, which converts between Lua values and MessagePack
// (https://msgpack.org). Like the library in Redis, it has neither binary nor extension types.
#include <algorithm>
#include <bit>
#include <cfloat>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "scripts/context.h"
#include "scripts/libraries.h"

namespace beachdb::scripts {
namespace {

// The first byte of each format. The formats of one family are consecutive, and each has a number
// that is twice as wide as in the previous one.
enum Marker : std::uint8_t {
  kFixMap = 0x80,
  kFixArray = 0x90,
  kFixString = 0xa0,
  kNil = 0xc0,
  kFalse = 0xc2,
  kTrue = 0xc3,
  kFloat32 = 0xca,
  kFloat64 = 0xcb,
  kUnsigned8 = 0xcc,
  kSigned8 = 0xd0,
  kString8 = 0xd9,
  kArray16 = 0xdc,
  kMap16 = 0xde,
  kNegativeFixInteger = 0xe0,
};

// A table below this depth is packed as nil, which also ends a cycle.
constexpr int kPackDepthMax = 16;

// Appends the marker, and then the low `width` bytes of the number in big-endian order.
void AppendMarked(std::string& out, std::uint64_t marker, std::uint64_t number = 0, int width = 0) {
  out += static_cast<char>(marker);
  while (width-- > 0) out += static_cast<char>(number >> (8 * width));
}

// Appends the number in the narrowest format of a family that has at least `bits` bits. `marker`
// and `width` describe the family's first format.
void AppendNarrowest(std::string& out, int marker, int width, std::uint64_t number, int bits) {
  for (; 8 * width < bits; width *= 2) ++marker;
  AppendMarked(out, marker, number, width);
}

int BitsOf(std::uint64_t number) { return static_cast<int>(std::bit_width(number)); }

void AppendPackedNumber(std::string& out, double number) {
  if (const std::optional<std::int64_t> integer = ExactInteger(number)) {
    const auto bits = static_cast<std::uint64_t>(*integer);
    if (*integer >= -32 && *integer < 128) return AppendMarked(out, bits);
    return *integer > 0 ? AppendNarrowest(out, kUnsigned8, 1, bits, BitsOf(bits))
                        : AppendNarrowest(out, kSigned8, 1, bits, BitsOf(~bits) + 1);
  }
  const bool in_range = std::isinf(number) || std::abs(number) <= FLT_MAX;
  if (in_range && static_cast<double>(static_cast<float>(number)) == number)
    return AppendMarked(out, kFloat32, std::bit_cast<std::uint32_t>(static_cast<float>(number)), 4);
  AppendMarked(out, kFloat64, std::bit_cast<std::uint64_t>(number), 8);
}

void PackValue(lua_State* lua, std::string& out, int depth);

void PackTable(lua_State* lua, std::string& out, int depth) {
  luaL_checkstack(lua, 4, "too many nested tables to pack");
  // A table is an array if its keys are exactly 1 to n.
  std::int64_t count = 0, last_index = 0;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; ++count) {
    lua_pop(lua, 1);
    const std::int64_t index =
        lua_type(lua, -1) == LUA_TNUMBER ? ExactInteger(lua_tonumber(lua, -1)).value_or(0) : 0;
    last_index = index > 0 ? std::max(last_index, index) : INT64_MAX;
  }
  const bool is_array = last_index == count;
  if (count < 16) {
    AppendMarked(out, (is_array ? kFixArray : kFixMap) + count);
  } else {
    AppendNarrowest(out, is_array ? kArray16 : kMap16, 2, count, BitsOf(count));
  }
  if (is_array) {
    for (int i = 1; i <= count; ++i) {
      lua_rawgeti(lua, -1, i);
      PackValue(lua, out, depth + 1);
    }
    return;
  }
  for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
    lua_pushvalue(lua, -2);
    PackValue(lua, out, depth + 1);
    PackValue(lua, out, depth + 1);
  }
}

// Pops a value and appends its encoding.
void PackValue(lua_State* lua, std::string& out, int depth) {
  const int type = lua_type(lua, -1);
  const std::string_view text = type == LUA_TSTRING ? StringAt(lua, -1) : std::string_view();
  RequireMemory(lua, out.size() + text.size());
  Spend(lua, 4 * kValueWork + text.size());
  if (type == LUA_TSTRING) {
    text.size() < 32 ? AppendMarked(out, kFixString + text.size())
                     : AppendNarrowest(out, kString8, 1, text.size(), BitsOf(text.size()));
    out += text;
  } else if (type == LUA_TNUMBER) {
    AppendPackedNumber(out, lua_tonumber(lua, -1));
  } else if (type == LUA_TBOOLEAN) {
    AppendMarked(out, lua_toboolean(lua, -1) != 0 ? kTrue : kFalse);
  } else if (type == LUA_TTABLE && depth < kPackDepthMax) {
    PackTable(lua, out, depth);
  } else {
    AppendMarked(out, kNil);
  }
  lua_pop(lua, 1);
}

int Pack(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) luaL_argerror(lua, 0, "MessagePack pack needs input.");
  std::string& out = ContextOf(lua).buffer;
  out.clear();
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(lua, i);
    PackValue(lua, out, 0);
  }
  PushString(lua, out);
  return 1;
}

class Unpacker {
 public:
  Unpacker(lua_State* lua, std::string_view input) : lua_(lua), rest_(input) {}

  std::size_t bytes_left() const { return rest_.size(); }

  // Decodes one value and pushes it.
  void PushValue(int depth) {
    if (depth > kNestingMax) RaiseLimit(lua_, "unpacked more than 1000 nested tables");
    luaL_checkstack(lua_, 3, "too many values to unpack; use unpack_one or unpack_limit");
    Spend(lua_, 2 * kValueWork);
    const auto marker = static_cast<int>(TakeNumber(1));
    if (marker < kFixMap) return lua_pushinteger(lua_, marker);
    if (marker < kFixArray) return PushMap(marker - kFixMap, depth);
    if (marker < kFixString) return PushArray(marker - kFixArray, depth);
    if (marker < kNil) return PushString(lua_, Take(marker - kFixString));
    if (marker == kNil) return lua_pushnil(lua_);
    if (marker == kFalse || marker == kTrue) return lua_pushboolean(lua_, marker - kFalse);
    if (marker >= kNegativeFixInteger) return lua_pushinteger(lua_, marker - 256);
    if (marker >= kMap16) return PushMap(TakeNumber(2 << (marker - kMap16)), depth);
    if (marker >= kArray16) return PushArray(TakeNumber(2 << (marker - kArray16)), depth);
    if (marker >= kString8) return PushString(lua_, Take(TakeNumber(1 << (marker - kString8))));
    lua_pushnumber(lua_, TakeLuaNumber(marker));
  }

 private:
  std::string_view Take(std::size_t size) {
    if (size > rest_.size()) Raise(lua_, "Missing bytes in input.");
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }

  std::uint64_t TakeNumber(int width) {
    std::uint64_t number = 0;
    for (const char c : Take(width)) number = number << 8 | static_cast<unsigned char>(c);
    return number;
  }

  double TakeLuaNumber(int marker) {
    if (marker < kFloat32 || marker > kSigned8 + 3) Raise(lua_, "Bad data format in input.");
    if (marker == kFloat32)
      return static_cast<double>(std::bit_cast<float>(static_cast<std::uint32_t>(TakeNumber(4))));
    if (marker == kFloat64) return std::bit_cast<double>(TakeNumber(8));
    if (marker < kSigned8) return static_cast<double>(TakeNumber(1 << (marker - kUnsigned8)));
    const int width = 1 << (marker - kSigned8), unused_bits = 64 - 8 * width;
    return static_cast<double>(static_cast<std::int64_t>(TakeNumber(width) << unused_bits) >>
                               unused_bits);
  }

  // A count in the input is not trusted with more than a small allocation.
  static int SizeHint(std::uint64_t count) {
    return static_cast<int>(std::min<std::uint64_t>(count, 64));
  }

  void PushArray(std::uint64_t count, int depth) {
    lua_createtable(lua_, SizeHint(count), 0);
    for (std::uint64_t i = 1; i <= count; ++i) {
      PushValue(depth + 1);
      lua_rawseti(lua_, -2, static_cast<int>(i));
    }
  }

  void PushMap(std::uint64_t count, int depth) {
    lua_createtable(lua_, 0, SizeHint(count));
    for (std::uint64_t i = 0; i < count; ++i) {
      PushValue(depth + 1);
      PushValue(depth + 1);
      lua_rawset(lua_, -3);
    }
  }

  lua_State* const lua_;
  std::string_view rest_;
};

int UnpackAll(lua_State* lua) {
  Unpacker unpacker(lua, CheckString(lua, 1));
  lua_settop(lua, 1);
  while (unpacker.bytes_left() > 0) unpacker.PushValue(0);
  return lua_gettop(lua) - 1;
}

// Pushes the offset of the next value, or -1 at the end of the input, and then at most `limit`
// values from argument 1.
int UnpackFrom(lua_State* lua, lua_Integer offset, lua_Integer limit) {
  const std::string_view input = CheckString(lua, 1);
  if (offset < 0 || limit < 0) Raise(lua, "Invalid request to unpack: negative offset or limit.");
  if (offset > std::ssize(input)) Raise(lua, "Start offset greater than input length.");
  if (offset == 0 && limit == 0) return UnpackAll(lua);
  Unpacker unpacker(lua, input.substr(offset));
  lua_settop(lua, 2);
  for (; limit > 0 && unpacker.bytes_left() > 0; --limit) unpacker.PushValue(0);
  const std::size_t left = unpacker.bytes_left();
  lua_pushinteger(lua, left == 0 ? -1 : static_cast<lua_Integer>(input.size() - left));
  lua_replace(lua, 2);
  return lua_gettop(lua) - 1;
}

int UnpackOne(lua_State* lua) { return UnpackFrom(lua, luaL_optinteger(lua, 2, 0), 1); }

int UnpackLimit(lua_State* lua) {
  const lua_Integer limit = luaL_checkinteger(lua, 2);
  return UnpackFrom(lua, luaL_optinteger(lua, 3, 0), limit);
}

}  // namespace

void OpenMessagePack(lua_State* lua) {
  lua_newtable(lua);
  SetFunction(lua, "pack", Pack);
  SetFunction(lua, "unpack", UnpackAll);
  SetFunction(lua, "unpack_limit", UnpackLimit);
  SetFunction(lua, "unpack_one", UnpackOne);
  lua_setglobal(lua, "cmsgpack");
}

}  // namespace beachdb::scripts
