#include "rdb_keys/stored_libraries.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/identifier.h"
#include "protocol/words.h"
#include "service/errors.h"

namespace beachdb::rdb_keys {
namespace {

// Removes the first word and the space after it from `line`, and returns the word.
std::string_view TakeHeaderWord(std::string_view& line) {
  const std::string_view word = line.substr(0, line.find_first_of(" \t\r"));
  line.remove_prefix(std::min(line.size(), word.size() + 1));
  return word;
}

std::string_view WithoutQuotes(std::string_view word) {
  const bool is_quoted =
      word.size() >= 2 && (word.front() == '"' || word.front() == '\'') && word.back() == word[0];
  return is_quoted ? word.substr(1, word.size() - 2) : word;
}

}  // namespace

Result<LibraryText> ParseLibraryText(std::string_view text) {
  using service::InvalidArgument;
  constexpr std::string_view kNameOption = "name=";
  if (!text.starts_with("#!")) return InvalidArgument("Missing library metadata");
  const std::size_t line_end = text.find('\n');
  if (line_end == std::string_view::npos) return InvalidArgument("Invalid library metadata");
  std::string_view line = text.substr(0, line_end);
  const std::string_view engine = TakeHeaderWord(line).substr(2);
  std::optional<std::string_view> name;
  while (!line.empty()) {
    const std::string_view option = WithoutQuotes(TakeHeaderWord(line));
    if (option.empty()) continue;
    if (!protocol::Is(option.substr(0, kNameOption.size()), kNameOption))
      return InvalidArgument("Invalid metadata value given: " + EscapeBytes(option));
    if (name)
      return InvalidArgument("Invalid metadata value, name argument was given multiple times");
    name = WithoutQuotes(option.substr(kNameOption.size()));
  }
  if (!name) return InvalidArgument("Library name was not given");
  if (!protocol::IsIdentifier(*name)) {
    return InvalidArgument(
        "Library names can only contain letters, numbers, or underscores(_) and must be at least "
        "one character long");
  }
  if (!protocol::Is(engine, "lua"))
    return InvalidArgument("Engine '" + EscapeBytes(engine) + "' not found");
  return LibraryText{*name, text.substr(line_end)};
}

bool IsLibraryTextKey(std::string_view key) {
  return key.starts_with(kLibraryTextPrefix) &&
         protocol::IsIdentifier(key.substr(kLibraryTextPrefix.size()));
}

Status VisitLibraries(types::Records& records,
                      const std::function<Status(std::string_view)>& visit) {
  const auto on_record = [&visit](const types::Record& record) -> Result<bool> {
    // A program that embeds the library may have other keys with this prefix.
    if (IsLibraryTextKey(record.key) && record.value.starts_with("#!"))
      RETURN_IF_ERROR(visit(record.value));
    return true;
  };
  return records.Scan(kLibraryTextPrefix, kLibraryTextsEnd, ScanOrder::kForward, on_record);
}

Status WriteLibraries(types::Records& records, rdb::Writer& writer) {
  return VisitLibraries(records, [&writer](std::string_view text) {
    writer.Library(text);
    return writer.FlushIfFull();
  });
}

}  // namespace beachdb::rdb_keys
