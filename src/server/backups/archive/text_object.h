// The syntax that the text objects and the names of an archive share.
//
//   <label> <version>\n
//   <name> <value>\n ...
//   end <8 hex digits: CRC-32C of everything before this line>\n
//
// Every value has exactly one valid spelling.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "archive/names.h"
#include "beachdb/result.h"

namespace beachdb::archive {

// The version of each kind of text object that does not name its own.
inline constexpr std::uint64_t kTextObjectVersion = 1;

// Parses a decimal number without leading zeros.
std::optional<std::uint64_t> ParsePlainNumber(std::string_view text);
// Parses exactly 20 decimal digits.
std::optional<std::uint64_t> ParsePaddedNumber(std::string_view text);
// Parses exactly `digits` lower-case hex digits.
std::optional<std::uint64_t> ParseHexDigits(std::string_view text, std::size_t digits);
// Removes and returns the text before the next `separator`, and removes the separator too. Without
// a separator, it returns an empty string and leaves `text` unchanged.
std::string_view TakeField(std::string_view& text, char separator);

// Returns the first three lines of a text object, which hold the version, the timeline and the log.
std::string BeginTextObject(std::string_view label, LogId log,
                            std::uint64_t version = kTextObjectVersion);
// Returns `text` followed by the line with its checksum.
std::string EndTextObject(std::string text);

// Reads the lines of a text object in order. The text must outlive the reader.
class TextObjectReader {
 public:
  // Checks the last line, and reads the first three. Returns kNotSupported for a newer version.
  // All other errors of this class are kCorruption.
  static Result<TextObjectReader> Open(std::string_view text, std::string_view label,
                                       std::uint64_t version_max = kTextObjectVersion);

  std::uint64_t version() const { return version_; }
  LogId log() const { return log_; }
  bool at_end() const { return text_.empty(); }
  // Returns whether the next line starts with `name`.
  bool is_at(std::string_view name) const { return text_.starts_with(name); }
  // Reads a line that starts with `name` and a space, and returns the rest of it.
  Result<std::string_view> Take(std::string_view name);
  Result<std::uint64_t> TakeNumber(std::string_view name);
  // Returns the error for the latest line, which should have held `wanted`.
  Error Malformed(std::string_view wanted) const;

 private:
  explicit TextObjectReader(std::string_view text) : text_(text) {}

  std::string_view text_;
  std::string_view line_;
  int line_number_ = 0;
  std::uint64_t version_ = 0;
  LogId log_;
};

}  // namespace beachdb::archive
