// Fuzzes the TSV and JSON line parsers of `beach load`. An accepted line must give a record that
// survives being formatted and parsed again.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/base64.h"
#include "base/check.h"
#include "base/utf8.h"
#include "text/encodings.h"
#include "text/record_text.h"
#include "tools/import/json_line.h"

namespace {

using beachdb::ParseTsvLine;
using beachdb::TextRecord;
using beachdb::tools::ParseJsonLine;

bool Same(const beachdb::Result<TextRecord>& a, const TextRecord& b) {
  return a.ok() && a->key == b.key && a->value == b.value &&
         a->expires_at.value_or(0) == b.expires_at.value_or(0);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view line(reinterpret_cast<const char*>(data), size);
  if (line.find('\n') != std::string_view::npos) return 0;  // more than one line
  for (const auto& record : {ParseTsvLine(line), ParseJsonLine(line)}) {
    if (!record.ok()) continue;
    const std::uint64_t end = record->expires_at.value_or(0);
    CHECK(Same(ParseJsonLine(beachdb::ToJsonLine(record->key, record->value, end)), *record));
    if (record->expires_at) continue;  // TSV cannot express a TTL
    CHECK(Same(ParseTsvLine(beachdb::ToTsvLine(record->key, record->value)), *record));
  }
  // Apart from hex escapes, each record has one TSV form, so formatting must reproduce the input.
  if (const auto record = ParseTsvLine(line); record.ok()) {
    const std::string again = beachdb::ToTsvLine(record->key, record->value);
    CHECK(beachdb::IsUtf8(again));
    CHECK(again == line || again.find("\\x") != std::string::npos ||
          line.find("\\x") != std::string_view::npos);
  }
  if (const auto bytes = beachdb::Base64Decode(line)) {
    CHECK(beachdb::Base64Encode(*bytes) == line);
  }
  static_cast<void>(beachdb::Readable(line));
  return 0;
}
