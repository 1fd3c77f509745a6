// Implements the library struct, which converts between Lua values and binary records. A format is
// a sequence of these options, and starts little-endian and without alignment:
//
//   > <       big-endian, little-endian
//   !n        aligns each number to its size, or to n if that is smaller; n is 8 if it is omitted
//   b h l T   a signed integer of 1, 2 or 8 bytes, and an unsigned one of 8; B H L are unsigned
//   in In     a signed or unsigned integer of n bytes; n is 4 if it is omitted
//   f d       a float, a double
//   x         a byte of padding
//   s         a string that ends with a zero byte
//   cn        a string of n bytes. With c0, pack takes the whole string, and unpack replaces the
//             previous value, which is the size, with the string.
#include <algorithm>
#include <bit>
#include <climits>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "scripts/context.h"
#include "scripts/libraries.h"

namespace beachdb::scripts {
namespace {

struct StructField {
  char option = 0;
  std::size_t size = 0;  // 0 for s and c0
  std::size_t alignment = 1;
  bool is_big_endian = false;

  bool is_string() const { return option == 's' || option == 'c'; }
  bool has_fixed_size() const { return size != 0 || !is_string(); }
  std::size_t PaddingAt(std::size_t offset) const {
    return (alignment - (offset & (alignment - 1))) & (alignment - 1);
  }
  // Returns the position of the byte that has the i-th lowest bits of a number.
  std::size_t PositionOf(std::size_t i) const { return is_big_endian ? size - 1 - i : i; }
};

// Reads the fields of the format in argument 1.
class StructFormat {
 public:
  explicit StructFormat(lua_State* lua) : lua_(lua), rest_(luaL_checkstring(lua, 1)) {
    Spend(lua, rest_.size() * 2 * kValueWork);
  }

  // Returns the next field, or nullopt at the end.
  std::optional<StructField> Next() {
    while (!rest_.empty()) {
      const char option = rest_.front();
      rest_.remove_prefix(1);
      if (option == '>' || option == '<') {
        is_big_endian_ = option == '>';
      } else if (option == '!') {
        alignment_max_ = TakeNumber(8);
        if (!std::has_single_bit(alignment_max_))
          luaL_error(lua_, "alignment %d is not a power of 2", static_cast<int>(alignment_max_));
      } else if (option != ' ') {
        const std::size_t size = TakeSize(option);
        const bool is_aligned = option != 'c' && size != 0;
        return StructField{option, size, is_aligned ? std::min(size, alignment_max_) : 1,
                           is_big_endian_};
      }
    }
    return std::nullopt;
  }

 private:
  std::size_t TakeNumber(std::size_t if_omitted) {
    const std::size_t digits = std::min(rest_.find_first_not_of("0123456789"), rest_.size());
    std::size_t number = digits == 0 ? if_omitted : 0;
    for (const char digit : rest_.substr(0, digits)) {
      number = 10 * number + static_cast<std::size_t>(digit - '0');
      if (number > INT_MAX) Raise(lua_, "integral size overflow");
    }
    rest_.remove_prefix(digits);
    return number;
  }

  std::size_t TakeSize(char option) {
    constexpr int kIntegerSizeMax = 32;
    const auto is_one_of = [option](std::string_view options) {
      return options.find(option) != std::string_view::npos;
    };
    if (option == 's') return 0;
    if (option == 'c') return TakeNumber(1);
    if (is_one_of("bBx")) return 1;
    if (is_one_of("hH")) return 2;
    if (option == 'f') return 4;
    if (is_one_of("lLTd")) return 8;
    if (!is_one_of("iI"))
      luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", option));
    const std::size_t size = TakeNumber(4);
    if (size > kIntegerSizeMax) {
      luaL_error(lua_, "integral size %d is larger than limit of %d", static_cast<int>(size),
                 kIntegerSizeMax);
    }
    return size;
  }

  lua_State* const lua_;
  std::string_view rest_;
  bool is_big_endian_ = false;
  std::size_t alignment_max_ = 1;
};

std::uint64_t BitsOfNumber(const StructField& field, double number) {
  if (field.option == 'f') return std::bit_cast<std::uint32_t>(static_cast<float>(number));
  if (field.option == 'd') return std::bit_cast<std::uint64_t>(number);
  // A number out of range gives the bits that Redis stores on x86-64.
  if (number >= 0) return number < 0x1p64 ? static_cast<std::uint64_t>(number) : 0;
  return static_cast<std::uint64_t>(number >= -0x1p63 ? static_cast<std::int64_t>(number)
                                                      : INT64_MIN);
}

double NumberOfBytes(const StructField& field, std::string_view bytes) {
  const std::size_t width = std::min(field.size, sizeof(std::uint64_t));
  std::uint64_t bits = 0;
  for (std::size_t i = 0; i < width; ++i)
    bits |= std::uint64_t{static_cast<unsigned char>(bytes[field.PositionOf(i)])} << (8 * i);
  if (field.option == 'f')
    return static_cast<double>(std::bit_cast<float>(static_cast<std::uint32_t>(bits)));
  if (field.option == 'd') return std::bit_cast<double>(bits);
  if (field.option < 'a' || width == 0) return static_cast<double>(bits);
  const std::size_t unused_bits = 64 - 8 * width;
  return static_cast<double>(static_cast<std::int64_t>(bits << unused_bits) >> unused_bits);
}

// Appends the value of the argument to `out`.
void PackField(lua_State* lua, const StructField& field, int argument, std::string& out) {
  if (field.is_string()) {
    const std::string_view text = CheckString(lua, argument);
    if (text.size() < field.size) luaL_argerror(lua, argument, "string too short");
    out += field.size == 0 ? text : text.substr(0, field.size);
    if (field.option == 's') out += '\0';
    return;
  }
  const std::uint64_t bits = BitsOfNumber(field, luaL_checknumber(lua, argument));
  const std::size_t begin = out.size();
  out.append(field.size, '\0');
  for (std::size_t i = 0; i < std::min(field.size, sizeof(bits)); ++i)
    out[begin + field.PositionOf(i)] = static_cast<char>(bits >> (8 * i));
}

int PackStruct(lua_State* lua) {
  StructFormat format(lua);
  std::string& out = ContextOf(lua).buffer;
  out.clear();
  int argument = 2;
  while (const std::optional<StructField> field = format.Next()) {
    const std::size_t begin = out.size();
    out.append(field->PaddingAt(begin), '\0');
    if (field->option == 'x') {
      out += '\0';
    } else {
      PackField(lua, *field, argument++, out);
    }
    RequireMemory(lua, out.size());
    Spend(lua, out.size() - begin);
  }
  PushString(lua, out);
  return 1;
}

// The values of struct.unpack follow its format and its data on the stack.
constexpr int kUnpackArguments = 2;

// Returns the size of the field at the start of `rest`, which may exceed the size of `rest`.
std::size_t SizeToUnpack(lua_State* lua, const StructField& field, std::string_view rest) {
  if (field.has_fixed_size()) return field.size;
  if (field.option == 's') {
    const std::size_t end = rest.find('\0');
    if (end == std::string_view::npos) Raise(lua, "unfinished string in data");
    return end + 1;
  }
  if (lua_gettop(lua) == kUnpackArguments || lua_isnumber(lua, -1) == 0)
    Raise(lua, "format 'c0' needs a previous size");
  const double size = lua_tonumber(lua, -1);
  lua_pop(lua, 1);
  return size > -1 && size < 0x1p32 ? static_cast<std::size_t>(size) : SIZE_MAX;
}

int UnpackStruct(lua_State* lua) {
  StructFormat format(lua);
  const std::string_view data = CheckString(lua, 2);
  const lua_Integer start = luaL_optinteger(lua, 3, 1);
  if (start == 0) luaL_argerror(lua, 3, "offset must be 1 or greater");
  std::size_t offset = static_cast<std::size_t>(start) - 1;
  lua_settop(lua, kUnpackArguments);
  while (const std::optional<StructField> field = format.Next()) {
    if (offset <= data.size()) offset += field->PaddingAt(offset);
    if (offset > data.size()) luaL_argerror(lua, 2, "data string too short");
    const std::size_t size = SizeToUnpack(lua, *field, data.substr(offset));
    if (size > data.size() - offset) luaL_argerror(lua, 2, "data string too short");
    luaL_checkstack(lua, 2, "too many results");
    Spend(lua, size);
    if (field->is_string()) {
      PushString(lua, data.substr(offset, field->option == 's' ? size - 1 : size));
    } else if (field->option != 'x') {
      lua_pushnumber(lua, NumberOfBytes(*field, data.substr(offset)));
    }
    offset += size;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(offset + 1));
  return lua_gettop(lua) - kUnpackArguments;
}

int SizeOfStruct(lua_State* lua) {
  StructFormat format(lua);
  std::size_t size = 0;
  while (const std::optional<StructField> field = format.Next()) {
    if (!field->has_fixed_size()) {
      const char* const name = field->option == 's' ? "s" : "c0";
      luaL_argerror(lua, 1, lua_pushfstring(lua, "option '%s' has no fixed size", name));
    }
    size += field->PaddingAt(size) + field->size;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(size));
  return 1;
}

}  // namespace

void OpenStruct(lua_State* lua) {
  lua_newtable(lua);
  SetFunction(lua, "pack", PackStruct);
  SetFunction(lua, "size", SizeOfStruct);
  SetFunction(lua, "unpack", UnpackStruct);
  lua_setglobal(lua, "struct");
}

}  // namespace beachdb::scripts
