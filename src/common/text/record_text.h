// Converts between a key-value record and one line of TSV or JSON. `beach scan` writes these
// formats and `beach load` reads them. Every key and value survives the round trip.
//
//   TSV     KEY <tab> VALUE. Tab, newline, carriage return and backslash are escaped as \t, \n, \r
//           and \\, and all other bytes are written unchanged. TSV cannot store an expiry time.
//   JSONL   {"key":"conch","value":"spiral"}. Bytes that are not valid UTF-8 are written as base64,
//           with "_base64" added to the field name: {"key_base64":"/w==","value":""}.
//           A value with a TTL has its expiry time in seconds, such as "expires_at":9. If that time
//           is not a whole second, the record also has the exact time: "expires_at_ms":8500.
//
// ToTsvLine and ToJsonLine return at most kRecordLineMax bytes for any valid record. The parsers
// accept a line entirely or not at all. They return kInvalidArgument with what was expected and
// what was found.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/options.h"
#include "beachdb/result.h"

namespace beachdb {

// The maximum line length. It allows two characters for each byte of the largest key and value,
// plus the syntax around them.
inline constexpr std::size_t kRecordLineMax = 2 * (kMaxKeySize + kMaxValueSize) + 64;

struct TextRecord {
  std::string key;
  std::string value;
  std::optional<std::uint64_t> expires_at;
  std::optional<std::uint64_t> expires_at_ms = {};  // takes precedence over expires_at
};

std::string TsvEscape(std::string_view bytes);
Result<std::string> TsvUnescape(std::string_view text);

// Returns the record as a TSV line, without a trailing newline.
std::string ToTsvLine(std::string_view key, std::string_view value);
Result<TextRecord> ParseTsvLine(std::string_view line);

// Returns the record as a JSON line, without a trailing newline. `expires_at` is 0 if the value
// does not expire. `expires_at_ms` should be the result of MillisecondEnd.
std::string ToJsonLine(std::string_view key, std::string_view value, std::uint64_t expires_at,
                       std::uint64_t expires_at_ms = 0);
// Returns `expires_at_ms` if whole seconds cannot represent it, and 0 otherwise.
inline std::uint64_t MillisecondEnd(std::uint64_t expires_at_ms) {
  return expires_at_ms % 1000 != 0 && expires_at_ms != UINT64_MAX ? expires_at_ms : 0;
}
Result<TextRecord> ParseJsonLine(std::string_view line);

// Names the fields that hold the key and the value in a JSON object from another program.
struct JsonFields {
  std::string key;
  std::string value;  // if empty, the value is the original text of the whole object
};
Result<TextRecord> ParseJsonObject(std::string_view line, const JsonFields& fields);

}  // namespace beachdb
