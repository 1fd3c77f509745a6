#include "text/csv_text.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/find_byte.h"
#include "base/strings.h"
#include "base/try.h"
#include "base/utf8.h"

namespace beachdb {
namespace {

std::vector<std::string> FieldsOf(std::string_view line, char separator) {
  CsvRecord record(separator);
  record.AddLine(line);
  return record.fields();
}

// Returns true if a spreadsheet would evaluate `field` as a formula. The CSV writer escapes such a
// field by putting an apostrophe in front. This function ignores leading apostrophes, so that a
// field such as '=1 is escaped too. Otherwise the CSV reader could not distinguish the literal text
// '=1 from the escaped form of =1.
bool IsComputed(std::string_view field) {
  constexpr std::string_view kSigns = "=+-@\t\r";
  const std::size_t first = field.find_first_not_of('\'');
  if (first == std::string_view::npos || kSigns.find(field[first]) == std::string_view::npos) {
    return false;
  }
  const bool is_number = first == 0 && field.size() > 1 && field[0] == '-' &&
                         field.find_first_not_of("0123456789.", 1) == std::string_view::npos;
  return !is_number;
}

Result<std::string> ToField(std::string_view text) {
  const bool has_controls = HasByte(
      text, [](auto c) { return (c >= 0) & (c < ' ') & (c != '\t') & (c != '\n') & (c != '\r'); });
  if (has_controls || !IsUtf8(text)) {
    return Error(
        Code::kInvalidArgument,
        fmt::format("'{}' is binary data, which CSV cannot hold: use --format jsonl or tsv",
                    EscapeBytes(text)));
  }
  const auto is_special = [](auto c) {
    return (c == ',') | (c == ';') | (c == '|') | (c == '"') | ((c >= 0) & (c < ' '));
  };
  std::string field = IsComputed(text) ? "'" : "";
  if (!HasByte(text, is_special) && !text.starts_with(' ') && !text.ends_with(' '))
    return std::move(field.append(text));
  field.insert(0, 1, '"');
  for (std::size_t quote = 0; (quote = text.find('"')) != std::string_view::npos;) {
    field.append(text.substr(0, quote + 1)) += '"';
    text.remove_prefix(quote + 1);
  }
  return std::move(field.append(text) += '"');
}

// Normalizes a column name for comparison, by trimming spaces and converting ASCII letters to lower
// case.
std::string Folded(std::string_view name) {
  const std::size_t begin = name.find_first_not_of(' ');
  if (begin == std::string_view::npos) return {};
  std::string folded(name.substr(begin, name.find_last_not_of(' ') + 1 - begin));
  for (char& c : folded) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return folded;
}

// Returns the index of the column named `wanted`, or nullopt if there is none or more than one.
std::optional<std::size_t> ColumnOf(const std::vector<std::string>& names,
                                    std::string_view wanted) {
  std::optional<std::size_t> found;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (Folded(names[i]) != Folded(wanted)) continue;
    if (found) return std::nullopt;
    found = i;
  }
  return found;
}

}  // namespace

Result<std::string> ToCsvLine(std::string_view key, std::string_view value) {
  ASSIGN_OR_RETURN(const std::string first, ToField(key));
  ASSIGN_OR_RETURN(const std::string second, ToField(value));
  return first + "," + second;
}

std::string_view CsvMeaning(std::string_view field) {
  if (field.starts_with('\'') && IsComputed(field.substr(1))) field.remove_prefix(1);
  return field;
}

bool CsvRecord::AddLine(std::string_view line) {
  if (quoted_) {
    fields_.back() += '\n';
  } else {
    fields_.emplace_back();
  }
  bool at_begin = !quoted_;  // true at the start of a field
  bool closed = false;       // true after the field's closing quote
  for (std::size_t i = 0; i < line.size(); ++i) {
    if (!at_begin && !closed) {
      // The last byte may be the CR of a CRLF line ending.
      const char end = quoted_ ? '"' : separator_;
      const std::size_t size = std::min(line.find(end, i), line.size() - 1) - i;
      fields_.back() += line.substr(i, size);
      i += size;
    }
    const char c = line[i];
    if (quoted_) {
      if (c != '"') {
        fields_.back() += c;
      } else if (i + 1 < line.size() && line[i + 1] == '"') {
        fields_.back() += line[++i];
      } else {
        quoted_ = false;
        closed = true;
      }
    } else if (c == separator_) {
      fields_.emplace_back();
      at_begin = true;
      closed = false;
      continue;
    } else if (closed) {
      stray_quote_ = stray_quote_ || (c != ' ' && c != '\r');
    } else if (c == '"' && at_begin) {
      fields_.back().clear();  // drop the spaces that some programs write after a separator
      quoted_ = true;
    } else if (c != '\r' || i + 1 < line.size()) {  // drop the CR of a CRLF line ending
      fields_.back() += c;
    }
    at_begin = at_begin && c == ' ';
  }
  return !quoted_;
}

void CsvRecord::Clear() {
  fields_.clear();
  stray_quote_ = false;
  quoted_ = false;
}

bool CsvRecord::blank() const {
  if (fields_.size() == 1 && fields_[0].find_first_not_of(' ') == std::string::npos) return true;
  return std::all_of(fields_.begin(), fields_.end(),
                     [](const std::string& f) { return f.empty(); });
}

Result<CsvColumns> ColumnsByName(std::string_view header, std::string_view key,
                                 std::string_view value, std::string_view separators) {
  const bool may_be_row = value.empty();
  if (may_be_row) value = "value";
  std::vector<std::string> most;
  for (const char separator : separators) {
    const std::vector<std::string> names = FieldsOf(header, separator);
    if (names.size() > most.size()) most = names;
    const auto key_column = ColumnOf(names, key);
    const auto value_column = ColumnOf(names, value);
    if (key_column && value_column && key_column != value_column) {
      return CsvColumns{separator, *key_column, *value_column, names.size()};
    }
    if (key_column && may_be_row && names.size() > 1) {
      return CsvColumns{separator, *key_column, *key_column, names.size(), true};
    }
  }
  std::string shown;
  for (const std::string& name : most) shown += (shown.empty() ? "" : ", ") + EscapeBytes(name, 40);
  return Error(
      Code::kInvalidArgument,
      fmt::format(
          "expected a header line with one column '{}' and one column '{}', found {}: choose the "
          "columns with --key and --value, or pass --no-header if the first line is a record",
          EscapeBytes(key), EscapeBytes(value), shown.substr(0, 400)));
}

Result<CsvColumns> FirstTwoColumns(std::string_view line, std::string_view separators) {
  std::optional<CsvColumns> found;
  std::size_t most = 0;
  for (const char separator : separators) {
    const std::vector<std::string> fields = FieldsOf(line, separator);
    most = std::max(most, fields.size());
    // Reject this candidate separator unless it splits the line into exactly two fields. Also
    // reject the separator if only one of the fields ends in a quote, which suggests that the split
    // is inside a quoted field.
    if (fields.size() != 2 || fields[0].ends_with('"') != fields[1].ends_with('"')) continue;
    if (found) {
      return Error(Code::kInvalidArgument,
                   "the separator of the two columns is not clear: name it with --separator");
    }
    found = CsvColumns{separator, 0, 1, 2};
  }
  if (found) return *found;
  return Error(Code::kInvalidArgument,
               fmt::format("expected a key and a value, found {}: choose the columns by number, as "
                           "in --key 1 --value 2",
                           most == 1 ? "one column" : fmt::format("{} columns", most)));
}

Result<CsvColumns> ColumnsByNumber(std::string_view line, std::string_view key,
                                   std::string_view value, std::string_view separators) {
  CsvColumns columns{.count = 0, .whole_row = value.empty()};
  for (const char separator : separators) {
    const std::size_t count = FieldsOf(line, separator).size();
    if (count > 1 && columns.count > 1) {
      return Error(Code::kInvalidArgument,
                   "the separator of the columns is not clear: name it with --separator");
    }
    if (count <= columns.count) continue;
    columns.count = count;
    columns.separator = separator;
  }
  const auto index_of = [&columns](std::string_view text) -> Result<std::size_t> {
    std::size_t number = 0;
    const auto parsed = std::from_chars(text.begin(), text.end(), number);
    if (parsed.ptr == text.end() && number >= 1 && number <= columns.count) return number - 1;
    return Error(
        Code::kInvalidArgument,
        fmt::format(
            "with --no-header, --key and --value are column numbers from 1 to {}, found '{}'",
            columns.count, EscapeBytes(text)));
  };
  ASSIGN_OR_RETURN(columns.key, index_of(key));
  ASSIGN_OR_RETURN(columns.value, index_of(value.empty() ? key : value));
  return columns;
}

}  // namespace beachdb
