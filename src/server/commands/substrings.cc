// Implements the commands that access bytes and bits within a value. Changing any part of a value
// rewrites the whole value.
#include <algorithm>
#include <bit>
#include <cstring>
#include <string>
#include <utility>

#include "base/try.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

Result<Value> ValueOrEmpty(Call& call) {
  ASSIGN_OR_RETURN(const Found found, call.Get(1));
  return found.value_or(Value());
}

// Parses arguments 2 and 3 as inclusive indexes into a sequence of `size` elements, where a
// negative index counts from the end. Returns them as a half-open range within the sequence.
Result<std::pair<std::size_t, std::size_t>> ParseIndexRange(const Call& call, std::int64_t size) {
  ASSIGN_OR_RETURN(std::int64_t first, call.Integer(2));
  ASSIGN_OR_RETURN(std::int64_t last, call.Integer(3));
  const bool crossed = first < 0 && last < first;
  if (first < 0) first = std::max<std::int64_t>(first + size, 0);
  if (last < 0) last = std::max<std::int64_t>(last + size, 0);
  last = std::min(last, size - 1);
  using IndexRange = std::pair<std::size_t, std::size_t>;
  return crossed || first > last ? IndexRange() : IndexRange(first, last + 1);
}

// Stores a copy of `old` in which `bytes` replace the data at `offset`. If `old` is shorter than
// `offset`, the gap is filled with zeros.
Status Overwrite(Call& call, const Value& old, std::uint64_t offset, std::string_view bytes) {
  RETURN_IF_ERROR(call.CheckValueSize(offset + bytes.size()));
  const std::size_t size = std::max(old.bytes.size(), offset + bytes.size());
  ASSIGN_OR_RETURN(std::string* const buffer, call.NewBuffer(size));
  std::string& changed = *buffer;
  changed.resize(size);
  old.bytes.copy(changed.data(), old.bytes.size());
  bytes.copy(changed.data() + offset, bytes.size());
  return call.Put(call.args[1], {changed, old.expires_at_ms});
}

Status StrLen(Call& call) {
  ASSIGN_OR_RETURN(const Value value, ValueOrEmpty(call));
  return call.ReplyInteger(std::ssize(value.bytes));
}

Status Append(Call& call) {
  ASSIGN_OR_RETURN(const Value value, ValueOrEmpty(call));
  call.reply.Integer(std::ssize(value.bytes) + std::ssize(call.args[2]));
  return Overwrite(call, value, value.bytes.size(), call.args[2]);
}

Status GetRange(Call& call) {
  ASSIGN_OR_RETURN(const Value value, ValueOrEmpty(call));
  ASSIGN_OR_RETURN(const auto range, ParseIndexRange(call, std::ssize(value.bytes)));
  return call.ReplyValue(Value{value.bytes.substr(range.first, range.second - range.first)});
}

Status SetRange(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t offset, call.Integer(2));
  if (offset < 0) return InvalidArgument("offset is out of range");
  ASSIGN_OR_RETURN(const Value value, ValueOrEmpty(call));
  if (call.args[3].empty()) return call.ReplyInteger(std::ssize(value.bytes));
  RETURN_IF_ERROR(Overwrite(call, value, offset, call.args[3]));
  return call.ReplyInteger(std::max(std::ssize(value.bytes), offset + std::ssize(call.args[3])));
}

Result<std::size_t> BitOffset(const Call& call) {
  const std::int64_t offset = protocol::ParseInteger(call.args[2]).value_or(-1);
  if (offset < 0 || offset > UINT32_MAX)
    return InvalidArgument("bit offset is not an integer or out of range");
  return static_cast<std::size_t>(offset);
}

unsigned ByteAt(std::string_view bytes, std::size_t i) {
  return i < bytes.size() ? static_cast<unsigned char>(bytes[i]) : 0;
}
// Returns bit i, or 0 if it is past the end. Bit 0 is the most significant bit of the first byte.
unsigned BitAt(std::string_view bytes, std::size_t i) {
  return ByteAt(bytes, i / 8) >> (7 - i % 8) & 1;
}

Status GetBit(Call& call) {
  ASSIGN_OR_RETURN(const std::size_t offset, BitOffset(call));
  ASSIGN_OR_RETURN(const Value value, ValueOrEmpty(call));
  return call.ReplyInteger(BitAt(value.bytes, offset));
}

Status SetBit(Call& call) {
  ASSIGN_OR_RETURN(const std::size_t offset, BitOffset(call));
  if (call.args[3] != "0" && call.args[3] != "1")
    return InvalidArgument("bit is not an integer or out of range");
  ASSIGN_OR_RETURN(const Value value, ValueOrEmpty(call));
  const unsigned mask = 0x80u >> offset % 8;
  const auto byte = static_cast<char>((ByteAt(value.bytes, offset / 8) & ~mask) |
                                      (call.args[3] == "1" ? mask : 0));
  call.reply.Integer(BitAt(value.bytes, offset));
  // If the bit already has the requested value, skip the write. An unnecessary write would abort
  // other clients' transactions that WATCH the key.
  if (offset / 8 < value.bytes.size() && value.bytes[offset / 8] == byte) return OkStatus();
  return Overwrite(call, value, offset / 8, {&byte, 1});
}

std::int64_t CountSetBits(std::string_view bytes) {
  std::int64_t count = 0;
  std::size_t at = 0;
  for (std::uint64_t word = 0; at + sizeof word <= bytes.size(); at += sizeof word) {
    std::memcpy(&word, bytes.data() + at, sizeof word);
    count += std::popcount(word);
  }
  for (; at < bytes.size(); ++at) count += std::popcount(ByteAt(bytes, at));
  return count;
}

Status BitCount(Call& call) {
  const std::size_t args = call.args.size();
  if (args == 3 || args > 5) return SyntaxError();
  if (args == 5 && !call.Is(4, "bit") && !call.Is(4, "byte")) {
    // The unit is invalid, but check the range arguments first. If both are invalid, Redis reports
    // the range.
    RETURN_IF_ERROR(ParseIndexRange(call, 0));
    return SyntaxError();
  }
  ASSIGN_OR_RETURN(const Value value, ValueOrEmpty(call));
  const std::size_t unit = call.Is(4, "bit") ? 1 : 8;
  std::pair<std::size_t, std::size_t> range(0, value.bytes.size() * 8 / unit);
  if (args > 2) {
    ASSIGN_OR_RETURN(range, ParseIndexRange(call, static_cast<std::int64_t>(range.second)));
  }
  std::size_t bit = range.first * unit;
  std::size_t end = range.second * unit;
  std::int64_t count = 0;
  while (bit < end && bit % 8 != 0) count += BitAt(value.bytes, bit++);
  while (bit < end && end % 8 != 0) count += BitAt(value.bytes, --end);
  return call.ReplyInteger(count + CountSetBits(value.bytes.substr(bit / 8, (end - bit) / 8)));
}

}  // namespace

std::span<const CommandSpec> SubstringCommands() {
  using enum Route;
  static constexpr CommandSpec kCommands[] = {
      {"strlen", 2, kRead, kOneKey, StrLen, "key"},
      {"append", 3, kWrite, kOneKey, Append, "key value"},
      {"getrange", 4, kRead, kOneKey, GetRange, "key start end"},
      {"substr", 4, kRead, kOneKey, GetRange, "key start end"},
      {"setrange", 4, kWrite, kOneKey, SetRange, "key offset value"},
      {"getbit", 3, kRead, kOneKey, GetBit, "key offset"},
      {"setbit", 4, kWrite, kOneKey, SetBit, "key offset bit"},
      {"bitcount", -2, kRead, kOneKey, BitCount, "key [start end [BYTE|BIT]]"},
  };
  return kCommands;
}

}  // namespace beachdb::service
