#include "scripts/source.h"

#include <algorithm>
#include <string>
#include <utility>

#include <openssl/sha.h>

#include "base/check.h"
#include "base/strings.h"
#include "base/try.h"
#include "scripts/functions.h"

namespace beachdb::scripts {
namespace {

Error InvalidSource(std::string message) { return {Code::kInvalidArgument, std::move(message)}; }

// Removes the first field and its separator from `text`, and returns the field.
std::string_view TakeField(std::string_view& text, std::string_view separators) {
  const std::string_view field = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(std::min(text.size(), field.size() + 1));
  return field;
}

Result<Writes> ParseShebang(std::string_view line) {
  constexpr std::string_view kSpaces = " \t\r", kFlags = "flags=";
  const std::string_view engine = TakeField(line, kSpaces).substr(2);
  if (engine != "lua")
    return InvalidSource("Could not find scripting engine '" + EscapeBytes(engine) + "'");
  Writes writes = Writes::kYes;
  while (!line.empty()) {
    std::string_view option = TakeField(line, kSpaces);
    if (option.empty()) continue;
    if (!option.starts_with(kFlags))
      return InvalidSource("Unknown lua shebang option: " + EscapeBytes(option));
    for (option.remove_prefix(kFlags.size()); !option.empty();) {
      const std::string_view flag = TakeField(option, ",");
      if (flag == "no-writes") {
        writes = Writes::kNo;
      } else if (std::ranges::find(kFlagNames, flag) == kFlagNames.end()) {
        return InvalidSource("Unexpected flag in script shebang: " + EscapeBytes(flag));
      }
    }
  }
  return writes;
}

}  // namespace

Digest Digest::Of(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::array<unsigned char, SHA_DIGEST_LENGTH> raw = {};
  CHECK(SHA1(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), raw.data()) !=
        nullptr);
  Digest digest;
  for (std::size_t i = 0; i < raw.size(); ++i) {
    digest.digits[2 * i] = kDigits[raw[i] >> 4];
    digest.digits[2 * i + 1] = kDigits[raw[i] & 15];
  }
  return digest;
}

std::optional<Digest> Digest::Parse(std::string_view text) {
  Digest digest;
  if (text.size() != digest.digits.size()) return std::nullopt;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i] >= 'A' && text[i] <= 'F' ? static_cast<char>(text[i] + 32) : text[i];
    if ((c < '0' || c > '9') && (c < 'a' || c > 'f')) return std::nullopt;
    digest.digits[i] = c;
  }
  return digest;
}

Status CheckSourceSize(std::string_view text) {
  if (text.size() <= kSourceBytesMax) return OkStatus();
  return Error(Code::kNotSupported, "ERR a script or library may have at most " +
                                        FormatBytes(kSourceBytesMax) +
                                        ": pass its data as arguments");
}

Result<Source> ParseSource(std::string_view text) {
  RETURN_IF_ERROR(CheckSourceSize(text));
  // Lua does not verify bytecode, which starts with this byte.
  if (text.starts_with('\x1b'))
    return InvalidSource("a script must be Lua source code, not bytecode");
  if (!text.starts_with("#!")) return Source{text};
  const std::size_t line_end = text.find('\n');
  if (line_end == std::string_view::npos) return InvalidSource("Invalid script shebang");
  const Result<Writes> writes = ParseShebang(text.substr(0, line_end));
  if (!writes.ok()) return writes.error();
  return Source{text.substr(line_end), *writes};
}

}  // namespace beachdb::scripts
