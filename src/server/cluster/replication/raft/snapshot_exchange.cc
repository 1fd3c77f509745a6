#include "replication/raft/snapshot_exchange.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "snapshots/old_engines.h"

namespace beachdb::cluster {

constexpr std::uint64_t kOfferInterval = 500 * kMillisecond;
constexpr std::uint64_t kRetryPause = 5 * kSecond;

SnapshotExchange::SnapshotExchange(const NodeContext& context, RaftGroup& group, PeerTable& peers,
                                   TaskThread& housekeeping, PeerIdentity self,
                                   PeerSecurity security)
    : context_(context),
      group_(group),
      peers_(peers),
      housekeeping_(housekeeping),
      self_(std::move(self)),
      security_(std::move(security)),
      sender_(
          context.network, context.shard.db, context.shard.directory,
          [&context] { return context.SnapshotRate(); }, context.logger),
      fetcher_(context.service.environment, context.network, context.shard.directory,
               context.logger, [this] {
                 has_result_ = true;
                 context_.shared.loop_inbox.Notify();
               }) {}

void SnapshotExchange::OnChannel(std::unique_ptr<Channel> channel) {
  if (!context_.shared.loop.diverged) sender_.Serve(std::move(channel));
}

void SnapshotExchange::OnLinkChange(NodeId node) {
  if (node == source_) fetcher_.Disconnect();
}

void SnapshotExchange::OnOffer(NodeId from, const SnapshotOffer& offer) {
  if (group_.leadership() != Leadership{offer.term, from} || fetched_) return;
  if (group_.passed().index >= std::max<std::uint64_t>(offer.log_base, 1))
    return group_.AcknowledgePassed();
  // A sender that has lost its power closes no connection. The fetch would wait for a long timeout,
  // while the new leader may need this node for its majority.
  if (!peers_.IsLive(source_)) fetcher_.Disconnect();
  if (context_.Now() < fetch_again_at_) return;
  if (!fetcher_.progress().active) source_ = from;
  fetch_index_ = offer.index_min;
  const Member* const leader = group_.members().Find(from);
  fetcher_.Start(
      [this, address = peers_.AddressOf(leader != nullptr ? *leader : Member{from}),
       version = peers_.VersionOf(from),
       seed = context_.service.environment.Seed()]() -> Result<std::unique_ptr<Channel>> {
        auto channel =
            Channel::Open(context_.network, address, self_, security_, seed, 2 * kSecond);
        // An older process at the sender's address would send its snapshot in clear text.
        if (!channel.ok() || (*channel)->peer().version >= version) return channel;
        return Error(Code::kIoError, "a node of an older release has answered at " + address);
      },
      offer.index_min);
}

void SnapshotExchange::Advance() {
  for (const NodeId node : group_.TakeSnapshotNeeds()) {
    // The snapshot must name its receiver as a member, and the log must continue from it.
    const std::uint64_t base = group_.log().base().index;
    peers_.Send(node,
                SnapshotOffer{group_.state().term, base, std::max(base, group_.members_index())});
    offered_at_[node] = context_.Now();
  }
  if (has_result_.exchange(false)) {
    if (std::optional<Result<FetchedSnapshot>> result = fetcher_.TakeResult()) {
      fetch_error_ = result->ok() ? OkStatus() : result->error();
      // Each attempt makes the leader flush its database, and a lack of space or damage lasts.
      const bool lasts = !result->ok() && (result->error().code() == Code::kNoSpace ||
                                           result->error().code() == Code::kCorruption);
      if (lasts) fetch_again_at_ = context_.Now() + kRetryPause;
      if (result->ok()) fetched_ = **std::move(result);
    }
  }
  if (fetched_ && group_.state().leader != 0 &&
      group_.state().term >= fetched_->state.position.term && context_.Now() >= fetch_again_at_)
    Install();
}

bool SnapshotExchange::IsMeantForThisNode(const AppliedState& snapshot) const {
  const Member* const self = snapshot.members.Find(context_.id);
  return snapshot.shard_number() == context_.shard.number && self != nullptr &&
         self->generation == context_.generation;
}

Status SnapshotExchange::Prepare(const FetchedSnapshot& snapshot) {
  const service::Shard& shard = context_.shard;
  RETURN_IF_ERROR(ReserveEngineFile(shard.db.fs(), shard.directory, snapshot));
  return group_.PrepareRestore(snapshot.state);
}

Status SnapshotExchange::Switch(const FetchedSnapshot& snapshot) const {
  service::Shard& shard = context_.shard;
  // A read that sees the new database must also see that its keys have moved to the children.
  if (snapshot.state.seal) {
    shard.sealed = true;
    shard.serves_reads = false;
  }
  return shard.db.Replace(snapshot.folder);
}

void SnapshotExchange::Install() {
  const bool is_useful = group_.state().leader != context_.id &&
                         fetched_->state.position.index > group_.passed().index &&
                         IsMeantForThisNode(fetched_->state);
  fetch_error_ = is_useful ? Prepare(*fetched_) : OkStatus();
  if (!fetch_error_.ok()) {
    fetch_again_at_ = context_.Now() + kRetryPause;
    if (fetch_error_.error().code() != Code::kNoSpace) context_.Fail(fetch_error_.error());
    return;
  }
  const FetchedSnapshot snapshot = *std::exchange(fetched_, std::nullopt);
  ServedDb& served = context_.shard.db;
  Replaced old{served.Current(), served.path()};
  if (!is_useful || !group_.Restore(snapshot.state, [&] { return Switch(snapshot); })) {
    // After a failure it is unknown which database is the current one, so both must stay.
    if (!context_.shared.failed)
      replaced_.push_back({nullptr, context_.shard.directory + "/" + snapshot.folder});
    return;
  }
  replaced_.push_back(std::move(old));
  // Until the sequencer sees this, it applies its older entries to the old database.
  InstalledSnapshot installed{served.Current(), snapshot.state};
  context_.shared.sequencer_inbox.Post([&](SequencerInput& input) {
    input.leadership = group_.leadership();
    input.committed.clear();
    input.installed = std::move(installed);
  });
  context_.logger.Info(fmt::format("installed a snapshot of the data as of entry {}",
                                   snapshot.state.position.index));
}

void SnapshotExchange::Sweep() {
  context_.shard.health.NoteRead(sender_.damage());

  // The core sends nothing more to a member until it hears how the snapshot has ended. Reporting a
  // failure makes it check again and repeat the offer, which does not disturb a running fetch.
  std::erase_if(offered_at_, [this](const auto& offer) {
    if (context_.Now() - offer.second < kOfferInterval) return false;
    group_.core().ReportOn(offer.first, Core::Report::kSnapshotFailed);
    return true;
  });
  group_.Drain();

  if (fetch_index_ != 0 && group_.passed().index >= fetch_index_) {
    fetcher_.Abandon();
    fetch_index_ = 0;
    fetch_error_ = OkStatus();
  }

  std::erase_if(replaced_, [this](Replaced& old) {
    if (old.db.use_count() > 1) return false;  // A reader still uses the database.
    housekeeping_.Post([&shard = context_.shard, last = std::move(old)]() mutable {
      last.db.reset();
      if (const Status removed = RemoveEngine(shard.db.fs(), shard.directory, last.path);
          !removed.ok())
        shard.service.logger.Warning("cannot remove a replaced database: " +
                                     removed.error().message());
    });
    return true;
  });
}

}  // namespace beachdb::cluster
