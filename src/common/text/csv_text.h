// Tables as spreadsheets and databases save them (RFC 4180): fields between commas, semicolons,
// tabs or bars; one that holds such a character, a quote or a line end stands in quotes, and a
// quote in it is doubled.
//
// A spreadsheet computes what begins with = + - or @, a text of somebody else perhaps. So what we
// write has an apostrophe in front of such fields, other than numbers, and takes it away when it
// reads.
//
// Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"

namespace beachdb {

inline constexpr std::string_view kCsvSeparators = ",;\t|";

inline constexpr std::string_view kCsvHeader = "key,value";

// A record below that header, without a line feed at the end. kInvalidArgument: it is no text,
// which a table cannot hold.
Result<std::string> ToCsvLine(std::string_view key, std::string_view value);

// The fields of one record, which may take several lines.
class CsvRecord {
 public:
  explicit CsvRecord(char separator) : separator_(separator) {}

  // Adds a line, without its line feed. True: the record ends with it.
  bool AddLine(std::string_view line);
  void Clear();

  const std::vector<std::string>& fields() const { return fields_; }
  // Spreadsheets leave such rows behind: no field has anything in it.
  bool blank() const;
  // Returns whether text follows the closing quote of a field. The opening quote was then probably
  // meant literally, and the field may have swallowed other rows.
  bool has_stray_quote() const { return stray_quote_; }

 private:
  char separator_;
  std::vector<std::string> fields_;
  bool quoted_ = false;  // a field that began with a quote has not ended
  bool stray_quote_ = false;
};

// What a field says, without the apostrophe of ToCsvLine.
std::string_view CsvMeaning(std::string_view field);

// Which columns of a table are the keys and the values.
struct CsvColumns {
  char separator = ',';
  std::size_t key = 0;
  std::size_t value = 1;
  std::size_t count = 2;   // of the table
  bool whole_row = false;  // the value is the text of the row
};

// By the line above the table; `key` and `value` are the names that are wanted, "key" and "value"
// by themselves. kInvalidArgument: they are not there, or there twice; names those that are.
// If `value` is empty, the value is the column "value", or the whole row if there is none.
Result<CsvColumns> ColumnsByName(std::string_view header, std::string_view key,
                                 std::string_view value,
                                 std::string_view separators = kCsvSeparators);
// Of a table without such a line, by its first one. kInvalidArgument: it has not two columns.
Result<CsvColumns> FirstTwoColumns(std::string_view line,
                                   std::string_view separators = kCsvSeparators);
// Finds the columns of a table without a header by their numbers, which start at 1. If `value` is
// empty, the value is the whole row.
Result<CsvColumns> ColumnsByNumber(std::string_view line, std::string_view key,
                                   std::string_view value, std::string_view separators);

}  // namespace beachdb
