#include "search/row.h"

#include <bit>

#include "search/index_keys.h"
#include "types/metadata.h"

namespace beachdb::search {
namespace {

bool TakeRowField(std::string_view& fields, std::uint32_t& field, std::string_view& value) {
  return GetVarint32(fields, field) && types::GetPackedString(fields, value);
}

}  // namespace

std::string RowValue::EncodeNumbers(const std::vector<double>& numbers) {
  std::string bytes;
  for (const double number : numbers) PutFixed64(bytes, std::bit_cast<std::uint64_t>(number));
  return bytes;
}

std::string RowValue::EncodeText(std::string_view text) {
  return text.size() > kTextBytesMax ? std::string() : std::string("\1").append(text);
}

std::string Row::Begin(std::string_view key, std::uint64_t words) {
  std::string row;
  PutLengthPrefixed(row, key);
  PutVarint64(row, words);
  return row;
}

void Row::Append(std::string& row, FieldNumber field, std::string_view value) {
  PutVarint32(row, field);
  PutLengthPrefixed(row, value);
}

Result<Row> Row::Decode(std::string_view bytes) {
  Row row;
  if (!types::GetPackedString(bytes, row.key_) || !GetVarint64(bytes, row.words_))
    return DamagedIndex("a row");
  row.fields_ = bytes;
  std::uint32_t field = 0;
  for (std::string_view value; !bytes.empty();) {
    if (!TakeRowField(bytes, field, value)) return DamagedIndex("a row");
  }
  return row;
}

std::optional<RowValue> Row::Find(FieldNumber field) const {
  std::string_view value;
  std::uint32_t found = 0;
  for (std::string_view rest = fields_; TakeRowField(rest, found, value) && found <= field;) {
    if (found == field) return RowValue(value);
  }
  return std::nullopt;
}

}  // namespace beachdb::search
