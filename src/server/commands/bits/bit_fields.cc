// Implements BITFIELD and BITFIELD_RO, which access integers of any width at any bit offset of a
// string. The most significant bit of an integer comes first.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/try.h"
#include "commands/bits/bit_access.h"
#include "commands/bits/handlers.h"
#include "commands/option_parser.h"
#include "commands/strings/string_editor.h"
#include "service/errors.h"

namespace beachdb::service::bits {
namespace {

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

// Applies the operation to the string, and writes its reply.
Status ApplyToField(const FieldOperation& operation, StringEditor& string, protocol::Reply& reply) {
  using enum FieldOperation::Kind;
  const Field& field = operation.field;
  std::string bytes(field.byte_count(), '\0');
  RETURN_IF_ERROR(string.Read(field.offset / 8, bytes));
  const std::int64_t old = field.Read(bytes);
  const std::optional<std::int64_t> value = operation.kind == kGet ? old : operation.NewValue(old);
  if (!value) return Call::Replied(reply.Null());
  reply.Integer(operation.kind == kIncrement ? *value : old);
  if (*value == old) return OkStatus();
  field.Write(bytes, *value);
  return string.Write(field.offset / 8, bytes);
}

}  // namespace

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
  for (const FieldOperation& operation : operations)
    RETURN_IF_ERROR(ApplyToField(operation, string, call.reply));
  if (!string.is_changed()) return OkStatus();
  RETURN_IF_ERROR(string.Save());
  return call.Notify(kStringEvent, "setbit", call.args[1]);
}

}  // namespace beachdb::service::bits
