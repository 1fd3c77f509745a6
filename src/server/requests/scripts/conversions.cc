#include "scripts/conversions.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string>

#include <fmt/format.h>

#include "base/check.h"
#include "base/parse_number.h"
#include "protocol/double_text.h"
#include "scripts/context.h"

namespace beachdb::scripts {
namespace {

using protocol::Dialect;
using protocol::Reply;

// Removes `size` bytes and the line break after them from `resp`, and returns the bytes.
std::string_view TakeLine(std::string_view& resp, std::size_t size) {
  const std::string_view line = resp.substr(0, size);
  resp.remove_prefix(size + 2);
  return line;
}

// Replaces the value on top of the stack with a table that holds it in `field`.
void WrapInTable(lua_State* lua, std::string_view field) {
  lua_createtable(lua, 0, 1);
  PushString(lua, field);
  lua_pushvalue(lua, -3);
  lua_rawset(lua, -3);
  lua_replace(lua, -2);
}

void PushAggregate(lua_State* lua, char type, int count, std::string_view& resp) {
  luaL_checkstack(lua, 6, "the reply is nested too deeply");
  Spend(lua, count * kValueWork);
  const bool is_array = type == '*' || type == '>';
  lua_createtable(lua, is_array ? count : 0, is_array ? 0 : count);
  for (int i = 1; i <= count; ++i) {
    PushReply(lua, resp);
    if (is_array) {
      lua_rawseti(lua, -2, i);
    } else {
      type == '%' ? PushReply(lua, resp) : lua_pushboolean(lua, 1);
      lua_rawset(lua, -3);
    }
  }
  if (!is_array) WrapInTable(lua, type == '%' ? "map" : "set");
}

std::string OnOneLine(std::string_view text) {
  std::string line(text);
  std::replace_if(
      line.begin(), line.end(), [](char c) { return c == '\r' || c == '\n'; }, ' ');
  return line;
}

// These functions use strings with destructors, so they must not call Lua.
void WriteError(Reply& reply, std::string_view text) {
  reply.Failure(Code::kInvalidArgument, std::string(text));
}
void WriteStatus(Reply& reply, std::string_view text) { reply.Word(OnOneLine(text)); }
void WriteDouble(Reply& reply, double number) {
  reply.Double(std::isnan(number) ? "nan" : protocol::DoubleText(number).view());
}
void WriteBigNumber(Reply& reply, std::string_view digits) {
  reply.dialect() == Dialect::kResp3 ? reply.Raw("(").Raw(OnOneLine(digits)).Raw("\r\n")
                                     : reply.Bytes(OnOneLine(digits));
}
void WriteVerbatim(Reply& reply, std::string_view format, std::string_view text) {
  if (reply.dialect() != Dialect::kResp3) {
    reply.Bytes(text);
    return;
  }
  std::string prefix(format);
  prefix.resize(3, ' ');
  reply.Raw(fmt::format("={}\r\n{}:", text.size() + 4, prefix)).Raw(text).Raw("\r\n");
}

// Writes the Lua values that a script returns.
class ReplyWriter {
 public:
  ReplyWriter(lua_State* lua, Reply& reply) : lua_(lua), reply_(reply) {}

  bool is_error() const { return is_error_; }

  // Pops a value and writes it.
  void Write(int depth) {
    const int top = lua_gettop(lua_);
    const std::size_t mark = reply_.mark();
    const int type = lua_type(lua_, top);
    if (type == LUA_TSTRING) {
      reply_.Bytes(StringAt(lua_, top));
    } else if (type == LUA_TNUMBER) {
      const double number = lua_tonumber(lua_, top);
      const bool in_range = number >= -0x1p63 && number < 0x1p63;
      reply_.Integer(in_range ? static_cast<std::int64_t>(number) : INT64_MIN);
    } else if (type == LUA_TBOOLEAN) {
      WriteBoolean(lua_toboolean(lua_, top));
    } else if (type != LUA_TTABLE) {
      reply_.Null();
    } else if (depth >= kNestingMax || lua_checkstack(lua_, 6) == 0) {
      WriteError(reply_, "ERR reached lua stack limit");
    } else if (!WriteTaggedScalar(depth)) {
      WriteAggregate(depth);
      return lua_settop(lua_, top - 1);
    }
    lua_settop(lua_, top - 1);
    Spend(lua_, 2 * kValueWork + reply_.mark() - mark);
  }

 private:
  void WriteBoolean(int value) {
    if (ContextOf(lua_).dialect == Dialect::kResp2) {
      value != 0 ? reply_.Integer(1) : reply_.Null();
    } else {
      reply_.dialect() == Dialect::kResp3 ? reply_.Boolean(value != 0) : reply_.Integer(value);
    }
  }

  // Writes a table such as {ok = "fine"} and returns true, or returns false for any other table.
  bool WriteTaggedScalar(int depth) {
    if (PushField(lua_, "err", LUA_TSTRING)) {
      is_error_ = depth == 0;
      WriteError(reply_, StringAt(lua_, -1));
    } else if (PushField(lua_, "ok", LUA_TSTRING)) {
      WriteStatus(reply_, StringAt(lua_, -1));
    } else if (PushField(lua_, "double", LUA_TNUMBER)) {
      WriteDouble(reply_, lua_tonumber(lua_, -1));
    } else if (PushField(lua_, "big_number", LUA_TSTRING)) {
      WriteBigNumber(reply_, StringAt(lua_, -1));
    } else {
      return WriteVerbatimString();
    }
    return true;
  }

  bool WriteVerbatimString() {
    if (!PushField(lua_, "verbatim_string", LUA_TTABLE)) return false;
    if (PushField(lua_, "format", LUA_TSTRING)) {
      const std::string_view format = StringAt(lua_, -1);
      lua_pop(lua_, 1);  // The table keeps the string alive.
      if (PushField(lua_, "string", LUA_TSTRING)) {
        WriteVerbatim(reply_, format, StringAt(lua_, -1));
        return true;
      }
    }
    lua_pop(lua_, 1);
    return false;
  }

  void WriteAggregate(int depth) {
    Spend(lua_, 16 * kValueWork);
    const bool is_map = PushField(lua_, "map", LUA_TTABLE);
    if (!is_map && !PushField(lua_, "set", LUA_TTABLE)) return WriteArray(depth);
    std::size_t count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) ++count;
    is_map ? reply_.Map(count) : reply_.Set(count);
    for (lua_pushnil(lua_); !reply_.overflowed() && lua_next(lua_, -2) != 0;) {
      lua_pushvalue(lua_, -2);
      Write(depth + 1);
      is_map ? Write(depth + 1) : lua_pop(lua_, 1);
    }
  }

  // Writes the elements up to the first nil.
  void WriteArray(int depth) {
    int count = 0;
    for (bool found = true; found; count += found ? 1 : 0) {
      lua_rawgeti(lua_, -1, count + 1);
      found = !lua_isnil(lua_, -1);
      lua_pop(lua_, 1);
    }
    reply_.Array(count);
    for (int i = 1; i <= count && !reply_.overflowed(); ++i) {
      lua_rawgeti(lua_, -1, i);
      Write(depth + 1);
    }
  }

  lua_State* const lua_;
  Reply& reply_;
  bool is_error_ = false;
};

}  // namespace

void PushTagged(lua_State* lua, std::string_view field, std::string_view text) {
  lua_createtable(lua, 0, 1);
  PushString(lua, field);
  PushString(lua, text);
  lua_rawset(lua, -3);
}

void PushReply(lua_State* lua, std::string_view& resp) {
  const std::size_t line_size = resp.find('\r');
  CHECK(line_size != std::string_view::npos);
  const char type = resp[0];
  const std::string_view line = TakeLine(resp, line_size).substr(1);
  switch (type) {
    case ':':
      return lua_pushnumber(lua, static_cast<double>(ParseNumber<std::int64_t>(line).value_or(0)));
    case '$':
      if (line[0] == '-') return lua_pushboolean(lua, 0);
      return PushString(lua, TakeLine(resp, ParseNumber<std::size_t>(line).value_or(0)));
    case '+':
      return PushTagged(lua, "ok", line);
    case '-':
      return PushTagged(lua, "err", line);
    case '_':
      return lua_pushnil(lua);
    case '#':
      return lua_pushboolean(lua, line == "t" ? 1 : 0);
    case ',':
      lua_pushnumber(lua, ParseNumber<double>(line).value_or(0));
      return WrapInTable(lua, "double");
    case '=': {
      const std::string_view text = TakeLine(resp, ParseNumber<std::size_t>(line).value_or(0));
      PushTagged(lua, "format", text.substr(0, 3));
      PushString(lua, text.substr(4));
      lua_setfield(lua, -2, "string");
      return WrapInTable(lua, "verbatim_string");
    }
    default:
      if (line[0] == '-') return lua_pushboolean(lua, 0);
      return PushAggregate(lua, type, ParseNumber<int>(line).value_or(0), resp);
  }
}

bool PopAsReply(lua_State* lua, Reply& reply) {
  ReplyWriter writer(lua, reply);
  writer.Write(0);
  return writer.is_error();
}

}  // namespace beachdb::scripts
