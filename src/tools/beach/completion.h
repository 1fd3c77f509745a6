// Tab completion of `beach` commands, for shells and for the repl.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/cli/command_model.h"

namespace beachdb::tools {

enum class Shell : std::uint8_t { kBash, kZsh, kFish };

// Returns a script that adds tab completion for `program` to the shell.
std::string CompletionScript(Shell shell, const CommandModel& program);

// Returns the tab completions for a repl line. `words` are the words already typed, and `word` is
// the partial word to complete. A completion is a command, an option or an option's value.
std::vector<std::string> CompletionsOf(const std::vector<std::string>& words,
                                       std::string_view word);

}  // namespace beachdb::tools
