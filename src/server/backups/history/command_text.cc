#include "history/command_text.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstddef>

#include <fmt/format.h>

#include "archive/names.h"

namespace beachdb::history {

std::string ShellWord(std::string_view text) {
  const auto is_plain = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view("_-.,:/@=").find(c) != std::string_view::npos;
  };
  if (!text.empty() && text.front() != '=' && std::ranges::all_of(text, is_plain))
    return std::string(text);
  std::string quoted = "'";
  for (const char c : text) quoted += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return quoted + "'";
}

std::string PatternOfKey(std::string_view key) {
  std::string pattern;
  for (const char c : key) {
    if (std::string_view("*?[]\\").find(c) != std::string_view::npos) pattern += '\\';
    pattern += c;
  }
  return pattern;
}

std::string PatternText(std::string_view pattern) {
  std::string text;
  for (std::size_t i = 0; i < pattern.size(); ++i) {
    const bool is_escaped = pattern[i] == '\\' && i + 1 < pattern.size();
    if (is_escaped) ++i;
    const auto byte = static_cast<unsigned char>(pattern[i]);
    if (byte < ' ' || byte > '~') {
      text += fmt::format("\\x{:02x}", byte);
      continue;
    }
    // A word that starts with a dash would look like an option.
    if ((is_escaped && byte != 'x') || (i == 0 && byte == '-')) text += '\\';
    text += pattern[i];
  }
  return text;
}

std::string ParsePattern(std::string_view text) {
  std::string pattern;
  while (!text.empty()) {
    unsigned char byte = 0;
    if (text.starts_with("\\x") && text.size() >= 4 &&
        std::from_chars(text.data() + 2, text.data() + 4, byte, 16).ptr == text.data() + 4) {
      pattern += {'\\', static_cast<char>(byte)};
      text.remove_prefix(4);
    } else {
      const std::string_view unit = text.substr(0, text.front() == '\\' ? 2 : 1);
      pattern += unit;
      text.remove_prefix(unit.size());
    }
  }
  return pattern;
}

std::string BackupCommand(std::string_view verb, const CommandParts& parts) {
  std::string command = fmt::format("beach backup {} {}", verb, ShellWord(parts.url));
  const auto add = [&command](std::string_view option, std::string_view value) {
    command += fmt::format(" --{} {}", option, ShellWord(value));
  };
  add("match", PatternText(parts.filter.pattern));
  for (const std::string& other : parts.filter.other_patterns) add("match", PatternText(other));
  if (parts.filter.database) add("database", std::to_string(*parts.filter.database));
  add("from", parts.from);
  add("to", parts.to);
  if (parts.timeline) add("timeline", archive::TimelineText(*parts.timeline));
  return parts.options.empty() ? command : command + ' ' + parts.options;
}

}  // namespace beachdb::history
