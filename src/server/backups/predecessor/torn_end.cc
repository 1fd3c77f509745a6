#include "predecessor/torn_end.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "protocol/request.h"
#include "protocol/resp_parser.h"

namespace beachdb::predecessor {
namespace {

// Takes a line such as "$3\r\n" from `in`, and returns its number.
std::optional<std::size_t> TakeHeader(std::string_view& in, char sign) {
  constexpr std::size_t kLineBytesMax = 24;
  const std::size_t end = in.substr(0, kLineBytesMax).find("\r\n");
  if (!in.starts_with(sign) || end == std::string_view::npos) return std::nullopt;
  const std::optional<std::size_t> number = ParseNumber<std::size_t>(in.substr(1, end - 1));
  in.remove_prefix(end + 2);
  return number;
}

bool StartsWithName(std::string_view in, const CommandFilter& is_command) {
  constexpr std::size_t kNameBytesMax = 64;
  const std::size_t size = TakeHeader(in, '*') ? TakeHeader(in, '$').value_or(0) : 0;
  return size > 0 && size <= kNameBytesMax && is_command(in.substr(0, size));
}

// Returns an upper bound for the work of parsing a command at the start of `in`.
std::size_t WordsTriedAt(std::string_view in) {
  const std::size_t words = TakeHeader(in, '*').value_or(0);
  return std::min({words, in.size(), protocol::kArgumentsMax});
}

// Consecutive complete commands, with the annotations between them.
struct CommandRun {
  std::size_t size = 0;
  std::size_t last = 0;     // the offset of the last command
  bool reaches_end = true;  // At most an incomplete command follows.
};

CommandRun RunAt(std::string_view in) {
  protocol::RespParser parser;
  protocol::Request request;
  CommandRun run;
  for (std::string_view rest = in; !rest.empty(); rest = in.substr(run.size)) {
    Result<std::size_t> size = std::size_t{0};
    if (rest[0] == '*') {
      size = parser.Parse(rest, SIZE_MAX, request);
    } else if (!std::string_view("#TS:").starts_with(rest.substr(0, 4))) {
      return {run.size, run.last, false};
    } else if (const std::size_t end = rest.find('\n'); end != std::string_view::npos) {
      size = end + 1;
    }
    run.reaches_end = size.ok();
    if (!size.ok() || *size == 0) break;
    if (rest[0] == '*') run.last = run.size;
    run.size += *size;
  }
  return run;
}

}  // namespace

bool EndsWithCompleteCommands(std::string_view incomplete, const CommandFilter& is_command) {
  protocol::RespParser parser;
  protocol::Request request;
  if (!incomplete.starts_with('*') || !parser.Parse(incomplete, SIZE_MAX, request).ok())
    return false;
  const std::size_t value_end = parser.known_size();  // includes the line end after the value
  const auto starts_value = [&](std::size_t at) {
    return value_end >= at + 2 &&
           incomplete.substr(0, at).ends_with(fmt::format("${}\r\n", value_end - at - 2));
  };

  const std::string_view bytes = incomplete.substr(0, incomplete.find_last_not_of('\0') + 1);
  // Only the two commands at the end of a run can share their words with other runs.
  std::size_t words_left = 4 * (bytes.size() + protocol::kArgumentsMax);
  for (std::size_t at = 1; (at = bytes.find('*', at)) != std::string_view::npos;) {
    if (!StartsWithName(bytes.substr(at), is_command)) {
      ++at;
      continue;
    }
    const CommandRun run = RunAt(bytes.substr(at));
    if (run.size > 0 && run.reaches_end && !starts_value(at)) return true;
    const std::size_t tried =
        WordsTriedAt(bytes.substr(at + run.last)) + WordsTriedAt(bytes.substr(at + run.size));
    if (tried > words_left) return true;
    words_left -= tried;
    // A torn command may look complete because it has taken words of the next one.
    at += run.last + 1;
  }
  return false;
}

}  // namespace beachdb::predecessor
