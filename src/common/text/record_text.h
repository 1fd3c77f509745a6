// Converts between a key-value record and one line of TSV or JSON. `beach scan` writes these
// formats and `beach load` reads them. Every key and value survives the round trip.
//
//   TSV     KEY <tab> VALUE. Tab, newline, carriage return and backslash are escaped as \t, \n, \r
//           and \\. A zero byte and each byte that is not part of valid UTF-8 are written as \xHH,
//           so a line is always text. TSV cannot store an expiry time.
//   JSONL   {"key":"conch","value":"spiral"}. Bytes that are not valid UTF-8 are written as base64,
//           with "_base64" added to the field name: {"key_base64":"/w==","value":""}.
//           A value with a TTL has its expiry time in seconds, such as "expires_at":9. If that time
//           is not a whole second, the record also has the exact time: "expires_at_ms":8500.
//
// The parser of JSONL is in tools/import/json_line.h. The parsers accept a line entirely or not at
// all. They return kInvalidArgument with what was expected and what was found.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/options.h"
#include "beachdb/result.h"

namespace beachdb {

// The maximum length of the JSON line or CSV row for one record, in bytes. Escaping can double the
// size of the largest key and value, and 64 more bytes cover the surrounding syntax.
inline constexpr std::size_t kRecordLineMax = 2 * (kMaxKeySize + kMaxValueSize) + 64;
// The same limits for a TSV key and a TSV line, in which one byte can take four characters.
inline constexpr std::size_t kTsvKeyMax = 4 * kMaxKeySize;
inline constexpr std::size_t kTsvLineMax = 2 * kRecordLineMax;

struct TextRecord {
  std::string key;
  std::string value;
  std::optional<std::uint64_t> expires_at;
  // The expiry time in milliseconds. If it is set, it is used instead of expires_at, which is in
  // seconds.
  std::optional<std::uint64_t> expires_at_ms = {};
  bool value_is_null = false;  // true if `value` is the text of a JSON null
};

// Returns the error of a parser.
Error Expected(std::string_view what, std::string_view found);

std::string TsvEscape(std::string_view bytes);
Result<std::string> TsvUnescape(std::string_view text);

// These two functions return whether a field of a TSV line was probably written for other rules:
// it is in quotes, or it starts like C:\new, whose backslash is not meant as an escape.
bool IsQuotedField(std::string_view field);
bool IsWindowsPath(std::string_view field);

// Returns the record as a TSV line, without a trailing newline. The opening quote of a quoted key
// and the colon of an apparent path are written as \xHH, so neither function above matches them.
std::string ToTsvLine(std::string_view key, std::string_view value);
Result<TextRecord> ParseTsvLine(std::string_view line);

// Returns the record as a JSON line, without a trailing newline. `expires_at` is the expiry time in
// seconds, or 0 if the value does not expire. `expires_at_ms` is the exact expiry time if that is
// not a whole second, and 0 otherwise. Use MillisecondEnd to compute it.
std::string ToJsonLine(std::string_view key, std::string_view value, std::uint64_t expires_at,
                       std::uint64_t expires_at_ms = 0);
// Computes the `expires_at_ms` argument for ToJsonLine from an expiry time in milliseconds. Returns
// the time unchanged if it includes a fraction of a second. Returns 0, which omits the field, if
// the time is a whole number of seconds or is UINT64_MAX.
inline std::uint64_t MillisecondEnd(std::uint64_t expires_at_ms) {
  return expires_at_ms % 1000 != 0 && expires_at_ms != UINT64_MAX ? expires_at_ms : 0;
}

}  // namespace beachdb
