#include "commands/bits/bit_operations.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <functional>
#include <string_view>

#include "base/try.h"
#include "commands/strings/string_reader.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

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

}  // namespace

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

}  // namespace beachdb::service
