// One record as one line of text, both ways: TSV and JSON lines, what `beach scan` writes and
// `beach load` reads. Any key and value survives the round trip.
//
//   TSV     KEY <tab> VALUE, where \t \n \r \\ stand for tab, newline, carriage return, backslash;
//           all other bytes stand for themselves
//   JSONL   {"key":"conch","value":"spiral"}; bytes that are no UTF-8 stand as base64 under the
//           name with "_base64" added: {"key_base64":"/w==","value":""}
//           a value with an end says when, in seconds: {"key":"..","value":"..","expires_at":9}
//           and, if it ends within that second, beside them "expires_at_ms":8500
//
// TSV has no place for the end of a value.
//
// Limits: a line that ToTsvLine or ToJsonLine makes of any record has at most kRecordLineMax bytes.
// Errors: kInvalidArgument says what was expected and what was found. A line is taken as a whole
// or not at all.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/options.h"
#include "beachdb/result.h"

namespace beachdb {

// Two letters for each byte of the largest key and the largest value, and what stands between.
inline constexpr std::size_t kRecordLineMax = 2 * (kMaxKeySize + kMaxValueSize) + 64;

struct TextRecord {
  std::string key;
  std::string value;
  std::optional<std::uint64_t> expires_at;
  std::optional<std::uint64_t> expires_at_ms = {};  // counts where there are both
};

std::string TsvEscape(std::string_view bytes);
Result<std::string> TsvUnescape(std::string_view text);

// Without the newline at the end.
std::string ToTsvLine(std::string_view key, std::string_view value);
Result<TextRecord> ParseTsvLine(std::string_view line);

// `expires_at` 0: never. `expires_at_ms`: as MillisecondEnd says.
std::string ToJsonLine(std::string_view key, std::string_view value, std::uint64_t expires_at,
                       std::uint64_t expires_at_ms = 0);
// An end in milliseconds if seconds cannot say it; otherwise 0.
inline std::uint64_t MillisecondEnd(std::uint64_t expires_at_ms) {
  return expires_at_ms % 1000 != 0 && expires_at_ms != UINT64_MAX ? expires_at_ms : 0;
}
Result<TextRecord> ParseJsonLine(std::string_view line);

// Which fields of an object that somebody else has made are the key and the value.
struct JsonFields {
  std::string key;
  std::string value;  // empty: the whole object, as it is written
};
Result<TextRecord> ParseJsonObject(std::string_view line, const JsonFields& fields);

}  // namespace beachdb
