// A row holds the key of a document, and the values with which a query filters and sorts without
// reading the document.
//
//   row   = string key, varint words, (varint field, string value)*
//   value = for NUMERIC, doubles of 8 bytes; for GEO, such longitudes and latitudes in turn;
//           for TAG and TEXT, the byte 1 and the first value as the document has it, or nothing if
//           the row does not hold that value
//
// A string is a varint size and the bytes. A field without a value is absent.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "beachdb/result.h"
#include "search/schema.h"

namespace beachdb::search {

// The value of one field in a row. It points into the row's bytes.
class RowValue {
 public:
  // A row holds no longer text. It also holds the text of a TEXT field only if that is SORTABLE.
  static constexpr std::size_t kTextBytesMax = 256;

  static std::string EncodeNumbers(const std::vector<double>& numbers);
  static std::string EncodeText(std::string_view text);

  explicit RowValue(std::string_view bytes) : bytes_(bytes) {}

  std::size_t number_count() const { return bytes_.size() / sizeof(double); }
  double number(std::size_t i) const { return LoadFixed<double>(&bytes_[i * sizeof(double)]); }
  // Returns nullopt if the caller must read the text from the document.
  std::optional<std::string_view> text() const {
    return bytes_.empty() ? std::nullopt : std::optional(bytes_.substr(1));
  }

 private:
  std::string_view bytes_;
};

// Lifetime: a row points into its encoded bytes.
class Row {
 public:
  // Return the start of a row, and append one field to it. The fields must ascend.
  static std::string Begin(std::string_view key, std::uint64_t words);
  static void Append(std::string& row, FieldNumber field, std::string_view value);

  // Returns kCorruption if the bytes are malformed.
  static Result<Row> Decode(std::string_view bytes);

  std::string_view key() const { return key_; }
  std::uint64_t words() const { return words_; }  // in all indexed TEXT fields
  // Returns nullopt if the document has no value for the field.
  std::optional<RowValue> Find(FieldNumber field) const;

 private:
  std::string_view key_;
  std::uint64_t words_ = 0;
  std::string_view fields_;
};

}  // namespace beachdb::search
