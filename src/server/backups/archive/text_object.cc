#include "archive/text_object.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/parse_number.h"
#include "base/strings.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

// Verifies the checksum in the last line, and returns the text before that line.
Result<std::string_view> WithoutEndLine(std::string_view text) {
  constexpr std::string_view kEnd = "end ";
  constexpr std::size_t kLineBytes = kEnd.size() + 8 + 1;
  const std::string_view lines = text.substr(0, text.size() - std::min(text.size(), kLineBytes));
  const std::string_view last = text.substr(lines.size());
  const bool has_form = lines.ends_with('\n') && last.starts_with(kEnd) && last.ends_with('\n');
  const std::optional<std::uint64_t> stored =
      has_form ? ParseHexDigits(last.substr(kEnd.size(), 8), 8) : std::nullopt;
  if (!stored) {
    return Error(
        Code::kCorruption,
        fmt::format(R"(want "end <8 hex digits>" as the last line of {} bytes, found "{}")",
                    text.size(), EscapeBytes(last)));
  }
  const std::uint32_t actual = crc32c::Value(lines);
  if (actual == *stored) return lines;
  return Error(Code::kCorruption,
               fmt::format("checksum mismatch: the last line says {:08x}, but the text has {:08x}",
                           *stored, actual));
}

}  // namespace

std::optional<std::uint64_t> ParsePlainNumber(std::string_view text) {
  return ParseCanonicalNumber<std::uint64_t>(text);
}

std::optional<std::uint64_t> ParsePaddedNumber(std::string_view text) {
  if (text.size() != 20) return std::nullopt;
  return ParseNumber<std::uint64_t>(text);
}

std::optional<std::uint64_t> ParseHexDigits(std::string_view text, std::size_t digits) {
  if (text.size() != digits || text.find_first_not_of("0123456789abcdef") != std::string_view::npos)
    return std::nullopt;
  return ParseNumber<std::uint64_t, 16>(text);
}

std::string_view TakeField(std::string_view& text, char separator) {
  const std::size_t end = text.find(separator);
  if (end == std::string_view::npos) return {};
  const std::string_view field = text.substr(0, end);
  text.remove_prefix(end + 1);
  return field;
}

std::string BeginTextObject(std::string_view label, LogId log, std::uint64_t version) {
  return fmt::format("{} {}\ntimeline {}\nlog {}\n", label, version, TimelineText(log.timeline),
                     log.log);
}

std::string EndTextObject(std::string text) {
  text += fmt::format("end {:08x}\n", crc32c::Value(text));
  return text;
}

Result<TextObjectReader> TextObjectReader::Open(std::string_view text, std::string_view label,
                                                std::uint64_t version_max) {
  ASSIGN_OR_RETURN(const std::string_view lines, WithoutEndLine(text));
  TextObjectReader reader(lines);
  ASSIGN_OR_RETURN(const std::uint64_t version, reader.TakeNumber(label));
  if (version == 0) return reader.Malformed("a version above 0");
  if (version > version_max) {
    return Error(
        Code::kNotSupported,
        fmt::format("it has version {}, but this build reads version {}: use a newer build",
                    version, version_max));
  }
  reader.version_ = version;
  ASSIGN_OR_RETURN(const std::string_view digits, reader.Take("timeline"));
  const std::optional<std::uint64_t> timeline = ParseTimeline(digits);
  if (!timeline) return reader.Malformed("a timeline of 16 hex digits");
  ASSIGN_OR_RETURN(const std::uint64_t number, reader.TakeNumber("log"));
  if (number > UINT32_MAX) return reader.Malformed("a log number of 32 bits");
  reader.log_ = {*timeline, static_cast<std::uint32_t>(number)};
  return reader;
}

Result<std::string_view> TextObjectReader::Take(std::string_view name) {
  ++line_number_;
  line_ = TakeField(text_, '\n');
  std::string_view rest = line_;
  if (TakeField(rest, ' ') != name) return Malformed(fmt::format(R"("{} ...")", name));
  return rest;
}

Result<std::uint64_t> TextObjectReader::TakeNumber(std::string_view name) {
  ASSIGN_OR_RETURN(const std::string_view digits, Take(name));
  const std::optional<std::uint64_t> number = ParsePlainNumber(digits);
  if (!number) return Malformed(fmt::format(R"("{} <number>")", name));
  return *number;
}

Error TextObjectReader::Malformed(std::string_view wanted) const {
  return {Code::kCorruption, fmt::format(R"(line {}: want {}, found "{}")", line_number_, wanted,
                                         EscapeBytes(line_, 128))};
}

}  // namespace beachdb::archive
