#include "replication/raft/log_retention.h"

#include <algorithm>
#include <utility>

#include "archive/source_support.h"
#include "service/write/low_space.h"

namespace beachdb::cluster {

std::uint64_t LogRetention::SizeAfter(std::uint64_t index) const {
  const RaftLog& log = group_.log();
  index = std::clamp(index, log.base().index, log.last_index());
  return std::max(log.BytesAfter(index), (log.last_index() - index) * kEntryBytesMin);
}

std::uint64_t LogRetention::FirstIndexWithin(std::uint64_t low, std::uint64_t limit) const {
  for (std::uint64_t high = group_.log().last_index(); low < high;) {
    const std::uint64_t middle = low + (high - low) / 2;
    if (SizeAfter(middle) > limit) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

std::uint64_t LogRetention::IndexNeededBy(NodeId member, std::optional<std::uint64_t> held_index) {
  const std::uint64_t size_max = context_.LogBytesMax();
  const std::uint64_t base = group_.log().base().index;
  const NodeReport* const report = peers_.LatestReport(member);
  const std::uint64_t applied = report != nullptr ? report->applied_index : base;
  const std::uint64_t lag = applied >= base ? SizeAfter(applied) : 0;
  std::uint64_t limit = size_max;
  if (report != nullptr && peers_.IsLive(member)) {
    limit = kLiveFactor * size_max;
    CatchUpMeter& meter = meters_[member];
    meter.Update(context_.Now(), *report, lag - std::min(lag, limit));
    if (meter.is_closing_in()) limit = UINT64_MAX;
    // Any node may be the leader by the time that the member has its snapshot. Only the sender
    // knows the snapshot's index.
    if (meter.is_fetching() && applied < base) return held_index.value_or(base);
  }
  return applied >= base && lag <= limit ? applied : UINT64_MAX;
}

std::uint64_t LogRetention::IndexNeededByArchive() const {
  if (context_.shard.archive == nullptr) return UINT64_MAX;
  const SharedState& shared = context_.shared;
  const RaftLog& log = group_.log();
  const std::uint64_t limit = archive::UnarchivedBytesMax(
      context_.service.settings.archive_buffer,
      {shared.loop.free_bytes, log.BytesAfter(log.base().index), shared.loop.reserve_bytes});
  // The last archived entry stays, because it proves that the archive has this log's history.
  // Beyond the limit the newest entries stay, because another node may have archived the others.
  const std::uint64_t low =
      std::max<std::uint64_t>(shared.archived_index, log.base().index + 1) - 1;
  // The replicas of a sharded node are too many for each to follow the option memory.
  const std::uint64_t entries_max =
      std::max(kArchiveEntriesMin, context_.shard.number == kRootShard
                                       ? context_.service.settings.memory / kEntryMemoryBytes
                                       : 0);
  return FirstIndexWithin(std::max(low, log.last_index() - std::min(log.last_index(), entries_max)),
                          limit);
}

void LogRetention::Sweep(std::optional<std::uint64_t> held_index) {
  const std::uint64_t size_max = context_.LogBytesMax();
  const std::uint64_t durable = context_.shard.db.Current()->DurableIndex();
  const Membership& members = group_.members();
  std::erase_if(meters_, [&](const auto& meter) { return members.Find(meter.first) == nullptr; });
  std::uint64_t through =
      std::min({durable, held_index.value_or(UINT64_MAX), IndexNeededByArchive(),
                FirstIndexWithin(observed_index_, size_max),
                FirstIndexWithin(subscribed_index_, kLiveFactor * size_max)});
  for (const Member& member : members.members)
    through = std::min(through, IndexNeededBy(member.id, held_index));
  group_.DropLogThrough(context_.shared.loop.low_on_space ? durable : through);

  // The engine flushes when its memtable is full, but entries such as pub/sub messages fill only
  // the log. The limit also bounds the entries that a restart must replay.
  const bool is_long = SizeAfter(durable) > std::min<std::uint64_t>(size_max / 2, 64u << 20);
  // The tables of an emptied root are dropped only once its deletion has been flushed.
  const bool flush = (is_long || group_.life() == ShardLife::kRetired) &&
                     context_.shared.sequencer.applied_index > durable;
  if (housekeeping_.idle()) housekeeping_.Post([this, flush] { DoSlowWork(flush); });
}

void LogRetention::DoSlowWork(bool flush) {
  const service::Shard& shard = context_.shard;
  const service::Settings& settings = context_.service.settings;
  const std::uint64_t for_node = context_.shared.shares.Get().reserve_bytes;
  const std::uint64_t needed = for_node != 0 ? for_node : service::LowSpaceMark(settings);
  const Result<std::uint64_t> free_bytes = shard.db.fs().FreeSpace(shard.directory);
  if (free_bytes.ok()) {
    context_.shared.loop.free_bytes = *free_bytes;
    context_.shared.loop.reserve_bytes = needed;
    low_on_space_ = *free_bytes < needed;
  }

  Status outcome = group_.log().PrepareSpace();
  if (outcome.ok() && flush) outcome = shard.db.Current()->Flush();
  if (outcome.ok() && !free_bytes.ok()) outcome = free_bytes.error();
  if (std::exchange(reported_, outcome).ok() && !outcome.ok())
    context_.logger.Warning("cannot make room in the Raft log: " + outcome.error().message());
}

}  // namespace beachdb::cluster
