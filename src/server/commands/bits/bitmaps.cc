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
#include "commands/strings/string_editor.h"
#include "commands/strings/string_reader.h"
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
IndexSpan SelectBits(const types::String& string, std::int64_t first, std::int64_t last,
                     std::size_t unit) {
  const IndexSpan units = ClampIndexes(first, last, string.size() * 8 / unit);
  return {units.begin * unit, units.end * unit};
}

// Visits the pieces of the string that hold the bits in `span`. `visit` receives the position of a
// piece's first bit, the piece, and the part of `span` within it, and returns whether to continue.
template <typename Visitor>
Status VisitBits(const types::String& string, IndexSpan span, Visitor visit) {
  return string.Visit(span.begin / 8, (span.end + 7) / 8,
                      [&](std::uint64_t offset, std::string_view bytes) {
                        const std::size_t first = offset * 8;
                        return visit(first, bytes,
                                     IndexSpan{std::max(span.begin, first) - first,
                                               std::min(span.end - first, bytes.size() * 8)});
                      });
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

// Returns the result of BITOP. A source that is shorter than the longest one counts as padded with
// zeros.
Result<std::string> CombineSources(Call& call) {
  constexpr std::size_t kFirstSource = 3;
  const bool intersects = call.Is(1, "and");
  const bool unites = call.Is(1, "or");
  std::string result;
  const auto combine = [&](std::uint64_t offset, std::string_view bytes) {
    if (intersects) {
      CombineBytes(&result[offset], bytes, std::bit_and());
    } else if (unites) {
      CombineBytes(&result[offset], bytes, std::bit_or());
    } else {
      CombineBytes(&result[offset], bytes, std::bit_xor());
    }
    return true;
  };
  std::size_t shortest = SIZE_MAX;
  for (std::size_t i = kFirstSource; i < call.args.size(); ++i) {
    ASSIGN_OR_RETURN(const types::String source, OpenString(call, i));
    shortest = std::min<std::size_t>(shortest, source.size());
    if (source.size() > result.size()) {
      RETURN_IF_ERROR(call.Spend(source.size() - result.size()));
      RETURN_IF_ERROR(call.records().Hold(source.size() - result.size()));
      // NOT is computed as XOR with ones.
      result.resize(source.size(), intersects || call.Is(1, "not") ? '\xff' : '\0');
    }
    RETURN_IF_ERROR(source.Visit(0, source.size(), combine));
  }
  if (intersects) std::fill_n(result.data() + shortest, result.size() - shortest, '\0');
  return result;
}

}  // namespace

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
  RETURN_IF_ERROR(VisitBits(string, SelectBits(string, first, last, unit),
                            [&](std::size_t /*start*/, std::string_view bytes, IndexSpan part) {
                              count += CountOnes(bytes, part);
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
  if (!call.Is(1, "and") && !call.Is(1, "or") && !call.Is(1, "xor") && !call.Is(1, "not"))
    return SyntaxError();
  if (call.Is(1, "not") && call.args.size() != 4)
    return InvalidArgument("BITOP NOT must be called with a single source key.");
  ASSIGN_OR_RETURN(const std::string result, CombineSources(call));
  call.reply.Integer(std::ssize(result));
  const std::string_view destination = call.args[2];
  ASSIGN_OR_RETURN(const Found old, call.Inspect(2));
  if (old && (old->is_metadata || result.empty())) RETURN_IF_ERROR(call.Remove(destination, *old));
  if (result.empty()) return old ? call.Notify(kGenericEvent, "del", destination) : OkStatus();
  RETURN_IF_ERROR(call.Put(destination, {result}));
  return call.Notify(kStringEvent, "set", destination);
}

}  // namespace beachdb::service::bits
