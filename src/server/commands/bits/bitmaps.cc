// Implements the commands that read, change, count, find and combine the bits of strings.
#include <algorithm>
#include <bit>
#include <cstring>
#include <functional>
#include <optional>
#include <string>

#include "base/coding.h"
#include "base/try.h"
#include "commands/bits/bit_access.h"
#include "commands/bits/handlers.h"
#include "commands/strings/substrings.h"
#include "service/errors.h"

namespace beachdb::service::bits {
namespace {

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
IndexSpan SelectBits(std::string_view bytes, std::int64_t first, std::int64_t last,
                     std::size_t unit) {
  const IndexSpan units = ClampIndexes(first, last, bytes.size() * 8 / unit);
  return {units.begin * unit, units.end * unit};
}

std::int64_t CountOnes(std::string_view bytes, IndexSpan span) {
  std::int64_t count = 0;
  std::size_t at = span.begin;
  for (; at < span.end && at % 8 != 0; ++at) count += BitAt(bytes, at);
  for (; at + 64 <= span.end; at += 64) count += std::popcount(LoadFixed64(&bytes[at / 8]));
  for (; at < span.end; ++at) count += BitAt(bytes, at);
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

// Combines each byte of `source` with the same byte of `target`, which is at least as long.
template <typename Operation>
void CombineBytes(std::string& target, std::string_view source, Operation operation) {
  char* const out = target.data();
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

// Returns the result of BITOP. A source that is shorter than the longest one counts as padded with
// zeros.
Result<std::string> CombineSources(Call& call) {
  constexpr std::size_t kFirstSource = 3;
  const bool intersects = call.Is(1, "and");
  std::string result;
  std::size_t shortest = SIZE_MAX;
  for (std::size_t i = kFirstSource; i < call.args.size(); ++i) {
    ASSIGN_OR_RETURN(const Value source, StringOrEmpty(call, i));
    shortest = std::min(shortest, source.bytes.size());
    if (source.bytes.size() > result.size()) {
      RETURN_IF_ERROR(call.records().Hold(source.bytes.size() - result.size()));
      // NOT is computed as XOR with ones.
      result.resize(source.bytes.size(), intersects || call.Is(1, "not") ? '\xff' : '\0');
    }
    if (intersects) {
      CombineBytes(result, source.bytes, std::bit_and());
    } else if (call.Is(1, "or")) {
      CombineBytes(result, source.bytes, std::bit_or());
    } else {
      CombineBytes(result, source.bytes, std::bit_xor());
    }
  }
  if (intersects) std::fill_n(result.data() + shortest, result.size() - shortest, '\0');
  return result;
}

}  // namespace

Status GetBit(Call& call) {
  ASSIGN_OR_RETURN(const std::size_t offset, ParseBitOffset(call.args[2]));
  ASSIGN_OR_RETURN(const Value value, StringOrEmpty(call, 1));
  return call.ReplyInteger(BitAt(value.bytes, offset));
}

Status SetBit(Call& call) {
  ASSIGN_OR_RETURN(const std::size_t offset, ParseBitOffset(call.args[2]));
  if (call.args[3] != "0" && call.args[3] != "1")
    return InvalidArgument("bit is not an integer or out of range");
  const unsigned bit = call.args[3] == "1" ? 1 : 0;
  ASSIGN_OR_RETURN(const Value value, StringOrEmpty(call, 1));
  call.reply.Integer(BitAt(value.bytes, offset));
  // If the bit already has the requested value, skip the write. An unnecessary write would abort
  // other clients' transactions that WATCH the key.
  if (offset / 8 < value.bytes.size() && BitAt(value.bytes, offset) == bit) return OkStatus();
  ASSIGN_OR_RETURN(std::string* const changed, PaddedCopy(call, value, offset / 8 + 1));
  SetBitAt(*changed, offset, bit);
  RETURN_IF_ERROR(call.Put(call.args[1], {*changed, value.expires_at_ms}));
  return call.Notify(kStringEvent, "setbit", call.args[1]);
}

Status BitCount(Call& call) {
  if (call.args.size() > 5) return SyntaxError();
  ASSIGN_OR_RETURN(const std::int64_t first, IntegerOr(call, 2, 0));
  ASSIGN_OR_RETURN(const std::int64_t last, IntegerOr(call, 3, -1));
  ASSIGN_OR_RETURN(const std::size_t unit, ParseUnit(call, 4));
  ASSIGN_OR_RETURN(const Value value, StringOrEmpty(call, 1));
  if (AreCrossed(first, last)) return call.ReplyInteger(0);
  return call.ReplyInteger(CountOnes(value.bytes, SelectBits(value.bytes, first, last, unit)));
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
  const IndexSpan span = SelectBits(value->bytes, first, last, unit);
  std::optional<std::size_t> found = FindBit(value->bytes, span, static_cast<unsigned>(bit));
  // Without an explicit end, the string counts as followed by zeros.
  if (!found && bit == 0 && call.args.size() < 5 && span.begin < span.end) found = span.end;
  return call.ReplyInteger(found ? static_cast<std::int64_t>(*found) : -1);
}

Status BitOp(Call& call) {
  if (!call.Is(1, "and") && !call.Is(1, "or") && !call.Is(1, "xor") && !call.Is(1, "not"))
    return SyntaxError();
  if (call.Is(1, "not") && call.args.size() != 4)
    return InvalidArgument("BITOP NOT must be called with a single source key.");
  ASSIGN_OR_RETURN(const std::string result, CombineSources(call));
  call.reply.Integer(std::ssize(result));
  const std::string_view destination = call.args[2];
  ASSIGN_OR_RETURN(const Found old, call.GetAny(2));
  if (old && (old->is_metadata || result.empty())) RETURN_IF_ERROR(call.Remove(destination, *old));
  if (result.empty()) return old ? call.Notify(kGenericEvent, "del", destination) : OkStatus();
  RETURN_IF_ERROR(call.Put(destination, {result}));
  return call.Notify(kStringEvent, "set", destination);
}

}  // namespace beachdb::service::bits
