#include "archive/restore/moment.h"

#include <bit>
#include <optional>

#include <fmt/format.h>

#include "archive/names.h"
#include "archive/restore/time_text.h"
#include "archive/text_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "base/utc_time.h"

namespace beachdb::archive {
namespace {

std::optional<ArchivePosition> ParsePositionEntries(std::uint64_t timeline, std::string_view text) {
  if (const std::optional<std::uint64_t> only = ParsePlainNumber(text))
    return ArchivePosition{timeline, {{cluster::kRootShard, *only}}};
  const std::string terminated = std::string(text) + ':';
  ArchivePosition position{timeline};
  for (std::string_view rest = terminated; !rest.empty();) {
    std::string_view entry = TakeField(rest, ':');
    const std::uint64_t number = ParsePlainNumber(TakeField(entry, '=')).value_or(0);
    const std::optional<std::uint64_t> last = ParsePlainNumber(entry);
    const auto shard = static_cast<cluster::ShardNumber>(number);
    if (!last || shard != number || !cluster::IsShardNumber(shard)) return std::nullopt;
    for (const auto& other : position.shards) {
      if (cluster::SlotsOf(other.first).Overlaps(cluster::SlotsOf(shard))) return std::nullopt;
    }
    position.shards[shard] = *last;
  }
  return position;
}

}  // namespace

bool ArchivePosition::IsComplete() const {
  std::uint64_t slots = 0;
  for (const auto& entry : shards) slots += cluster::kSlots / std::bit_floor(entry.first);
  return slots == cluster::kSlots;
}

std::string PositionText(const ArchivePosition& position) {
  std::string text = TimelineText(position.timeline);
  for (const auto& [shard, last] : position.shards)
    text += shard == cluster::kRootShard ? fmt::format(":{}", last)
                                         : fmt::format(":{}={}", shard, last);
  return text;
}

std::string MomentText(const Moment& moment) {
  const ArchivePosition* const position = std::get_if<ArchivePosition>(&moment);
  return position != nullptr ? PositionText(*position) : TimeText(std::get<std::uint64_t>(moment));
}

Result<Moment> ParseMoment(std::string_view text, std::uint64_t now_ms) {
  if (text == "now") return Moment(now_ms);
  std::string_view entries = text;
  const std::optional<std::uint64_t> timeline = ParseTimeline(TakeField(entries, ':'));
  if (!timeline) {
    ASSIGN_OR_RETURN(const std::uint64_t time_ms, ParseTimeText(text));
    return Moment(time_ms);
  }
  if (const auto position = ParsePositionEntries(*timeline, entries)) return Moment(*position);
  return Error(Code::kInvalidArgument,
               fmt::format("\"{0}\" is not a position: copy one from beach backup list, such as "
                           "{1}:1042, or {1}:2=1042:3=77 with one entry for each shard",
                           EscapeBytes(text), TimelineText(*timeline)));
}

}  // namespace beachdb::archive
