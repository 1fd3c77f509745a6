#include "sharding/replica_keeper.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "raft_store/missing_files.h"
#include "raft_store/replica_directory.h"
#include "replication/shards/replica_output.h"
#include "service/time_units.h"

namespace beachdb::sharding {
namespace {

using cluster::ShardNumber;

constexpr std::uint64_t kMeasureInterval = service::kSecond;
constexpr std::uint64_t kClosingInterval = 100 * service::kMillisecond;
constexpr std::uint64_t kPreparationNanos = 10 * service::kSecond;
// A file system may report unlimited space, and the balancer adds up the reported sizes.
constexpr std::uint64_t kFreeBytesMax = std::uint64_t{1} << 48;

std::string ClosingAction(ShardNumber shard) {
  return fmt::format("close its replica of shard {}", shard);
}

bool MaySendSnapshot(const cluster::ClusterControl& group) {
  const std::shared_ptr<const cluster::ClusterStatus> status = group.status();
  return status->role == cluster::Role::kLeader &&
         std::ranges::any_of(status->members, [](const cluster::MemberStatus& other) {
           return other.live &&
                  (!other.member.voter || (other.report && other.report->snapshot_bytes > 0));
         });
}

}  // namespace

const OpenReplica* Holdings::Find(ShardNumber shard) const {
  const auto found = open.find(shard);
  return found == open.end() ? nullptr : found->second.get();
}

ReplicaKeeper::ReplicaKeeper(const ShardingContext& context, ShardsFile file,
                             std::function<void()> on_change)
    : context_(context),
      on_change_(std::move(on_change)),
      output_(std::make_shared<cluster::ReplicaOutput>(
          context.service, JoinPath(context.service.shard().directory, kShardsFolder),
          context.root.status()->cluster, context.pools, context.root.links())),
      directories_(context.service.shard().db.fs(), context.service.shard().directory, file),
      thread_(context.network, context.service.clock) {
  holdings_.Set(std::make_shared<const Holdings>(Holdings{std::move(file)}));
}

Status ReplicaKeeper::Start() {
  // The root's children need this flush, which can run beside the syncs of Recover.
  attempts_.StartJob("store the seal of shard 1", [this]() -> Status {
    RETURN_IF_ERROR(cluster::FlushSeal(*context_.service.shard().db.Current()));
    return OkStatus();
  });
  return thread_.Start("beachd-replicas", std::bind_front(&ReplicaKeeper::RunRound, this));
}

void ReplicaKeeper::UploadRest() {
  thread_.Stop();
  for (const auto& [shard, open] : state_.open) open->threads().BeginLastUpload();
  for (const auto& [shard, open] : state_.open) open->threads().FinishLastUpload();
}

void ReplicaKeeper::Stop() {
  thread_.Stop();
  for (const auto& [shard, open] : state_.open) open->Stop();
  attempts_.DropJobs();
}

// ---- requests from other threads ----------------------------------------------------------------

void ReplicaKeeper::Retire(std::vector<ShardNumber> shards) {
  thread_.Post([&](Requests& requests) { requests.retired = std::move(shards); });
}

void ReplicaKeeper::CreateEmpty(ShardNumber shard, std::uint64_t generation) {
  thread_.Post([&](Requests& requests) {
    requests.empty[shard] = std::max(requests.empty[shard], generation);
  });
}

void ReplicaKeeper::Delete(ShardNumber shard, std::uint64_t generation) {
  thread_.Post([&](Requests& requests) {
    requests.removed[shard] = std::max(requests.removed[shard], generation);
  });
}

void ReplicaKeeper::Prepare(ShardNumber shard) {
  thread_.Post([&](Requests& requests) { requests.prepared.insert(shard); });
}

// ---- a round ------------------------------------------------------------------------------------

std::uint64_t ReplicaKeeper::RunRound(Requests requests) {
  if (!requests.retired.empty()) retired_ = std::move(requests.retired);
  attempts_.FinishJobs();
  has_recovered_ =
      has_recovered_ || Attempt("prepare its directory for shards", [this] { return Recover(); });
  if (has_recovered_) {
    StartRestored();
    // Clients wait for the children of a split, so those come before all other work.
    OpenHeld();
    SplitSealed();
    ServeRequests(requests);
    OpenHeld();
    ExpirePreparations();
    RemoveClosed();
    RemoveEarlierNodeLogs();
    CheckSecondVoters();
    if (context_.Now() >= measure_at_) Measure();
  }
  for (const std::string& path : directories_.TakeSetAside()) {
    context_.service.logger.Warning(
        path + " holds a replica that this node does not use; remove it once its shard is healthy");
  }
  const std::uint64_t retry_at = attempts_.Sweep();
  Publish();
  if (!closing_.empty()) return context_.Now() + kClosingInterval;
  return has_recovered_ ? std::min(measure_at_, retry_at) : retry_at;
}

bool ReplicaKeeper::Attempt(const std::string& action, const std::function<Status()>& step) {
  return !thread_.is_stopping() && attempts_.Run(action, step);
}

void ReplicaKeeper::Publish() {
  auto next = std::make_shared<Holdings>(state_);
  next->file = directories_.file();
  next->problems = attempts_.Problems();
  if (claim_ == PartClaim::kLost) next->problems.push_back(LostPartProblem(context_));
  for (const auto& [shard, damage] : state_.damaged) {
    next->problems.push_back(fmt::format(
        "This node's replica of shard {} is damaged: {}. The balancer replaces it while the shard "
        "has a quorum, and its files stay until then.",
        shard, damage));
  }
  const std::shared_ptr<const Holdings> last = holdings_.Get();
  const bool has_changed = next->file != last->file || next->open != last->open ||
                           next->damaged != last->damaged || next->split != last->split;
  holdings_.Set(std::move(next));
  if (has_changed) on_change_();
}

// ---- opening ------------------------------------------------------------------------------------

Status ReplicaKeeper::Recover() {
  Status recovered = directories_.Recover();
  if (!recovered.ok() && recovered.error().code() == Code::kCorruption && context_.on_fatal)
    context_.on_fatal(recovered.error());
  return recovered;
}

void ReplicaKeeper::StartRestored() {
  if (claim_ != PartClaim::kAwaited) return;
  Attempt("start its restored shards", [this]() -> Status {
    // Even a claim that fails may have listed some replicas.
    const Result<PartClaim> claim = ClaimRestoredPart(context_, directories_);
    ASSIGN_OR_RETURN(awaits_second_voters_, AwaitsSecondVoters(context_));
    ASSIGN_OR_RETURN(claim_, claim);
    return OkStatus();
  });
  if (claim_ == PartClaim::kLost) context_.service.logger.Warning(LostPartProblem(context_));
}

void ReplicaKeeper::CheckSecondVoters() {
  const auto may_be_alone = [this](const auto& listed) {
    if (listed.second.state != ShardsFile::State::kHeld) return false;
    const OpenReplica* const open = state_.Find(listed.first);
    return open == nullptr ||
           std::ranges::count_if(open->Report().members, &cluster::ShardMember::voter) == 1;
  };
  if (awaits_second_voters_ && claim_ != PartClaim::kAwaited &&
      std::ranges::none_of(directories_.file().shards, may_be_alone)) {
    awaits_second_voters_ = !Attempt("note that its restored shards have further voters",
                                     [this] { return NoteSecondVoters(context_); });
  }
  for (const auto& [shard, open] : state_.open)
    open->replica().RequireSecondVoter(awaits_second_voters_);
}

void ReplicaKeeper::OpenHeld() {
  for (const auto& listed : directories_.file().shards) {
    const ShardNumber shard = listed.first;
    if (listed.second.state != ShardsFile::State::kHeld || state_.open.contains(shard) ||
        state_.damaged.contains(shard))
      continue;
    Attempt(fmt::format("open its replica of shard {}", shard), [&] { return Open(shard); });
  }
}

Status ReplicaKeeper::Open(ShardNumber shard) {
  const Status prepared = directories_.PrepareToOpen(shard);
  auto opened = prepared.ok() ? OpenDirectory(shard, directories_.file().GenerationOf(shard),
                                              /*is_new=*/false)
                              : prepared.error();
  if (!opened.ok() && opened.error().code() == Code::kCorruption) {
    state_.damaged[shard] = opened.error().message();
    if (!prepared.ok()) state_.missing.insert(shard);
    context_.service.logger.Log(
        LogLevel::kError,
        fmt::format("shard {}: this replica is damaged: {}", shard, opened.error().message()));
    return OkStatus();
  }
  if (!opened.ok()) return opened.error();
  return StartReplica(*std::move(opened));
}

Status ReplicaKeeper::StartReplica(std::unique_ptr<cluster::Replica> replica) {
  const ShardNumber shard = replica->shard()->number;
  replica->RequireSecondVoter(awaits_second_voters_);
  auto open = std::make_shared<OpenReplica>(std::move(replica));
  open->Measure(context_.Now());
  RETURN_IF_ERROR(open->Start(context_, [this] {
    Wake();
    on_change_();
  }));
  state_.open[shard] = std::move(open);
  measure_at_ = 0;
  Publish();
  return OkStatus();
}

Shares ReplicaKeeper::SharesForAnother() const {
  GroupCounts counts = CountGroups();
  ++counts.replicas;
  return SharesOf(context_.service.settings, counts);
}

Options ReplicaKeeper::EngineOptionsWith(const Shares& shares) const {
  service::Service& service = context_.service;
  Options options = service::EngineOptions(service.settings, service.environment, context_.sink);
  options.memory_budget = shares.memory;
  options.write_buffer = shares.write_buffer;
  return options;
}

cluster::ReplicaOptions ReplicaKeeper::OptionsOf(ShardNumber shard, std::uint64_t generation,
                                                 bool is_new) const {
  const Shares shares = SharesForAnother();
  return {.pools = &context_.pools,
          .output = output_,
          .shard = shard,
          .generation = generation,
          .cluster = context_.root.status()->cluster,
          .node = directories_.file().node,
          .addresses = context_.addresses,
          .directory = directories_.PathOf(shard),
          .is_new = is_new,
          .layout = directories_.file().layout,
          .engine = EngineOptionsWith(shares),
          .shares = shares.replica,
          .version = context_.version,
          .ttl_clock = context_.ttl_clock,
          .security = context_.security};
}

Result<std::unique_ptr<cluster::Replica>> ReplicaKeeper::OpenDirectory(ShardNumber shard,
                                                                       std::uint64_t generation,
                                                                       bool is_new) {
  return cluster::Replica::Open(context_.service, context_.network, context_.root.links(),
                                OptionsOf(shard, generation, is_new));
}

// ---- splitting ----------------------------------------------------------------------------------

void ReplicaKeeper::SplitSealed() {
  CreateChildren(context_.service.shard(), context_.root, nullptr);
  for (const auto& [shard, open] : state_.open)
    CreateChildren(open->shard(), open->replica(), open);
}

std::vector<ShardNumber> ReplicaKeeper::MissingChildren(ShardNumber parent,
                                                        const cluster::SealRecord& seal) const {
  std::vector<ShardNumber> missing;
  if (seal.is_retired || directories_.file().IsRetired(parent) ||
      std::ranges::count(seal.members, directories_.file().node, &cluster::Member::id) == 0)
    return missing;
  for (const ShardNumber child : {seal.seal.lower, seal.seal.upper}) {
    if (directories_.MayCreate(child, cluster::kFirstGeneration)) missing.push_back(child);
  }
  return missing;
}

void ReplicaKeeper::CreateChildren(const service::Shard& parent, const cluster::GroupNode& group,
                                   const std::shared_ptr<OpenReplica>& open) {
  const std::optional<cluster::SealRecord> seal = group.seal();
  if (!seal || state_.split.contains(parent.number)) return;
  // Invalid data must not spread. Such a node gets the children by snapshots instead.
  if (!group.AvailableForStaleReads().ok() || !parent.health.damage().ok()) return;
  const std::vector<ShardNumber> missing = MissingChildren(parent.number, *seal);
  if (missing.empty()) {
    state_.split.insert(parent.number);
    return;
  }
  const std::string action = fmt::format("create the children of shard {}", parent.number);
  const auto begin = [&]() -> Status {
    RETURN_IF_ERROR(directories_.Release(parent.number));
    return directories_.BeginCreating(missing);
  };
  if (!attempts_.IsDue(action) || !Attempt("begin to " + action, begin)) return;

  const auto children = std::make_shared<std::vector<ChildReplica>>();
  for (const ShardNumber child : missing) {
    children->push_back({OptionsOf(child, cluster::kFirstGeneration, /*is_new=*/false)});
    building_.insert(child);
  }
  // The copy of `open` keeps the parent from closing, even if it retires meanwhile.
  attempts_.StartJob(
      action,
      [this, &parent, open, children] { return BuildChildren(context_, parent, *children); },
      [this, &parent, children](const Status& built) {
        Status adopted = AdoptChildren(*children, built);
        if (adopted.ok()) state_.split.insert(parent.number);
        return adopted;
      });
}

Status ReplicaKeeper::AdoptChildren(std::vector<ChildReplica>& children, const Status& built) {
  std::vector<ShardNumber> wanted;
  for (const auto& [options, replica] : children) {
    building_.erase(options.shard);
    if (replica != nullptr && directories_.MayCreate(options.shard, options.generation))
      wanted.push_back(options.shard);
  }
  Status outcome =
      built.ok() ? directories_.FinishCreating(wanted, cluster::kFirstGeneration) : built;
  const auto start_or_remove = [this](ChildReplica& child) -> Status {
    const ShardNumber shard = child.options.shard;
    if (!directories_.file().Holds(shard)) {
      child.replica.reset();
      return directories_.Remove(shard);
    }
    context_.service.logger.Info(
        fmt::format("shard {}: created a replica from shard {}", shard, cluster::ParentOf(shard)));
    RETURN_IF_ERROR(directories_.PrepareToOpen(shard));
    return StartReplica(std::move(child.replica));
  };
  for (ChildReplica& child : children) {
    const Status done = start_or_remove(child);
    if (outcome.ok()) outcome = done;
  }
  return outcome;
}

void ReplicaKeeper::PrepareNow(const std::shared_ptr<OpenReplica>& open) {
  const ShardNumber shard = open->shard().number;
  prepared_until_[shard] = context_.Now() + kPreparationNanos;
  if (open->is_prepared) return;
  const auto reserve = [this, open, shard](const Status& flushed) -> Status {
    RETURN_IF_ERROR(flushed);
    if (!prepared_until_.contains(shard)) return OkStatus();  // It has expired during the flush.
    RETURN_IF_ERROR(directories_.Reserve(shard, SharesForAnother().ballast_bytes));
    open->is_prepared = true;
    on_change_();
    return OkStatus();
  };
  attempts_.StartJob(
      fmt::format("prepare the split of shard {}", shard),
      [open] { return open->shard().db.Current()->Flush(); }, reserve);
}

void ReplicaKeeper::ExpirePreparations() {
  std::erase_if(prepared_until_, [this](const auto& entry) {
    const ShardNumber shard = entry.first;
    const auto open = state_.open.find(shard);
    const bool is_open = open != state_.open.end();
    if (is_open && !state_.split.contains(shard) && context_.Now() < entry.second) return false;
    if (is_open) open->second->is_prepared = false;
    return Attempt(fmt::format("release the space for a split of shard {}", shard),
                   [&] { return directories_.Release(shard); });
  });
}

// ---- moving and retiring ------------------------------------------------------------------------

void ReplicaKeeper::ServeRequests(const Requests& requests) {
  for (const ShardNumber shard : retired_) {
    if (directories_.file().IsRetired(shard) || AwaitsArchive(shard)) continue;
    Attempt(fmt::format("record that shard {} is retired", shard),
            [&] { return RetireNow(shard); });
  }
  for (const auto& removed : requests.removed) {
    const ShardNumber shard = removed.first;
    if (!directories_.file().Holds(shard) ||
        directories_.file().GenerationOf(shard) != removed.second)
      continue;
    Attempt(fmt::format("delete its replica of shard {}", shard), [&] { return DeleteNow(shard); });
  }
  for (const auto& empty : requests.empty) {
    if (!directories_.MayCreate(empty.first, empty.second) || building_.contains(empty.first))
      continue;
    Attempt(fmt::format("create a replica of shard {}", empty.first),
            [&] { return CreateEmptyNow(empty.first, empty.second); });
  }
  for (const ShardNumber shard : requests.prepared) {
    const auto open = state_.open.find(shard);
    if (open != state_.open.end() && !open->second->replica().seal()) PrepareNow(open->second);
  }
}

Status ReplicaKeeper::CreateEmptyNow(ShardNumber shard, std::uint64_t generation) {
  // A node is a member at most once, so the shard has removed the older generation.
  if (directories_.file().Holds(shard)) RETURN_IF_ERROR(DeleteNow(shard));
  ASSIGN_OR_RETURN(const bool is_sealed,
                   cluster::FlushSeal(*context_.service.shard().db.Current()));
  // A later message repeats the request.
  if (!is_sealed || closing_.contains(shard)) return OkStatus();
  RETURN_IF_ERROR(
      directories_.Create(shard, generation, [&](const std::string& /*path*/) -> Result<bool> {
        RETURN_IF_ERROR(OpenDirectory(shard, generation, /*is_new=*/true));
        return true;
      }));
  context_.service.logger.Info(
      fmt::format("shard {}: created an empty replica of generation {}", shard, generation));
  return OkStatus();
}

Status ReplicaKeeper::DeleteNow(ShardNumber shard) {
  RETURN_IF_ERROR(directories_.MarkDeleted(shard));
  context_.service.logger.Info(
      fmt::format("shard {}: deleting this replica, because the shard has removed it", shard));
  Dismiss(shard);
  return OkStatus();
}

// The children's logs continue the parent's only if that one reaches the seal. Otherwise the
// archive has a gap until they have bases of their own.
bool ReplicaKeeper::AwaitsArchive(ShardNumber shard) {
  constexpr std::uint64_t kArchiveWaitNanos = 30 * service::kSecond;
  const bool is_archiving = std::ranges::any_of(state_.open, [shard](const auto& entry) {
    const OpenReplica& open = *entry.second;
    return (entry.first == shard || cluster::DescendsFrom(shard, entry.first)) &&
           open.replica().seal() && open.threads().is_archiving();
  });
  if (!is_archiving) return false;
  const std::uint64_t now = context_.Now();
  return now < archive_deadlines_.try_emplace(shard, now + kArchiveWaitNanos).first->second;
}

Status ReplicaKeeper::RetireNow(ShardNumber shard) {
  const ShardsFile before = directories_.file();
  RETURN_IF_ERROR(directories_.Retire(shard));
  context_.service.logger.Info(fmt::format("shard {}: retired after its split", shard));
  for (const auto& [listed, entry] : before.shards) {
    if (before.Holds(listed) && !directories_.file().Holds(listed)) Dismiss(listed);
  }
  return OkStatus();
}

void ReplicaKeeper::Dismiss(ShardNumber shard) {
  std::shared_ptr<OpenReplica>& closing = closing_[shard];
  if (auto open = state_.open.extract(shard)) closing = std::move(open.mapped());
  state_.damaged.erase(shard);
  state_.missing.erase(shard);
  state_.split.erase(shard);
  measure_at_ = 0;
  Publish();
  if (closing == nullptr) return;
  attempts_.StartJob(ClosingAction(shard), [closing] {
    closing->Stop();
    return OkStatus();
  });
}

// A replica closes in a job, and never on a reactor, because that waits for the disk.
void ReplicaKeeper::RemoveClosed() {
  for (auto& [shard, open] : closing_) {
    if (open.use_count() != 1 || !open->Release()) continue;
    attempts_.StartJob(ClosingAction(shard), [last = std::move(open)]() mutable {
      last.reset();
      return OkStatus();
    });
  }
  std::erase_if(closing_, [this](const auto& entry) {
    return entry.second == nullptr && attempts_.IsDue(ClosingAction(entry.first)) &&
           Attempt(fmt::format("remove the files of shard {}", entry.first),
                   [&] { return directories_.Remove(entry.first); });
  });
}

// A replica that is missing or damaged may return at a later start, and then needs its node log.
void ReplicaKeeper::RemoveEarlierNodeLogs() {
  const auto is_unopened = [this](const auto& listed) {
    return listed.second.state == ShardsFile::State::kHeld && !state_.open.contains(listed.first);
  };
  if (has_removed_node_logs_ || std::ranges::any_of(directories_.file().shards, is_unopened))
    return;
  has_removed_node_logs_ = Attempt("remove its earlier node logs",
                                   [this] { return output_->node_log().RemoveEarlierLogs(); });
}

// ---- resources ----------------------------------------------------------------------------------

GroupCounts ReplicaKeeper::CountGroups() const {
  GroupCounts counts{.replicas = state_.open.size(),
                     .senders = MaySendSnapshot(context_.root) ? 1u : 0u};
  for (const auto& [shard, open] : state_.open)
    counts.senders += MaySendSnapshot(open->replica()) ? 1 : 0;
  return counts;
}

// A snapshot replaces a database with one that has its first budget, so this is repeated.
Status ReplicaKeeper::ApplyShares() {
  const Shares shares = SharesOf(context_.service.settings, CountGroups());
  const service::Shard& root = context_.service.shard();
  context_.root.SetShares(shares.root);
  std::vector<std::pair<std::shared_ptr<Db>, std::uint64_t>> budgets = {
      {root.db.Current(), shares.root_memory}};
  for (const auto& [shard, open] : state_.open) {
    open->replica().SetShares(shares.replica);
    budgets.emplace_back(open->shard().db.Current(), shares.memory);
  }
  std::vector<std::pair<std::shared_ptr<Db>, std::uint64_t>> growing;
  for (const auto& [db, bytes] : budgets) {
    const std::uint64_t current = db->GetStats().memory_budget;
    if (current > bytes) RETURN_IF_ERROR(db->SetMemoryBudget(bytes));
    if (current < bytes) growing.emplace_back(db, bytes);
  }
  for (const auto& [db, bytes] : growing) RETURN_IF_ERROR(db->SetMemoryBudget(bytes));

  ASSIGN_OR_RETURN(const std::uint64_t free_bytes, root.db.fs().FreeSpace(root.directory));
  state_.free_bytes =
      std::min(free_bytes - std::min(free_bytes, shares.root.reserve_bytes), kFreeBytesMax);
  ASSIGN_OR_RETURN(state_.disk_bytes, root.db.fs().TotalSpace(root.directory));
  return OkStatus();
}

void ReplicaKeeper::Measure() {
  const std::uint64_t now = context_.Now();
  measure_at_ = now + kMeasureInterval;
  Attempt("divide its resources among its replicas", [this] { return ApplyShares(); });
  for (const auto& [shard, open] : state_.open) open->Measure(now);
  // The engine drops the emptied root's tables only after it has flushed their deletion.
  if (const auto seal = context_.root.seal(); seal && seal->is_retired && !has_released_root_) {
    attempts_.StartJob(
        "free the space of shard 1",
        [this] { return context_.service.shard().db.Current()->Flush(); },
        [this](const Status& flushed) {
          has_released_root_ = flushed.ok();
          return flushed;
        });
  }

  const auto due = std::ranges::min_element(
      state_.open, {}, [](const auto& entry) { return entry.second->keys_due_at(); });
  if (due == state_.open.end() || due->second->keys_due_at() > now) return;
  due->second->PostponeCount(now);
  attempts_.StartJob(fmt::format("count the keys of shard {}", due->first),
                     [open = due->second] { return open->CountKeys(); });
}

}  // namespace beachdb::sharding
