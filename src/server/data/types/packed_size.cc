#include "types/packed_size.h"

#include <bit>
#include <cmath>
#include <optional>

#include "types/hash/member_table.h"
#include "types/sorted_set/sort_key.h"

namespace beachdb::types {
namespace {

std::optional<std::int64_t> IntegerInText(std::string_view text) {
  return text.size() <= kIntegerTextBytesMax ? IntegerOfMember(text) : std::nullopt;
}

// Returns the fewest bytes that hold the number in two's complement.
std::uint64_t IntegerWidth(std::int64_t number) {
  return std::bit_width(static_cast<std::uint64_t>(number < 0 ? ~number : number)) / 8 + 1;
}

}  // namespace

bool IsIntegerText(std::string_view text) { return IntegerInText(text).has_value(); }

std::uint64_t PackedStringSize(Type type, std::string_view text) {
  // An intset stores no lengths. A stream's lengths are left out because it may have many short
  // fields, with which it would count more than its stored bytes.
  const std::uint64_t length_bytes = type == Type::kSet || type == Type::kStream ? 0 : 1;
  const std::optional<std::int64_t> number = IntegerInText(text);
  return length_bytes + (number ? IntegerWidth(*number) : text.size());
}

std::uint64_t PackedScoreSize(double score) {
  // Redis stores any other score as text, of which the shortest are like "1.5".
  constexpr std::uint64_t kTextScoreBytes = 5;
  const bool is_integer = std::abs(score) < 0x1p52 && score == std::trunc(score);
  return is_integer ? 1 + IntegerWidth(static_cast<std::int64_t>(score)) : kTextScoreBytes;
}

std::uint64_t PackedRecordSize(const Record& record) {
  // Redis keeps an integer in the place of the pointer to a value.
  if (!record.is_metadata) return IsIntegerText(record.value) ? 0 : record.value.size();
  std::string_view payload = record.value;
  const Result<Metadata> metadata = DecodeMetadataHeader(payload);
  if (!metadata.ok()) return record.value.size();
  if (metadata->id != 0) return 0;
  const Type type = metadata->type;
  if (type > Type::kSortedSet) return payload.size();
  std::uint64_t bytes = 0;
  for (std::string_view text; GetPackedString(payload, text);) {
    if (type == Type::kSortedSet && text.size() >= kScoreSize) {
      bytes += PackedScoreSize(ScoreOfSortKey(text));
      text = MemberOfSortKey(text);
    }
    bytes += PackedStringSize(type, text);
  }
  return bytes + payload.size();
}

}  // namespace beachdb::types
