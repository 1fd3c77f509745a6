#include "sharding/coordinator.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/try.h"
#include "replication/messages.h"
#include "service/sharded/shard_view.h"
#include "service/time_units.h"
#include "sharding/balancer.h"
#include "sharding/node_sender.h"
#include "sharding/shares.h"

namespace beachdb::sharding {
namespace {

using cluster::LinkEvent;
using cluster::NodeId;
using cluster::ReplicaReport;
using cluster::ShardNumber;

constexpr std::uint64_t kReportInterval = 100 * service::kMillisecond;
constexpr auto kStoredByCluster = service::StoredOptions::Source::kRecord;

// Answers an observer's read for a replica that this node has not opened. The observer would
// otherwise wait until the read's deadline. It repeats its other requests by itself.
void ReturnRead(cluster::SharedLinks& links, const LinkEvent& frame) {
  const std::optional<cluster::PeerMessage> message = cluster::DecodeMessage(frame.bytes);
  const auto* const read = message ? std::get_if<cluster::RemoteRead>(&*message) : nullptr;
  if (read == nullptr) return;
  const std::string result =
      cluster::EncodeMessage(cluster::RemoteReadResult{.result = {.id = read->forward.id}});
  links.Send(frame.node, cluster::SharedLinks::Priority::kBulk,
             {.to = cluster::ShardFrame::To::kObserver, .shard = frame.shard, .bytes = result});
}

ReplicaReport ReportOfSealedRoot(const cluster::ClusterNode& root) {
  const std::shared_ptr<const cluster::ClusterStatus> status = root.status();
  return {.shard = cluster::kRootShard,
          .state = ReplicaReport::State::kHeld,
          .condition = cluster::Condition::kFit,
          .term = status->term,
          .leader = status->leader,
          .commit_index = status->commit_index,
          .applied_index = status->applied_index,
          .is_sealed = true};
}

// Returns whether the shard may still count this generation of the node among its members.
bool MayBeMember(const ShardMap& map, ShardNumber number, std::uint64_t generation) {
  const ShardMap::Shard* const shard = map.FindShard(number);
  if (shard == nullptr || shard->revision < generation) return true;
  const cluster::ShardMember* const member = shard->Find(map.self());
  return member != nullptr && member->generation == generation;
}

ReplicaReport ReportOfListed(const Holdings& holdings, ShardNumber shard) {
  if (const OpenReplica* const open = holdings.Find(shard)) return open->Report();
  ReplicaReport report{.shard = shard, .generation = holdings.file.GenerationOf(shard)};
  if (!holdings.file.Holds(shard)) {
    report.state = ReplicaReport::State::kDeleted;
    report.condition = cluster::Condition::kRemoved;
  } else if (holdings.damaged.contains(shard)) {
    report.state = ReplicaReport::State::kDiverged;
    report.condition = holdings.missing.contains(shard) ? cluster::Condition::kRemoved
                                                        : cluster::Condition::kDamaged;
  }
  return report;
}

// A member that may yet create the children from its own replica keeps the parent from retiring.
bool AwaitsChildren(const Holdings& holdings, const ShardMap& map, ShardNumber shard) {
  return holdings.file.Holds(shard) && !holdings.split.contains(shard) &&
         MayBeMember(map, shard, holdings.file.GenerationOf(shard)) &&
         ReportOfListed(holdings, shard).state != ReplicaReport::State::kDiverged;
}

// Builds the report that a node sends to all nodes. `observed_seals` is Observers::seals.
cluster::ShardsReport MakeOwnReport(const ShardingContext& context, const Holdings& holdings,
                                    const ShardMap& map,
                                    const std::set<ShardNumber>& observed_seals) {
  cluster::ShardsReport report{.layout = holdings.file.layout,
                               .retired = map.LatestRetired(),
                               .zone = context.service.settings.zone,
                               .cluster_address = context.cluster_address,
                               .free_bytes = holdings.free_bytes,
                               .replicas_max = ReplicasMax(context.service.settings),
                               .disk_bytes = holdings.disk_bytes};
  if (!map.IsRetired(cluster::kRootShard)) {
    report.replicas.push_back(ReportOfSealedRoot(context.root));
    if (holdings.split.contains(cluster::kRootShard)) report.sealed.push_back(cluster::kRootShard);
  }
  for (const auto& [shard, entry] : holdings.file.shards) {
    if (entry.state == ShardsFile::State::kRetired || map.IsRetired(shard)) continue;
    if (entry.state == ShardsFile::State::kHeld || MayBeMember(map, shard, entry.generation))
      report.replicas.push_back(ReportOfListed(holdings, shard));
  }
  for (const ShardNumber shard : observed_seals) {
    if (!map.IsRetired(shard) && !AwaitsChildren(holdings, map, shard))
      report.sealed.push_back(shard);
  }
  return report;
}

}  // namespace

Coordinator::Coordinator(const ShardingContext& context, const ShardsFile& file)
    : context_(context),
      links_(context.root.links()),
      layout_(file.layout),
      thread_(context.network, context.service.clock),
      keeper_(context, file, [this] { NoteLocalChange(); }),
      now_(context.Now()),
      map_(file.node, now_),
      holdings_(keeper_.holdings()) {
  for (const ShardNumber shard : file.LatestRetired()) map_.Retire(shard);
  for (const auto& [shard, entry] : file.shards) {
    if (!map_.IsRetired(shard)) context.service.led_shards.NoteEarlier(shard, now_);
  }
}

Status Coordinator::Start(std::optional<std::uint64_t> root_seal_index) {
  observers_.emplace(context_, map_.self(), [this] { thread_.Notify(); });
  observers_->Begin(layout_, root_seal_index, context_.root.TakeOpenWatches());
  // A node that has served the root stays ready while the root's children elect their leaders.
  if (root_seal_index && context_.root.ready()) readiness_.Extend();
  map_.SetRoot(context_.root.members(), now_);
  map_.Refresh(now_);
  published_map_.Set(std::make_shared<const ShardMap>(map_));
  PublishView();

  links_.Attach(cluster::ShardFrame::To::kNode, [this](LinkEvent event) {
    thread_.Post([&](Input& input) { input.for_node.push_back(std::move(event)); });
  });
  links_.Attach(cluster::ShardFrame::To::kObserver,
                [this](LinkEvent event) { observers_->Post(std::move(event)); });
  RETURN_IF_ERROR(sleep_.emplace(context_, map_).Start());
  RETURN_IF_ERROR(keeper_.Start());
  return thread_.Start("beachd-shards", std::bind_front(&Coordinator::Iterate, this));
}

void Coordinator::Stop() {
  links_.Detach(cluster::ShardFrame::To::kNode);
  links_.Detach(cluster::ShardFrame::To::kObserver);
  thread_.Stop();
  backups_.Stop();
  shared_state_.Reset();
  observers_.reset();
  holdings_.reset();
  keeper_.Stop();
  sleep_.reset();
}

void Coordinator::OnRootChange() {
  keeper_.Wake();
  NoteLocalChange();
}

void Coordinator::NoteLocalChange() {
  thread_.Post([](Input& input) { input.has_local_change = true; });
}

std::uint64_t Coordinator::Iterate(const Input& input) {
  now_ = context_.Now();
  const bool is_periodic = now_ >= periodic_at_;
  if (is_periodic) periodic_at_ = now_ + kReportInterval;

  const bool reports = is_periodic || input.has_local_change;
  if (reports || !input.for_node.empty()) {
    holdings_ = keeper_.holdings();
    for (const LinkEvent& event : input.for_node) OnNodeEvent(event);
    if (reports) Report();
    // A refresh visits every shard, and a large cluster sends hundreds of reports per second.
    const bool has_changed = (reports || map_.has_news()) && RefreshMap();
    for (const cluster::ShardStep& step : std::exchange(steps_, {}))
      leader_duties_.OnStep(*holdings_, step);
    for (const NodeId node : std::exchange(reporters_, {}))
      leader_duties_.SendNotices(*holdings_, node);
    leader_duties_.Advance(*holdings_);
    if (reports || has_changed) {
      UpdateObservers();
      published_map_.Set(std::make_shared<const ShardMap>(map_));
    }
  }
  if (is_periodic) {
    sleep_->Advance(*holdings_);
    root_duties_.Advance();
    AllowPurges();
    ShareOptions();
    shared_state_.Advance(map_, now_);
    backups_.Sweep();
  }

  std::vector<service::PipelineRef> answered;
  const bool has_work = observers_->Step(answered);
  const bool was_ready = readiness_.is_ready();
  if (reports || !readiness_.is_ready()) readiness_.Update(*observers_);
  // The router needs the children of a sealed shard before it gets that shard's pipelines back.
  if (observers_->TakeChange() || readiness_.is_ready() != was_ready) PublishView();
  if (!answered.empty()) context_.complete(answered);
  links_.Flush();

  const std::uint64_t due = has_work ? 0 : periodic_at_;
  if (now_ >= sweep_at_ || reports) {
    sweep_at_ = UINT64_MAX;
    for (const auto& [shard, open] : holdings_->open) {
      const std::uint64_t tick_at = open->Tick(now_);
      // The sweepers of sleeping replicas share the periodic wake-ups.
      if (!open->replica().is_asleep()) sweep_at_ = std::min(sweep_at_, tick_at);
    }
  }
  return std::min(due, sweep_at_);
}

// ---- input from other nodes ---------------------------------------------------------------------

void Coordinator::OnNodeEvent(const LinkEvent& event) {
  if (event.what == LinkEvent::What::kLinkUp) {
    if (event.node == map_.self()) return;
    linked_.insert(event.node);
    full_report_at_ = 0;
    NoteLocalChange();  // The node needs a report at once.
  } else if (event.what == LinkEvent::What::kLinkDown) {
    linked_.erase(event.node);
    report_checksums_.erase(event.node);
    map_.NoteLinkDown(event.node);
  } else if (event.to == cluster::ShardFrame::To::kReplica) {
    event.generation == 0 ? ReturnRead(links_, event) : OnFrameWithoutReplica(event);
  } else if (std::optional<NodeMessage> message = DecodeNodeMessage(event.bytes)) {
    OnMessage(event.node, *std::move(message), event.bytes);
  } else {
    WarnAbout(event.node, "it is malformed, or of a newer release");
  }
}

void Coordinator::OnMessage(NodeId from, NodeMessage message, std::string_view bytes) {
  if (auto* report = std::get_if<cluster::ShardsReport>(&message)) {
    const Status noted = map_.NoteReport(from, std::move(*report), now_);
    if (!noted.ok()) return WarnAbout(from, noted.error().message());
    reporters_.push_back(from);
    report_checksums_[from] = crc32c::Value(bytes);
  } else if (const auto* heartbeat = std::get_if<Heartbeat>(&message)) {
    const auto known = report_checksums_.find(from);
    if (known != report_checksums_.end() && known->second == heartbeat->checksum)
      map_.NoteHeartbeat(from, now_);
  } else if (const auto* step = std::get_if<cluster::ShardStep>(&message)) {
    steps_.push_back(*step);
  } else if (const auto* prepare = std::get_if<PrepareSplit>(&message)) {
    if (holdings_->Find(prepare->shard) != nullptr) keeper_.Prepare(prepare->shard);
  } else if (const auto* request = std::get_if<BackupRequest>(&message)) {
    backups_.OnRequest(*holdings_, from, *request);
  } else if (auto* reply = std::get_if<BackupReply>(&message)) {
    backups_.OnReply(std::move(*reply));
  } else if (const auto* options = std::get_if<OptionsNotice>(&message)) {
    context_.service.shard().stored_options.Merge(kStoredByCluster, options->values);
    has_leaders_options_ = true;
  } else if (const auto* serving = std::get_if<ServingNotice>(&message)) {
    readiness_.OnNotice(from, *serving);
  } else if (const auto* notice = std::get_if<RemovalNotice>(&message)) {
    const std::uint64_t generation = holdings_->file.GenerationOf(notice->shard);
    if (notice->generation < generation) context_.service.NoteHazard("outdated-notice");
    if (notice->generation == generation && holdings_->file.Holds(notice->shard))
      keeper_.Delete(notice->shard, generation);
  }
}

// Until the parent is retired, a member gets a child's data from its replica of the parent.
void Coordinator::OnFrameWithoutReplica(const LinkEvent& frame) {
  const ShardNumber shard = frame.shard;
  if (!cluster::IsShardNumber(shard) || shard == cluster::kRootShard || map_.IsRetired(shard) ||
      !map_.IsRetired(cluster::ParentOf(shard)) ||
      frame.generation <= holdings_->file.GenerationOf(shard))
    return;
  const std::optional<cluster::PeerMessage> message = cluster::DecodeMessage(frame.bytes);
  const auto* const raft = message ? std::get_if<cluster::RaftFrame>(&*message) : nullptr;
  if (raft == nullptr) return;
  using enum cluster::RaftMessage::Type;
  if (raft->header.type == kPreVote || raft->header.type == kVote)
    context_.service.NoteHazard("empty-replica-for-vote");
  keeper_.CreateEmpty(shard, frame.generation);
}

void Coordinator::WarnAbout(NodeId node, std::string_view fault) {
  constexpr std::uint64_t kWarningInterval = 60 * service::kSecond;
  if (now_ < next_warning_at_) return;
  next_warning_at_ = now_ + kWarningInterval;
  context_.service.logger.Warning(fmt::format("ignoring a message about shards from node {}: {}",
                                              cluster::IdText(node), fault));
}

// ---- the map ------------------------------------------------------------------------------------

void Coordinator::Report() {
  map_.SetRoot(context_.root.members(), now_);
  map_.SetLinks(cluster::LinkTable(context_.root.status()->members));
  if (const auto seal = context_.root.seal(); seal && seal->is_retired)
    map_.Retire(cluster::kRootShard);
  cluster::ShardsReport report = MakeOwnReport(context_, *holdings_, map_, observers_->seals());
  const std::string encoded = Abbreviate(EncodeNodeMessage(report));
  for (const NodeId node : linked_) SendToNode(links_, node, encoded);
  if (const Status noted = map_.NoteReport(map_.self(), std::move(report), now_); !noted.ok())
    WarnAbout(map_.self(), noted.error().message());
}

// A sleeping replica proves that all nodes know heartbeats, and that they hear this node.
std::string Coordinator::Abbreviate(std::string report) {
  const auto sleeps = [](const auto& entry) { return entry.second->replica().is_asleep(); };
  if (report == sent_report_ && now_ < full_report_at_ &&
      std::ranges::any_of(holdings_->open, sleeps))
    return EncodeNodeMessage(Heartbeat{crc32c::Value(report)});
  full_report_at_ = now_ + service::kSecond;
  sent_report_ = report;
  return report;
}

bool Coordinator::RefreshMap() {
  bool has_changed = map_.Refresh(now_);
  for (const ShardNumber shard : map_.ShardsToRetire()) {
    map_.Retire(shard);
    has_changed |= map_.Refresh(now_);
  }

  if (std::vector<ShardNumber> retired = map_.LatestRetired(); retired != retired_) {
    retired_ = std::move(retired);
    keeper_.Retire(retired_);
    NoteLocalChange();
  }
  return has_changed;
}

void Coordinator::AllowPurges() {
  const bool all_are_purged = std::ranges::all_of(
      holdings_->open, [](const auto& entry) { return entry.second->shard().is_purged.load(); });
  const std::vector<ShardNumber> waiting =
      all_are_purged ? std::vector<ShardNumber>()
                     : ShardsWhosePurgeWaits(map_, BalancerOptionsOf(context_.service.settings));
  for (const auto& [shard, open] : holdings_->open) {
    open->shard().may_purge =
        map_.IsRetired(cluster::ParentOf(shard)) && std::ranges::count(waiting, shard) == 0;
  }
}

void Coordinator::ShareOptions() {
  const auto first = std::ranges::find_if(map_.shards(), [](const auto& entry) {
    return !entry.second.is_sealed && entry.second.leader != 0;
  });
  const bool leads = first != map_.shards().end() && first->second.leader == map_.self();
  // Any other replica may lag, so it counts only until this node has heard from a leader.
  for (const auto& [shard, open] : holdings_->open) {
    if (leads ? shard != first->first : has_leaders_options_) continue;
    const OptionsNotice notice{open->shard().stored_options.ValuesFrom(kStoredByCluster)};
    if (notice.values.empty()) continue;
    context_.service.shard().stored_options.Merge(kStoredByCluster, notice.values);
    if (!leads) return;
    const std::string encoded = EncodeNodeMessage(notice);
    for (const NodeId node : linked_) SendToNode(links_, node, encoded);
  }
}

// ---- the clients' side --------------------------------------------------------------------------

void Coordinator::UpdateObservers() {
  LocalReplicas sources;
  for (const auto& [shard, open] : holdings_->open) {
    const cluster::Replica& replica = open->replica();
    if (!replica.is_running_voter()) continue;
    const cluster::ReplicaReport report = replica.report();
    sources[shard] = {replica.shard(), report.applied_index, report.condition};
  }
  observers_->Update(map_, sources);
}

void Coordinator::PublishView() {
  context_.service.PublishShardView(std::make_shared<const service::ShardView>(
      service::ShardView{layout_, observers_->Routes(), readiness_.is_ready()}));
}

}  // namespace beachdb::sharding
