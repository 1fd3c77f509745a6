#include "undo/archive_guard.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/try.h"

namespace beachdb::undo {
namespace {

bool ComesFromOlderRelease(const Error& error) {
  const auto mentions = [&](const char* text) {
    return error.message().find(text) != std::string::npos;
  };
  return mentions("unknown command") || mentions("does not know this command") ||
         mentions("needs cluster version");
}

Result<std::optional<ArchivedShard>> AskLeaderOfSlot(LiveServer& server, std::uint32_t slot) {
  const Result<Answer> answer = server.Ask(0, {{"BEACH.ARCHIVED", std::to_string(slot)}});
  if (!answer.ok() && ComesFromOlderRelease(answer.error())) {
    return Error(
        Code::kNotSupported,
        "release 0.4.0 and older ones cannot recover keys: upgrade the server, or all nodes "
        "of its cluster. The earlier writes in the archive can then be undone");
  }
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
          "the archive has not reached --to yet, so keys could be missed: look at its state in "
          "beach stats and try again, or use the position that beach backup changes prints");
    }
    return Error(
        Code::kInvalidArgument,
        "the archive ends before --to, and lacks writes that the server has uploaded: name the "
        "server's own archive instead of a copy, or check it with beach backup verify");
  }
  return OkStatus();
}

}  // namespace beachdb::undo
