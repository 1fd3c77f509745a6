// Reads input lines for the repl. On a terminal, libedit provides editing, history and completion.
// From a pipe or a file, lines are read as they are. Only one Prompt may exist at a time, because
// libedit has global state.
//
// This class is not thread-safe. The `complete` callback must stay valid until the Prompt is
// destroyed.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "tools/cli/console.h"
#include "tools/import/line_reader.h"

namespace beachdb::tools {

class Prompt {
 public:
  // Returns the completions of `word`. `before` is the text that precedes it on the line.
  using Complete =
      std::function<std::vector<std::string>(std::string_view before, std::string_view word)>;

  // Opens a prompt that displays `name`. `history` is the path of the history file, or empty for
  // none.
  static Result<Prompt> Open(const Console& console, std::string name, std::string history,
                             Complete complete);
  ~Prompt();
  Prompt(Prompt&& other) noexcept;
  Prompt& operator=(Prompt&&) = delete;
  Prompt(const Prompt&) = delete;
  Prompt& operator=(const Prompt&) = delete;

  // Returns the next line, or nullopt at the end of the input.
  Result<std::optional<std::string>> Next();
  bool is_terminal() const { return !reader_.has_value(); }

 private:
  Prompt(std::string name, std::string history);

  std::string name_;
  std::string history_;
  std::optional<LineReader> reader_;  // reads the lines if the session is not on a terminal
  bool active_ = false;               // true while this object uses libedit
};

// Splits a line into words as a shell does. Whitespace separates words unless it is quoted or
// follows a backslash. Fails with kInvalidArgument for an unclosed quote or a trailing backslash.
Result<std::vector<std::string>> SplitWords(std::string_view line);

}  // namespace beachdb::tools
