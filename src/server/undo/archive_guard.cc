#include "undo/archive_guard.h"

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

Result<std::optional<ArchivedShard>> AskArchived(LiveServer& server, std::uint32_t slot,
                                                 std::uint64_t time_ms) {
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
  if (items[3].integer != 0 && std::cmp_less_equal(*items[3].integer, time_ms)) {
    return Error(Code::kBusy,
                 "the server has not archived all writes up to --to yet, so keys would be missed: "
                 "look at the archive's state in beach stats, and try again or choose an earlier "
                 "time");
  }
  return std::optional(
      ArchivedShard{shard, *items[1].bytes, static_cast<std::uint64_t>(*items[2].integer)});
}

}  // namespace

Result<std::vector<ArchivedShard>> AwaitArchived(LiveServer& server, std::uint64_t time_ms) {
  std::vector<ArchivedShard> shards;
  for (std::uint32_t slot = 0; slot < cluster::kSlots;) {
    std::optional<ArchivedShard> found;
    RETURN_IF_ERROR(server.Retry([&]() -> Status {
      ASSIGN_OR_RETURN(found, AskArchived(server, slot, time_ms));
      return OkStatus();
    }));
    if (!found) return std::vector<ArchivedShard>();
    slot = cluster::SlotsOf(found->shard).last + 1u;
    shards.push_back(*std::move(found));
  }
  return shards;
}

}  // namespace beachdb::undo
