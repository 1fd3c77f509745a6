#include "predecessor/aof_manifest.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/resp_parser.h"
#include "protocol/words.h"
#include "service/errors.h"

namespace beachdb::predecessor {
namespace {

struct ManifestEntry {
  std::string name;
  std::int64_t sequence = 0;
  std::string type;
};

// Later versions may add other pairs of words, such as "startoffset 0".
Result<ManifestEntry> ParseManifestLine(std::string_view line) {
  const std::string inline_request = std::string(line) + "\n";  // Both have the same quoting.
  protocol::RespParser parser;
  protocol::Request words;
  ManifestEntry entry;
  if (parser.Parse(inline_request, inline_request.size(), words).ok() &&
      words.args.size() % 2 == 0) {
    for (std::size_t i = 0; i < words.args.size(); i += 2) {
      const std::string_view value = words.args[i + 1];
      if (protocol::Is(words.args[i], "file") && !std::exchange(entry.name, value).empty())
        return service::InvalidArgument("the line names two files; end each line with a line feed");
      if (protocol::Is(words.args[i], "seq"))
        entry.sequence = protocol::ParseInteger(value).value_or(0);
      if (protocol::Is(words.args[i], "type")) entry.type = value;
    }
  }
  if (entry.name.empty() || entry.sequence <= 0 ||
      (entry.type != "b" && entry.type != "h" && entry.type != "i"))
    return service::InvalidArgument("expected 'file NAME seq NUMBER type b|h|i', found '" +
                                    EscapeBytes(line) + "'");
  if (entry.name.find_first_of(std::string_view("/\0", 2)) != std::string::npos)
    return service::InvalidArgument("'" + EscapeBytes(entry.name) +
                                    "' is not the name of a file beside the manifest");
  return entry;
}

}  // namespace

std::string_view WithoutBlock(std::string_view text) {
  if (!text.starts_with(kBlockPrefix)) return text;
  return text.substr(std::min(text.find('\n'), text.size() - 1) + 1);
}

std::string BaseLine(std::string_view name, std::uint64_t sequence) {
  std::string word;
  for (const char c : name) {
    const bool is_plain = c > ' ' && c <= '~' && c != '"' && c != '\'' && c != '\\';
    word += is_plain ? std::string(1, c) : fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  }
  return fmt::format("file {0}{1}{0} seq {2} type b\n", word == name ? "" : "\"", word, sequence);
}

Result<std::vector<std::string>> ParseAofManifest(std::string_view text) {
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  std::vector<std::string> names;
  bool has_base = false;
  std::int64_t sequence = 0;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const std::size_t first = line.find_first_not_of(" \t\r");
    if (first == std::string_view::npos || line[first] == '#') continue;
    if (number == 1 && line.starts_with(kBlockPrefix)) continue;
    const std::string place = fmt::format("line {}: ", number);
    ASSIGN_OR_RETURN(ManifestEntry entry, ParseManifestLine(line).WithContext(place));
    if (entry.type == "h") continue;
    if (std::ranges::count(names, entry.name) > 0)
      return service::InvalidArgument(place + "the file is listed twice");
    const bool is_base = entry.type == "b";
    if (is_base && std::exchange(has_base, true))
      return service::InvalidArgument(place + "there is a second base");
    if (!is_base && entry.sequence <= std::exchange(sequence, entry.sequence))
      return service::InvalidArgument(place + "the numbers after 'seq' do not ascend");
    names.insert(is_base ? names.begin() : names.end(), std::move(entry.name));
  }
  if (names.empty()) return service::InvalidArgument("the manifest lists no file with data");
  return names;
}

}  // namespace beachdb::predecessor
