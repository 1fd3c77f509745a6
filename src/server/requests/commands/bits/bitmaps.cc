// Implements the commands that read, change, count, find and combine the bits of strings.
// Bit 0 is the most significant bit of the first byte.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "base/try.h"
#include "commands/bits/count_ones.h"
#include "commands/destination.h"
#include "commands/option_parser.h"
#include "commands/strings/string_editor.h"
#include "commands/strings/string_reader.h"
#include "commands/strings/substrings.h"
#include "commands/table.h"
#include "protocol/words.h"
#include "service/call.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// ---- the operations with which BITOP combines strings ------------------------------------------

constexpr std::size_t kFirstBitmap = 3;  // the index of the argument
constexpr auto kAndNot = [](auto kept, auto removed) { return kept & ~removed; };

// Combines each byte of `source` with the same byte of `out`, which is at least as long.
template <typename Operation>
void CombineBytes(char* out, std::string_view source, Operation operation) {
  std::size_t at = 0;
  for (; at + 8 <= source.size(); at += 8) {
    std::uint64_t word = 0;
    std::uint64_t other = 0;
    std::memcpy(&word, out + at, sizeof word);
    std::memcpy(&other, &source[at], sizeof other);
    word = operation(word, other);
    std::memcpy(out + at, &word, sizeof word);
  }
  for (; at < source.size(); ++at) out[at] = static_cast<char>(operation(out[at], source[at]));
}

Status PadBitmap(Call& call, std::string& bytes, std::size_t size) {
  if (size <= bytes.size()) return OkStatus();
  RETURN_IF_ERROR(call.Spend(size - bytes.size()));
  RETURN_IF_ERROR(call.records().Hold(size - bytes.size()));
  bytes.resize(size);
  return OkStatus();
}

// Replaces `result` by operation(result, source) for the sources in the arguments [begin, end).
// REQUIRES: a source of zeros either keeps all bits or clears all of them.
template <typename Operation>
Status FoldBitmaps(Call& call, std::size_t begin, std::size_t end, Operation operation,
                   std::string& result) {
  std::size_t shortest = SIZE_MAX;
  for (std::size_t i = begin; i < end; ++i) {
    ASSIGN_OR_RETURN(const types::String source, OpenString(call, i));
    shortest = std::min<std::size_t>(shortest, source.size());
    RETURN_IF_ERROR(call.Expect(source.size()));
    RETURN_IF_ERROR(PadBitmap(call, result, source.size()));
    RETURN_IF_ERROR(
        source.Visit(0, source.size(), [&](std::uint64_t offset, std::string_view bytes) {
          CombineBytes(&result[offset], bytes, operation);
          return true;
        }));
  }
  if (operation(1, 0) == 0 && shortest < result.size())
    std::fill_n(&result[shortest], result.size() - shortest, '\0');
  return OkStatus();
}

// Starts with the first source, and applies each of the others to it.
template <typename Operation>
Result<std::string> FirstWithEach(Call& call, Operation operation) {
  std::string result;
  RETURN_IF_ERROR(FoldBitmaps(call, kFirstBitmap, kFirstBitmap + 1, std::bit_or(), result));
  RETURN_IF_ERROR(FoldBitmaps(call, kFirstBitmap + 1, call.args.size(), operation, result));
  return result;
}

// Starts with the union of the later sources, and applies the first one to it.
template <typename Operation>
Result<std::string> OthersWithFirst(Call& call, Operation operation) {
  std::string result;
  RETURN_IF_ERROR(FoldBitmaps(call, kFirstBitmap + 1, call.args.size(), std::bit_or(), result));
  RETURN_IF_ERROR(FoldBitmaps(call, kFirstBitmap, kFirstBitmap + 1, operation, result));
  return result;
}

Result<std::string> InvertBitmap(Call& call) {
  if (call.args.size() != kFirstBitmap + 1)
    return InvalidArgument("BITOP NOT must be called with a single source key.");
  ASSIGN_OR_RETURN(std::string result, FirstWithEach(call, std::bit_or()));
  CombineBytes(result.data(), result, [](auto bits, auto /*same*/) { return ~bits; });
  return result;
}

// Returns the bits that exactly one source has.
Result<std::string> UniqueBits(Call& call) {
  std::string seen, repeated;
  const auto add = [&](std::uint64_t offset, std::string_view bytes) {
    char* const once = &seen[offset];
    char* const twice = &repeated[offset];
    for (std::size_t at = 0; at < bytes.size(); ++at)
      twice[at] = static_cast<char>(twice[at] | (once[at] & bytes[at]));
    CombineBytes(once, bytes, std::bit_or());
    return true;
  };
  for (std::size_t i = kFirstBitmap; i < call.args.size(); ++i) {
    ASSIGN_OR_RETURN(const types::String source, OpenString(call, i));
    RETURN_IF_ERROR(PadBitmap(call, seen, source.size()));
    RETURN_IF_ERROR(PadBitmap(call, repeated, source.size()));
    RETURN_IF_ERROR(source.Visit(0, source.size(), add));
  }
  CombineBytes(seen.data(), repeated, kAndNot);
  return seen;
}

Error TooFewBitmaps(const std::string& operation) {
  return InvalidArgument("BITOP " + operation + " must be called with at least two source keys.");
}

// Checks the operation of a BITOP, and returns its result. A source that is shorter than the
// longest one counts as padded with zeros.
Result<std::string> CombineBitmaps(Call& call) {
  if (call.Is(1, "and")) return FirstWithEach(call, std::bit_and());
  if (call.Is(1, "or")) return FirstWithEach(call, std::bit_or());
  if (call.Is(1, "xor")) return FirstWithEach(call, std::bit_xor());
  if (call.Is(1, "not")) return InvertBitmap(call);
  if (call.Is(1, "one")) return UniqueBits(call);
  const bool has_others = call.args.size() > kFirstBitmap + 1;
  if (call.Is(1, "diff")) return has_others ? FirstWithEach(call, kAndNot) : TooFewBitmaps("DIFF");
  if (call.Is(1, "diff1"))
    return has_others ? OthersWithFirst(call, kAndNot) : TooFewBitmaps("DIFF1");
  if (call.Is(1, "andor"))
    return has_others ? OthersWithFirst(call, std::bit_and()) : TooFewBitmaps("ANDOR");
  return SyntaxError();
}

// ---- the commands ------------------------------------------------------------------------------

// Parses an offset that is given in units of `unit_bits` bits, and returns it in bits.
Result<std::size_t> ParseBitOffset(std::string_view text, unsigned unit_bits = 1) {
  const std::int64_t offset = protocol::ParseInteger(text).value_or(-1);
  if (offset < 0 || offset > UINT32_MAX / unit_bits)
    return InvalidArgument("bit offset is not an integer or out of range");
  return static_cast<std::size_t>(offset) * unit_bits;
}

// Returns bit i, or 0 if it is past the end.
unsigned BitAt(std::string_view bytes, std::size_t i) {
  return i / 8 < bytes.size() ? static_cast<unsigned char>(bytes[i / 8]) >> (7 - i % 8) & 1u : 0u;
}

// REQUIRES: bit i is within `bytes`, and `bit` is 0 or 1.
void SetBitAt(std::string& bytes, std::size_t i, unsigned bit) {
  const unsigned shift = 7 - i % 8;
  const unsigned byte = static_cast<unsigned char>(bytes[i / 8]);
  bytes[i / 8] = static_cast<char>((byte & ~(1u << shift)) | bit << shift);
}

// Returns the number of bits in the unit that argument i names. The default is a byte.
Result<std::size_t> ParseUnit(const Call& call, std::size_t i) {
  if (i >= call.args.size() || call.Is(i, "byte")) return std::size_t{8};
  if (call.Is(i, "bit")) return std::size_t{1};
  return SyntaxError();
}

Result<std::int64_t> IntegerOr(const Call& call, std::size_t i, std::int64_t otherwise) {
  return i < call.args.size() ? call.Integer(i) : otherwise;
}

// Returns the bits that the inclusive indexes select. The indexes count units of `unit` bits.
IndexSpan SelectBits(const types::String& string, std::int64_t first, std::int64_t last,
                     std::size_t unit) {
  const IndexSpan units = ClampIndexes(first, last, string.size() * 8 / unit);
  return {units.begin * unit, units.end * unit};
}

// Counting and finding bits takes a fraction of a nanosecond for each byte.
constexpr std::uint64_t kScannedBytesPerUnit = 4;

// Visits the pieces of the string that hold the bits in `span`. `visit` receives the position of a
// piece's first bit, the piece, and the part of `span` within it, and returns whether to continue.
template <typename Visitor>
Status VisitBits(const types::String& string, IndexSpan span, Visitor visit) {
  return string.Visit(
      span.begin / 8, (span.end + 7) / 8,
      [&](std::uint64_t offset, std::string_view bytes) {
        const std::size_t first = offset * 8;
        return visit(first, bytes,
                     IndexSpan{std::max(span.begin, first) - first,
                               std::min(span.end - first, bytes.size() * 8)});
      },
      kScannedBytesPerUnit);
}

std::int64_t CountOnesIn(std::string_view bytes, IndexSpan span) {
  std::int64_t count = 0;
  std::size_t at = span.begin;
  for (; at < span.end && at % 8 != 0; ++at) count += BitAt(bytes, at);
  const std::string_view whole = bytes.substr(at / 8, (span.end - at) / 8);
  count += static_cast<std::int64_t>(CountOnes(whole));
  for (at += 8 * whole.size(); at < span.end; ++at) count += BitAt(bytes, at);
  return count;
}

// Returns the position of the first bit in the span that equals `bit`.
std::optional<std::size_t> FindBit(std::string_view bytes, IndexSpan span, unsigned bit) {
  const std::uint64_t other_bits = bit == 1 ? 0 : UINT64_MAX;
  for (std::size_t at = span.begin; at < span.end; ++at) {
    while (at % 8 == 0 && at + 64 < span.end && LoadFixed64(&bytes[at / 8]) == other_bits) at += 64;
    if (BitAt(bytes, at) == bit) return at;
  }
  return std::nullopt;
}

Status GetBit(Call& call) {
  ASSIGN_OR_RETURN(const std::size_t offset, ParseBitOffset(call.args[2]));
  ASSIGN_OR_RETURN(StringEditor string, StringEditor::Open(call));
  std::string byte(1, '\0');
  RETURN_IF_ERROR(string.Read(offset / 8, byte));
  return call.ReplyInteger(BitAt(byte, offset % 8));
}

Status SetBit(Call& call) {
  ASSIGN_OR_RETURN(const std::size_t offset, ParseBitOffset(call.args[2]));
  if (call.args[3] != "0" && call.args[3] != "1")
    return InvalidArgument("bit is not an integer or out of range");
  const unsigned bit = call.args[3] == "1" ? 1 : 0;
  ASSIGN_OR_RETURN(StringEditor string, StringEditor::Open(call));
  std::string byte(1, '\0');
  RETURN_IF_ERROR(string.Read(offset / 8, byte));
  const unsigned old = BitAt(byte, offset % 8);
  call.reply.Integer(old);
  // If the bit already has the requested value, skip the write. An unnecessary write would abort
  // other clients' transactions that WATCH the key.
  if (offset / 8 < string.size() && old == bit) return OkStatus();
  SetBitAt(byte, offset % 8, bit);
  RETURN_IF_ERROR(string.Extend(offset / 8 + 1));
  RETURN_IF_ERROR(string.Write(offset / 8, byte));
  RETURN_IF_ERROR(string.Save());
  return call.Notify(kStringEvent, "setbit", call.args[1]);
}

Status BitCount(Call& call) {
  if (call.args.size() > 5) return SyntaxError();
  ASSIGN_OR_RETURN(const std::int64_t first, IntegerOr(call, 2, 0));
  ASSIGN_OR_RETURN(const std::int64_t last, IntegerOr(call, 3, -1));
  ASSIGN_OR_RETURN(const std::size_t unit, ParseUnit(call, 4));
  ASSIGN_OR_RETURN(const types::String string, OpenString(call, 1));
  if (AreCrossed(first, last)) return call.ReplyInteger(0);
  std::int64_t count = 0;
  const IndexSpan span = SelectBits(string, first, last, unit);
  RETURN_IF_ERROR(call.Expect((span.end - span.begin) / 8 / kScannedBytesPerUnit));
  RETURN_IF_ERROR(
      VisitBits(string, span, [&](std::size_t /*start*/, std::string_view bytes, IndexSpan part) {
        count += CountOnesIn(bytes, part);
        return true;
      }));
  return call.ReplyInteger(count);
}

Status BitPos(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t bit, call.Integer(2));
  if (bit != 0 && bit != 1) return InvalidArgument("The bit argument must be 1 or 0.");
  if (call.args.size() > 6) return SyntaxError();
  ASSIGN_OR_RETURN(const std::int64_t first, IntegerOr(call, 3, 0));
  ASSIGN_OR_RETURN(const std::size_t unit, ParseUnit(call, 5));
  ASSIGN_OR_RETURN(const std::int64_t last, IntegerOr(call, 4, -1));
  ASSIGN_OR_RETURN(const Found value, call.Get(1));
  if (!value) return call.ReplyInteger(bit == 0 ? 0 : -1);
  ASSIGN_OR_RETURN(const types::String string, OpenString(call, call.args[1], value));
  const IndexSpan span = SelectBits(string, first, last, unit);
  std::optional<std::size_t> found;
  RETURN_IF_ERROR(
      VisitBits(string, span, [&](std::size_t start, std::string_view bytes, IndexSpan part) {
        found = FindBit(bytes, part, static_cast<unsigned>(bit));
        if (found) *found += start;
        return !found;
      }));
  // Without an explicit end, the string counts as followed by zeros.
  if (!found && bit == 0 && call.args.size() < 5 && span.begin < span.end) found = span.end;
  return call.ReplyInteger(found ? static_cast<std::int64_t>(*found) : -1);
}

Status BitOp(Call& call) {
  ASSIGN_OR_RETURN(std::string result, CombineBitmaps(call));
  call.reply.Integer(std::ssize(result));
  const std::string_view destination = call.args[2];
  ASSIGN_OR_RETURN(const Found old, call.Inspect(2));
  RETURN_IF_ERROR(ClearDestination(call, destination, old, types::Type::kString, result.size()));
  if (result.empty()) return OkStatus();
  ASSIGN_OR_RETURN(std::string* const kept, call.NewBuffer(result.size()));
  kept->swap(result);
  RETURN_IF_ERROR(call.Put(destination, {*kept}));
  return call.Notify(kStringEvent, "set", destination);
}

// ---- BITFIELD and BITFIELD_RO -------------------------------------------------------------------

// These commands access integers of any width at any bit offset of a string. The most significant
// bit of an integer comes first.

enum class Overflow : std::uint8_t { kWrap, kSaturate, kFail };

struct Field {
  std::size_t offset = 0;  // in bits
  unsigned width = 0;      // 1 to 64 if the field is signed, and 1 to 63 otherwise
  bool is_signed = false;

  std::int64_t max() const { return INT64_MAX >> (is_signed ? 64 - width : 63 - width); }
  std::int64_t min() const { return is_signed ? -max() - 1 : 0; }
  // Returns the number that the lowest `width` bits represent.
  std::int64_t Wrap(std::uint64_t bits) const {
    const unsigned unused = 64 - width;
    return is_signed ? static_cast<std::int64_t>(bits << unused) >> unused
                     : static_cast<std::int64_t>(bits << unused >> unused);
  }
  // Returns the number of bytes that hold a bit of the field. Read and Write get just those bytes.
  std::size_t byte_count() const { return (offset % 8 + width + 7) / 8; }
  std::int64_t Read(std::string_view bytes) const {
    std::uint64_t bits = 0;
    for (unsigned i = 0; i < width; ++i) bits = bits << 1 | BitAt(bytes, offset % 8 + i);
    return Wrap(bits);
  }
  void Write(std::string& bytes, std::int64_t number) const {
    for (unsigned i = 0; i < width; ++i)
      SetBitAt(bytes, offset % 8 + i, static_cast<std::uint64_t>(number) >> (width - 1 - i) & 1);
  }
};

struct FieldOperation {
  enum class Kind : std::uint8_t { kGet, kSet, kIncrement };
  Kind kind = Kind::kGet;
  Overflow overflow = Overflow::kWrap;
  Field field = {};
  std::int64_t operand = 0;

  // Returns the value that replaces `old`, or nullopt if the operation fails because of overflow.
  std::optional<std::int64_t> NewValue(std::int64_t old) const {
    std::int64_t sum = 0;
    const bool wrapped = __builtin_add_overflow(kind == Kind::kSet ? 0 : old, operand, &sum);
    if (!wrapped && sum >= field.min() && sum <= field.max()) return sum;
    if (overflow == Overflow::kFail) return std::nullopt;
    if (overflow == Overflow::kWrap) return field.Wrap(static_cast<std::uint64_t>(sum));
    // As in Redis, SET reads a negative value for an unsigned field as a very large one.
    return operand > 0 || (kind == Kind::kSet && !field.is_signed) ? field.max() : field.min();
  }
};

// Parses a type such as "i16", and an offset such as "100" or "#3".
Result<Field> ParseField(std::string_view type, std::string_view offset) {
  const bool is_signed = type.starts_with('i');
  const bool is_known = is_signed || type.starts_with('u');
  const std::int64_t width = is_known ? protocol::ParseInteger(type.substr(1)).value_or(0) : 0;
  if (width < 1 || width > (is_signed ? 64 : 63)) {
    return InvalidArgument(
        "Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 "
        "is.");
  }
  Field field{0, static_cast<unsigned>(width), is_signed};
  ASSIGN_OR_RETURN(field.offset, offset.starts_with('#')
                                     ? ParseBitOffset(offset.substr(1), field.width)
                                     : ParseBitOffset(offset));
  return field;
}

Result<Overflow> ParseOverflow(std::string_view name) {
  if (protocol::Is(name, "wrap")) return Overflow::kWrap;
  if (protocol::Is(name, "sat")) return Overflow::kSaturate;
  if (protocol::Is(name, "fail")) return Overflow::kFail;
  return InvalidArgument("Invalid OVERFLOW type specified");
}

Result<std::vector<FieldOperation>> ParseFieldOperations(Call& call) {
  using enum FieldOperation::Kind;
  const std::size_t count_max = call.args.size() / 3;
  RETURN_IF_ERROR(call.Spend(count_max * 2 * kEntryWork));
  RETURN_IF_ERROR(call.records().Hold(count_max * sizeof(FieldOperation)));
  std::vector<FieldOperation> operations;
  operations.reserve(count_max);
  FieldOperation next;
  for (OptionParser options(call.args, 2); !options.done();) {
    if (options.TakeValue("overflow")) {
      ASSIGN_OR_RETURN(next.overflow, ParseOverflow(options.value()));
      continue;
    }
    if (options.Take("get", 2)) {
      next.kind = kGet;
    } else if (options.Take("set", 3)) {
      next.kind = kSet;
    } else if (options.Take("incrby", 3)) {
      next.kind = kIncrement;
    } else {
      return SyntaxError();
    }
    const std::size_t type = options.index() - (next.kind == kGet ? 1 : 2);
    ASSIGN_OR_RETURN(next.field, ParseField(call.args[type], call.args[type + 1]));
    ASSIGN_OR_RETURN(next.operand, next.kind == kGet ? 0 : call.Integer(options.index()));
    operations.push_back(next);
  }
  return operations;
}

// Applies the operation to the string, and writes its reply. Returns whether the operation is a
// write that has succeeded.
Result<bool> ApplyToField(const FieldOperation& operation, StringEditor& string,
                          protocol::Reply& reply) {
  using enum FieldOperation::Kind;
  const Field& field = operation.field;
  std::string bytes(field.byte_count(), '\0');
  RETURN_IF_ERROR(string.Read(field.offset / 8, bytes));
  const std::int64_t old = field.Read(bytes);
  const std::optional<std::int64_t> value = operation.kind == kGet ? old : operation.NewValue(old);
  if (!value) {
    reply.Null();
    return false;
  }
  reply.Integer(operation.kind == kIncrement ? *value : old);
  if (*value == old) return operation.kind != kGet;
  field.Write(bytes, *value);
  RETURN_IF_ERROR(string.Write(field.offset / 8, bytes));
  return true;
}

Status BitField(Call& call) {
  ASSIGN_OR_RETURN(const std::vector<FieldOperation> operations, ParseFieldOperations(call));
  std::size_t written_size = 0;  // the size that the string needs for all writes
  for (const FieldOperation& operation : operations) {
    if (operation.kind == FieldOperation::Kind::kGet) continue;
    written_size = std::max(written_size, (operation.field.offset + operation.field.width + 7) / 8);
  }
  if (written_size != 0 && !call.command.spec->writes())
    return InvalidArgument("BITFIELD_RO only supports the GET subcommand");
  ASSIGN_OR_RETURN(StringEditor string, StringEditor::Open(call));
  RETURN_IF_ERROR(string.Extend(written_size));
  call.reply.Array(operations.size());
  bool has_written = false;
  for (const FieldOperation& operation : operations) {
    ASSIGN_OR_RETURN(const bool writes, ApplyToField(operation, string, call.reply));
    has_written = has_written || writes;
  }
  if (!string.is_changed()) return OkStatus();
  RETURN_IF_ERROR(string.Save());
  // As in Redis, a write that overflows lengthens the string without an event.
  return has_written ? call.Notify(kStringEvent, "setbit", call.args[1]) : OkStatus();
}

}  // namespace

std::span<const CommandRow> BitCommands() {
  using enum Route;
  static constexpr KeySpec kKeysAfterOperation{2, KeySpec::kToTheEnd};
  constexpr const char* kRange = "O(r) for a range of r bytes";
  static constexpr CommandRow kCommands[] = {
      {{.name = "getbit", .arity = 3, .route = kRead, .keys = kOneKey, .run = GetBit},
       {.syntax = "key offset",
        .summary = "Returns one bit of a value.",
        .cost = "O(1)",
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "setbit", .arity = 4, .route = kWrite, .keys = kOneKey, .run = SetBit},
       {.syntax = "key offset bit",
        .summary = "Changes one bit of a value and returns the old bit.",
        .cost = "O(1); the first change of a whole value of b bytes is O(b)",
        .flags = kDocWrites,
        .key_flags = kExchangesValue}},
      {{.name = "bitcount", .arity = -2, .route = kRead, .keys = kOneKey, .run = BitCount},
       {.syntax = "key [start [end [BYTE|BIT]]]",
        .summary = "Returns how many bits of a value are 1.",
        .cost = kRange,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "bitpos", .arity = -3, .route = kRead, .keys = kOneKey, .run = BitPos},
       {.syntax = "key bit [start [end [BYTE|BIT]]]",
        .summary = "Returns the position of the first bit that is 0 or 1.",
        .cost = kRange,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "bitop",
        .arity = -4,
        .route = kWrite,
        .keys = kKeysAfterOperation,
        .run = BitOp,
        .flags = kWritesFirstKey},
       {.syntax = "AND|OR|XOR|NOT|DIFF|DIFF1|ANDOR|ONE destination key [key ...]",
        .summary = "Combines values bit by bit and stores the result.",
        .cost = "O(b) for b bytes in all values",
        .flags = kDocWrites,
        .key_flags = kReplacesValue,
        .second_key_flags = kReadsValue}},
      {{.name = "bitfield", .arity = -2, .route = kWrite, .keys = kOneKey, .run = BitField},
       {.syntax = "key [GET type offset|SET type offset value|INCRBY type offset "
                  "increment|OVERFLOW WRAP|SAT|FAIL ...]",
        .summary = "Reads and changes integers at any bit offsets of a value.",
        .cost = "O(m) for m operations; the first change of a whole value of b bytes is O(b)",
        .flags = kDocWrites,
        .key_flags = kExchangesValue}},
      {{.name = "bitfield_ro", .arity = -2, .route = kRead, .keys = kOneKey, .run = BitField},
       {.syntax = "key [GET type offset ...]",
        .summary = "Reads integers at any bit offsets of a value.",
        .cost = "O(m) for m operations",
        .flags = kFastRead,
        .key_flags = kReadsValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
