#include "wal/feed_state.h"

#include <initializer_list>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/try.h"
#include "format/text_line.h"

namespace beachdb {
namespace {

std::string FeedStateTitle(const DatabaseId& database) {
  return fmt::format("{}1 {}", kFeedStateLabel, FormatDatabaseId(database));
}

Error BadFeedState(std::string_view why) {
  return {Code::kCorruption, fmt::format("{}: {}", kFeedStateName, why)};
}

// Removes the first line from `rest`, and returns it without its checksum.
Result<std::string> TakeFeedLine(std::string_view& rest) {
  const std::size_t newline = rest.find('\n');
  if (newline == std::string_view::npos) return BadFeedState("the file is cut short");
  const std::string_view line = rest.substr(0, newline + 1);
  rest.remove_prefix(line.size());
  return DecodeTextLine(line, kFeedStateName);
}

// Removes the first line from `rest`, which must hold `label` and one number for each of `fields`.
Status TakeFeedNumbers(std::string_view& rest, std::string_view label,
                       std::initializer_list<std::uint64_t*> fields) {
  ASSIGN_OR_RETURN(const std::string line, TakeFeedLine(rest));
  const auto bad = [&] {
    return BadFeedState(fmt::format("want a line \"{}\" with {} numbers", label, fields.size()));
  };
  if (!line.starts_with(label)) return bad();
  std::string_view numbers = std::string_view(line).substr(label.size());
  for (std::uint64_t* field : fields) {
    if (!numbers.starts_with(' ')) return bad();
    numbers.remove_prefix(1);
    const auto number = TakeLeadingNumber<std::uint64_t>(numbers);
    if (!number) return bad();
    *field = *number;
  }
  return numbers.empty() ? OkStatus() : bad();
}

bool IsOrdered(const FeedState& state) {
  if (state.histories.empty() || state.histories.front().after > state.oldest) return false;
  Seqno after = 0;
  for (const FeedHistory& history : state.histories) {
    if (history.after < after) return false;
    after = history.after;
  }
  LogExtent before;
  for (const LogExtent& log : state.logs) {
    if (log.number <= before.number || log.after < before.last || log.last <= log.after ||
        log.end <= kLogDataStart || log.end > UINT32_MAX * kLogPage) {
      return false;
    }
    before = log;
  }
  return true;
}

}  // namespace

std::string EncodeFeedState(const FeedState& state, const DatabaseId& database) {
  std::string text = EncodeTextLine(FeedStateTitle(database));
  text += EncodeTextLine(fmt::format("limit {} {} {} {}", state.limit_bytes, state.oldest,
                                     state.histories.size(), state.logs.size()));
  for (const FeedHistory& history : state.histories) {
    text += EncodeTextLine(fmt::format("history {} {}", history.id, history.after));
  }
  for (const LogExtent& log : state.logs) {
    text +=
        EncodeTextLine(fmt::format("log {} {} {} {}", log.number, log.after, log.last, log.end));
  }
  return text;
}

Result<FeedState> DecodeFeedState(std::string_view contents, const DatabaseId& database) {
  ASSIGN_OR_RETURN(const std::string title, TakeFeedLine(contents));
  if (title != FeedStateTitle(database)) {
    return BadFeedState(
        fmt::format("it has another version or belongs to another database: want "
                    "the first line \"{}\"",
                    FeedStateTitle(database)));
  }
  FeedState state;
  std::uint64_t histories = 0;
  std::uint64_t logs = 0;
  RETURN_IF_ERROR(
      TakeFeedNumbers(contents, "limit", {&state.limit_bytes, &state.oldest, &histories, &logs}));
  for (std::uint64_t i = 0; i < histories; ++i) {
    FeedHistory& history = state.histories.emplace_back();
    RETURN_IF_ERROR(TakeFeedNumbers(contents, "history", {&history.id, &history.after}));
  }
  for (std::uint64_t i = 0; i < logs; ++i) {
    LogExtent& log = state.logs.emplace_back();
    RETURN_IF_ERROR(
        TakeFeedNumbers(contents, "log", {&log.number, &log.after, &log.last, &log.end}));
  }
  if (!contents.empty()) return BadFeedState("there are bytes after the last line");
  if (state.limit_bytes == 0 || !IsOrdered(state)) {
    return BadFeedState("its numbers are out of range or out of order");
  }
  return state;
}

}  // namespace beachdb
