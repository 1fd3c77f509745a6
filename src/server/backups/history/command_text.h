// Builds the commands that an operator can paste into a shell.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "history/query.h"

namespace beachdb::history {

// Returns one word that a POSIX shell reads as `text`.
std::string ShellWord(std::string_view text);
// Returns the pattern that matches only `key`.
std::string PatternOfKey(std::string_view key);
// Returns the form of a pattern for --match, in which \xHH stands for an unprintable byte.
std::string PatternText(std::string_view pattern);
// Returns the pattern that such a text stands for.
std::string ParsePattern(std::string_view text);

struct CommandParts {
  std::string url;
  KeyFilter filter;
  std::string from;
  std::string to;
  std::optional<std::uint64_t> timeline = {};
  std::string options = {};  // further words, which the caller has quoted
};

// Returns "beach backup VERB URL --match ... --from ... --to ...".
std::string BackupCommand(std::string_view verb, const CommandParts& parts);

}  // namespace beachdb::history
