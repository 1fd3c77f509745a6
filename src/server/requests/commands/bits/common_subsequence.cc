// Implements LCS, which finds the longest common subsequence of two strings.
//
// Let L(i, j) be the length of that subsequence for the first i bytes of `a` and the first j bytes
// of `b`. Neighbouring entries of a row differ by at most 1, so a row is stored as one bit for each
// entry, and one addition computes 64 entries. The method is from Crochemore, Iliopoulos, Pinzon
// and Reid, "A fast and practical bit-vector algorithm for the longest common subsequence problem".
#include <bit>
#include <string>
#include <vector>

#include "base/try.h"
#include "commands/option_parser.h"
#include "commands/strings/string_reader.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

struct LcsOptions {
  bool length_only = false;
  bool indexes = false;
  bool with_match_length = false;
  std::int64_t match_length_min = 0;
};

Result<LcsOptions> ParseLcsOptions(const Call& call) {
  LcsOptions parsed;
  for (OptionParser options(call.args, 3); !options.done();) {
    if (options.TakeFlag("len")) {
      parsed.length_only = true;
    } else if (options.TakeFlag("idx")) {
      parsed.indexes = true;
    } else if (options.TakeFlag("withmatchlen")) {
      parsed.with_match_length = true;
    } else if (options.TakeValue("minmatchlen")) {
      ASSIGN_OR_RETURN(parsed.match_length_min, call.Integer(options.index()));
    } else {
      return SyntaxError();
    }
  }
  if (parsed.length_only && parsed.indexes)
    return InvalidArgument("If you want both the length and indexes, please just use IDX.");
  return parsed;
}

// The last rows of L. Bit j - 1 of row i is 0 if L(i, j) is greater than L(i, j - 1).
class LcsTable {
 public:
  // Computes all rows, and keeps the last `rows` of them. REQUIRES: rows > 0.
  static Result<LcsTable> Compute(Call& call, std::string_view a, std::string_view b,
                                  std::size_t rows) {
    constexpr std::size_t kByteValues = 256;
    constexpr std::uint64_t kWordWork = 4;
    const std::size_t words = b.size() / 64 + 1;
    RETURN_IF_ERROR(call.Spend((a.size() + kByteValues) * (words + 2) * kWordWork));
    RETURN_IF_ERROR(call.records().Hold((rows + kByteValues) * words * sizeof(std::uint64_t)));
    // For each byte value, `positions` has a row that marks where `b` has that value.
    std::vector<std::uint64_t> positions(kByteValues * words);
    for (std::size_t j = 0; j < b.size(); ++j)
      positions[static_cast<unsigned char>(b[j]) * words + j / 64] |= std::uint64_t{1} << j % 64;

    LcsTable table(rows, words);
    for (std::size_t i = 0; i < a.size(); ++i) {
      const std::uint64_t* const equal = &positions[static_cast<unsigned char>(a[i]) * words];
      const std::uint64_t* const above = &table.bits_[table.RowStart(i)];
      std::uint64_t* const row = &table.bits_[table.RowStart(i + 1)];
      std::uint64_t carry = 0;
      for (std::size_t w = 0; w < words; ++w) {
        const std::uint64_t partial = above[w] + (above[w] & equal[w]);
        const std::uint64_t sum = partial + carry;
        carry = partial < above[w] || sum < partial ? 1 : 0;
        row[w] = sum | (above[w] & ~equal[w]);
      }
    }
    return table;
  }

  // Returns the last entry of row i.
  std::size_t Length(std::size_t i) const {
    std::size_t length = 0;
    for (std::size_t w = 0; w < words_; ++w) length += std::popcount(~bits_[RowStart(i) + w]);
    return length;
  }
  // Returns whether L(i, j) is greater than L(i, j - 1).
  bool Grows(std::size_t i, std::size_t j) const {
    return (bits_[RowStart(i) + (j - 1) / 64] >> (j - 1) % 64 & 1) == 0;
  }

 private:
  LcsTable(std::size_t rows, std::size_t words)
      : rows_(rows), words_(words), bits_(rows * words, UINT64_MAX) {}
  std::size_t RowStart(std::size_t i) const { return i % rows_ * words_; }

  std::size_t rows_;
  std::size_t words_;
  std::vector<std::uint64_t> bits_;
};

// Calls visit(start in a, start in b, length) for each contiguous part of the subsequence, from the
// last to the first. Among several longest subsequences, it chooses the same one as Redis.
template <typename Visitor>
void VisitMatches(const LcsTable& table, std::string_view a, std::string_view b, Visitor visit) {
  for (std::size_t i = a.size(), j = b.size(); i > 0 && j > 0;) {
    std::size_t length = 0;
    for (; i > 0 && j > 0 && a[i - 1] == b[j - 1]; --i, --j) ++length;
    if (length > 0) {
      visit(i, j, length);
    } else if (table.Grows(i, j)) {
      --i;
    } else {
      --j;
    }
  }
}

Status ReplyMatches(Call& call, const LcsTable& table, std::string_view a, std::string_view b,
                    const LcsOptions& options) {
  protocol::Reply& reply = call.reply;
  const std::size_t mark = reply.Map(2).Bytes("matches").mark();
  std::size_t count = 0;
  VisitMatches(table, a, b, [&](std::size_t in_a, std::size_t in_b, std::size_t size) {
    const auto length = static_cast<std::int64_t>(size);
    if (length < options.match_length_min) return;
    reply.Array(options.with_match_length ? 3 : 2);
    for (const std::size_t position : {in_a, in_b}) {
      const auto start = static_cast<std::int64_t>(position);
      reply.Array(2).Integer(start).Integer(start + length - 1);
    }
    if (options.with_match_length) reply.Integer(length);
    ++count;
  });
  reply.EncloseSince(mark, count);
  reply.Bytes("len");
  return call.ReplyInteger(static_cast<std::int64_t>(table.Length(a.size())));
}

// Returns a copy of the string under the key in argument i, because reading the chunks of one
// operand would invalidate a view of the other.
Result<std::string> CopyLcsOperand(Call& call, std::size_t i) {
  ASSIGN_OR_RETURN(const Found stored, call.GetAny(i));
  StringReader reader(call);
  ASSIGN_OR_RETURN(const Found value, reader.Resolve(call.args[i], stored));
  if (!value) return std::string();
  if (value->is_metadata) return InvalidArgument("The specified keys must contain string values");
  RETURN_IF_ERROR(call.records().Hold(value->bytes.size()));
  return std::string(value->bytes);
}

Status Lcs(Call& call) {
  ASSIGN_OR_RETURN(const std::string a, CopyLcsOperand(call, 1));
  ASSIGN_OR_RETURN(const std::string b, CopyLcsOperand(call, 2));
  ASSIGN_OR_RETURN(const LcsOptions options, ParseLcsOptions(call));
  ASSIGN_OR_RETURN(const LcsTable table,
                   LcsTable::Compute(call, a, b, options.length_only ? 1 : a.size() + 1));
  if (options.indexes) return ReplyMatches(call, table, a, b, options);
  std::size_t unfilled = table.Length(a.size());
  if (options.length_only) return call.ReplyInteger(static_cast<std::int64_t>(unfilled));
  std::string common(unfilled, '\0');
  VisitMatches(table, a, b, [&](std::size_t in_a, std::size_t /*in_b*/, std::size_t length) {
    unfilled -= length;
    a.copy(&common[unfilled], length, in_a);
  });
  return call.ReplyValue(Value{common});
}

}  // namespace

std::span<const CommandRow> SubsequenceCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "lcs", .arity = -3, .route = kRead, .keys = kTwoKeys, .run = Lcs},
       {.syntax = "key1 key2 [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]",
        .summary = "Finds the longest common subsequence of two values.",
        .cost = "O(a * b / 64) for values of a and b bytes",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
