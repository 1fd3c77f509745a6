#include "undo/archive_guard.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "archive/shard_logs.h"
#include "base/try.h"
#include "protocol/words.h"

namespace beachdb::undo {
namespace {

Result<std::optional<ArchivedShard>> AskLeaderOfSlot(LiveServer& server, std::uint32_t slot) {
  const Result<Answer> answer = server.Ask(0, {{"BEACH.ARCHIVED", std::to_string(slot)}});
  RETURN_IF_ERROR(answer);
  const std::vector<Answer>& items = answer->items;
  if (items.empty()) return std::optional<ArchivedShard>();
  if (items.size() < 4 || items[0].integer < 1 || items[0].integer >= 2 * cluster::kSlots ||
      !items[1].bytes || !items[2].integer || !items[3].integer)
    return UnexpectedReply();
  const auto shard = static_cast<cluster::ShardNumber>(*items[0].integer);
  if (!cluster::SlotsOf(shard).Contains(static_cast<cluster::Slot>(slot))) return UnexpectedReply();
  return std::optional(ArchivedShard{shard, *items[1].bytes,
                                     static_cast<std::uint64_t>(*items[2].integer),
                                     items[3].integer != 0});
}

Result<std::uint64_t> AskForTimeMs(LiveServer& server) {
  ASSIGN_OR_RETURN(const Answer time, server.Ask(0, {{"TIME"}}));
  if (time.items.size() != 2) return UnexpectedReply();
  const auto seconds = protocol::ParseInteger(time.items[0].bytes.value_or(""));
  const auto micros = protocol::ParseInteger(time.items[1].bytes.value_or(""));
  if (!seconds || !micros) return UnexpectedReply();
  return static_cast<std::uint64_t>(*seconds * 1000 + *micros / 1000);
}

}  // namespace

Result<std::vector<ArchivedShard>> AskArchived(LiveServer& server) {
  std::vector<ArchivedShard> shards;
  for (std::uint32_t slot = 0; slot < cluster::kSlots;) {
    ASSIGN_OR_RETURN(std::optional<ArchivedShard> found, AskLeaderOfSlot(server, slot));
    if (!found) return std::vector<ArchivedShard>();
    slot = cluster::SlotsOf(found->shard).last + 1u;
    shards.push_back(*std::move(found));
  }
  return shards;
}

std::vector<LogEnd> LogEndsOf(std::span<const archive::LogSurvey> logs, std::uint64_t timeline) {
  std::vector<LogEnd> ends;
  for (const archive::LogSurvey& log : logs) {
    const archive::LogId id = log.description.id;
    if (id.timeline == timeline && log.head)
      ends.push_back({archive::ShardOfLog(id), log.head->last.position, log.head->last_time_ms});
  }
  return ends;
}

Status CheckReached(const std::vector<ArchivedShard>& live, const std::vector<LogEnd>& logs,
                    std::uint64_t time_ms) {
  for (const ArchivedShard& shard : live) {
    const cluster::SlotRange slots = cluster::SlotsOf(shard.shard);
    const auto has_reached = [&](const LogEnd& log) {
      const bool is_own_or_ancestor =
          log.shard <= shard.shard && cluster::SlotsOf(log.shard).Overlaps(slots);
      return (is_own_or_ancestor && log.time_ms > time_ms) ||
             (log.shard == shard.shard && !shard.has_backlog && log.position >= shard.position);
    };
    if (std::any_of(logs.begin(), logs.end(), has_reached)) continue;
    if (shard.has_backlog || shard.position == 0) {
      return Error(
          Code::kBusy,
          "the archive lacks the latest writes of the server, so keys and conflicts could be "
          "missed: look at its state in beach stats, or lower archive-interval, and try again");
    }
    return Error(Code::kInvalidArgument,
                 "the archive lacks writes that the server has uploaded: name the "
                 "server's own archive instead of a copy, or check it with beach backup verify");
  }
  return OkStatus();
}

Status AwaitArchive(LiveServer& server, objects::ObjectStore& store, std::uint64_t timeline,
                    std::uint64_t seconds, const std::function<Status()>& check,
                    std::vector<archive::LogSurvey>& logs) {
  // The dates of a cluster's writes can be a second ahead of the clock of the node that answers.
  constexpr std::uint64_t kClockErrorMs = 1000;
  std::optional<std::uint64_t> now_ms;
  Status checked;
  const auto attempt = [&]() -> Status {
    if (checked = check(); !checked.ok()) return OkStatus();
    if (!now_ms) {
      ASSIGN_OR_RETURN(now_ms, AskForTimeMs(server));
    }
    ASSIGN_OR_RETURN(const std::vector<ArchivedShard> live, AskArchived(server));
    if (live.empty() || live.front().timeline != archive::TimelineText(timeline))
      return Error(Code::kBusy, "the server no longer writes this timeline: see beach stats");
    ASSIGN_OR_RETURN(logs, archive::SurveyArchive(store, timeline));
    const Status reached = CheckReached(live, LogEndsOf(logs, timeline), *now_ms + kClockErrorMs);
    const bool is_splitting = std::ranges::any_of(
        logs, [](const archive::LogSurvey& log) { return log.awaits_parent && log.bases.empty(); });
    if (reached.ok() && is_splitting)
      return Error(Code::kBusy, "the archive lacks the last writes of a shard that has split");
    return reached;
  };
  RETURN_IF_ERROR(server.Retry(attempt, seconds));
  return checked;
}

}  // namespace beachdb::undo
