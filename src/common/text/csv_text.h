// Reads and writes CSV (RFC 4180) as spreadsheets and databases export it. Fields are separated by
// commas, semicolons, tabs or vertical bars. A field that contains one of these, a quote or a line
// break is enclosed in quotes, and each quote inside it is doubled.
//
// A spreadsheet evaluates a field that starts with =, +, - or @ as a formula, which is dangerous
// for untrusted data (CSV injection). The writer therefore puts an apostrophe before such a field
// unless it is a negative number, and CsvMeaning removes the apostrophe again.
//
// CsvRecord is not thread-safe.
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

// Returns the key and the value as one CSV row, in the column order of kCsvHeader and without a
// trailing newline. Returns kInvalidArgument if the key or value is binary data, which CSV cannot
// represent.
Result<std::string> ToCsvLine(std::string_view key, std::string_view value);

// Parses one CSV record into its fields. A record can span several lines.
class CsvRecord {
 public:
  explicit CsvRecord(char separator) : separator_(separator) {}

  // Parses the next line, given without its newline. Returns true if the line completes the record.
  bool AddLine(std::string_view line);
  void Clear();

  const std::vector<std::string>& fields() const { return fields_; }
  // Returns whether all fields are empty. Spreadsheets often export such rows.
  bool blank() const;
  // Returns true if some field has text after its closing quote. In that case, the field's opening
  // quote was probably meant as an ordinary character. The parser may then have wrongly included
  // the following rows in the field.
  bool has_stray_quote() const { return stray_quote_; }

 private:
  char separator_;
  std::vector<std::string> fields_;
  bool quoted_ = false;  // true while inside a quoted field
  bool stray_quote_ = false;
};

// Returns `field` without the apostrophe that ToCsvLine adds to prevent formula evaluation.
std::string_view CsvMeaning(std::string_view field);

// Identifies the CSV columns that hold the keys and the values.
struct CsvColumns {
  char separator = ',';
  std::size_t key = 0;
  std::size_t value = 1;
  std::size_t count = 2;   // total number of columns
  bool whole_row = false;  // if true, the value is the text of the whole row
};

// Parses the header line of a CSV file to find the separator, the key column and the value column.
// `key` and `value` are the names of those columns. If `value` is empty, the column named "value"
// is used. If `value` is empty and no column has that name, the whole row becomes the value.
// Returns kInvalidArgument if a column name is missing from the header or appears twice. The error
// message lists the header's columns.
Result<CsvColumns> ColumnsByName(std::string_view header, std::string_view key,
                                 std::string_view value,
                                 std::string_view separators = kCsvSeparators);
// Finds the separator from the first line of a file that has no header. Returns kInvalidArgument
// unless exactly one separator splits the line into two columns.
Result<CsvColumns> FirstTwoColumns(std::string_view line,
                                   std::string_view separators = kCsvSeparators);
// Finds the separator and the key and value columns of a CSV file that has no header. `key` and
// `value` are column numbers, counted from 1. If `value` is empty, the whole row becomes the value.
Result<CsvColumns> ColumnsByNumber(std::string_view line, std::string_view key,
                                   std::string_view value, std::string_view separators);

}  // namespace beachdb
