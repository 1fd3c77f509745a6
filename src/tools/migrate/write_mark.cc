#include "tools/migrate/write_mark.h"

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <map>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"

namespace beachdb::tools {
namespace {

constexpr std::string_view kChangesField = "rdb_changes_since_last_save";

bool HaveSameFields(std::string_view before, std::string_view after,
                    std::initializer_list<std::string_view> names) {
  return std::ranges::all_of(names, [&](std::string_view name) {
    return InfoField(before, name) == InfoField(after, name);
  });
}

bool HaveSameSaves(std::string_view before, std::string_view after) {
  return HaveSameFields(before, after, {"rdb_last_save_time", "rdb_saves"});
}

// Adds `sign` times the counts in lines such as "cmdstat_xgroup|create:calls=3,usec=20".
void AddCommandCalls(std::string_view text, std::int64_t sign,
                     std::map<std::string, std::int64_t>& calls) {
  constexpr std::string_view kStart = "\ncmdstat_", kCalls = ":calls=";
  for (std::size_t at = text.find(kStart); at != std::string_view::npos; at = text.find(kStart)) {
    text.remove_prefix(at + kStart.size());
    const std::size_t name_end = text.find(kCalls);
    if (name_end == std::string_view::npos) return;
    const std::string_view count = text.substr(name_end + kCalls.size());
    const std::int64_t number =
        protocol::ParseInteger(count.substr(0, count.find_first_of(",\r\n"))).value_or(0);
    calls[std::string(text.substr(0, name_end))] += sign * std::max<std::int64_t>(number, 0);
  }
}

Result<WriteFinding> FindWriteCalls(const WriteMark& before, const WriteMark& after,
                                    FollowTarget& target) {
  const std::map<std::string, std::int64_t> calls = CallsBetween(before, after);
  if (calls.empty())
    return WriteFinding{WriteFinding::Kind::kUnknown, "does not report all of its writes"};
  WriteFinding worst;
  for (const auto& [name, count] : calls) {
    if (count == 0) continue;
    ASSIGN_OR_RETURN(const WriteFinding::Kind kind, KindOfCall(name, target));
    if (kind > worst.kind) worst = {kind, "has run the command " + EscapeBytes(name)};
  }
  return worst;
}

}  // namespace

Result<WriteFinding::Kind> KindOfCall(std::string_view name, FollowTarget& target) {
  using enum WriteFinding::Kind;
  const std::string_view command = name.substr(0, name.find('|'));
  // The copy itself lists the functions.
  if (command == "function") {
    const bool writes = name.ends_with("|load") || name.ends_with("|delete") ||
                        name.ends_with("|flush") || name.ends_with("|restore");
    return writes ? kWritten : kNone;
  }
  // BeachDB sends these to itself, and they change nothing that a client sees.
  if (command == "beach.sweep" || command == "beach.confirm") return kNone;
  // Operators list the receipts while a copy waits for them, and the copy counts them itself.
  if (command == "beach.receipts") return kNone;
  ASSIGN_OR_RETURN(const bool is_known, target.HasCommand(command));
  if (!is_known) return kUnknown;
  ASSIGN_OR_RETURN(const bool writes, target.IsWriteCommand(command));
  return writes ? kWritten : kNone;
}

// INFO comes last, so that a caller who finds no change in it knows that `commands` has none.
Result<WriteMark> WriteMark::Take(RedisConnection& redis) {
  const Client::Words requests[] = {{"INFO", "commandstats"}, {"INFO"}};
  ASSIGN_OR_RETURN(std::vector<Answer> answers, redis.Pipeline(requests));
  RETURN_IF_ERROR(answers[1].status);
  return WriteMark{std::move(answers[1].bytes).value_or(""),
                   std::move(answers[0].bytes).value_or("")};
}

std::map<std::string, std::int64_t> CallsBetween(const WriteMark& before, const WriteMark& after) {
  std::map<std::string, std::int64_t> calls;
  AddCommandCalls(before.commands, -1, calls);
  AddCommandCalls(after.commands, 1, calls);
  return calls;
}

Result<WriteFinding> FindWrites(const WriteMark& before, const WriteMark& after,
                                WriteEvidence evidence, FollowTarget& target) {
  using enum WriteFinding::Kind;
  if (!HaveSameFields(before.info, after.info, {"run_id", "role"}))
    return WriteFinding{kWritten, "has restarted or failed over"};
  // The count of BeachDB does not tell its clients' writes from its own.
  const bool has_changes = !IsBeachd(after.info) && !InfoField(after.info, kChangesField).empty() &&
                           HaveSameSaves(before.info, after.info);
  if (has_changes && !HaveSameChanges(before.info, after.info))
    return WriteFinding{kWritten, "has received writes"};
  if (has_changes && evidence == WriteEvidence::kChangesFirst) return WriteFinding();
  ASSIGN_OR_RETURN(WriteFinding finding, FindWriteCalls(before, after, target));
  return has_changes && finding.kind == kUnknown ? WriteFinding() : std::move(finding);
}

bool HaveSameChanges(std::string_view before, std::string_view after) {
  return HaveSameSaves(before, after) && HaveSameFields(before, after, {kChangesField});
}

}  // namespace beachdb::tools
