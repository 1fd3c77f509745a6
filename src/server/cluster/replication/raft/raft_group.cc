#include "replication/raft/raft_group.h"

#include <algorithm>
#include <iterator>
#include <string>

#include <fmt/format.h>

#include "base/check.h"
#include "base/try.h"
#include "raft_store/member_directory.h"
#include "raft_store/missing_files.h"
#include "raft_store/set_aside.h"
#include "replication/shards/replica_output.h"
#include "snapshots/old_engines.h"

namespace beachdb::cluster {
namespace {

using MessageType = RaftMessage::Type;

// The log always keeps room for this many empty entries, because a new leader must append one.
constexpr std::size_t kSpareEntries = 8;
// Copying an entry of this size into a message takes milliseconds.
constexpr std::uint32_t kLargeEntryBytes = 4u << 20;
constexpr std::uint64_t kPassBytesMax = 2u << 20;        // in one call of PassCommitted
constexpr std::uint64_t kUnappliedBytesMax = 16u << 20;  // waiting for the sequencer
constexpr std::uint64_t kEntryOverheadBytes = 128;

Error LostData(const NodeContext& context, const std::string& what) {
  if (context.shard.number != kRootShard)
    return {Code::kCorruption, what + "; the replica was damaged, or restored from an old copy"};
  return {Code::kCorruption,
          fmt::format("{}; the directory was damaged, or restored from an old copy. Stop the node "
                      "and run: beach cluster rejoin {}",
                      what, context.service.settings.dir)};
}

}  // namespace

// ---- starting -----------------------------------------------------------------------------------

RaftGroup::RaftGroup(const NodeContext& context, GroupLinks& links, StoredIdentity& identity,
                     const AppliedState& applied)
    : context_(context),
      links_(links),
      identity_(identity),
      members_(applied.members),
      members_index_(applied.position.index),
      life_(applied.life()),
      shard_record_(applied.shard),
      passed_(applied.position),
      passed_time_ms_(applied.time_ms) {}

Result<std::unique_ptr<RaftGroup>> RaftGroup::Open(const NodeContext& context, GroupLinks& links,
                                                   StoredIdentity& identity,
                                                   const AppliedState& applied) {
  std::unique_ptr<RaftGroup> opened(new RaftGroup(context, links, identity, applied));
  RETURN_IF_ERROR(opened->OpenFiles({identity.get().cluster, context.shard.number}, applied));
  ASSIGN_OR_RETURN(opened->appended_time_, opened->LastStoredTime());
  opened->outbox_.emplace(context, links, *opened->log_);
  const RaftLog& log = *opened->log_;
  opened->synced_commit_ = log.commit();
  const std::vector<EntryOutline> outline = log.Outline();
  opened->core_.emplace(
      CoreOptions{.id = context.id,
                  .seed = context.service.environment.Seed(),
                  .term = opened->vote_->vote().term,
                  .vote = opened->vote_->vote().node,
                  .base = log.base(),
                  .log = outline,
                  .commit = std::clamp(log.commit(), applied.position.index, log.last_index()),
                  .applied = applied.position.index,
                  .members = applied.members});
  return opened;
}

Status RaftGroup::OpenFiles(GroupId group, const AppliedState& applied) {
  const std::uint64_t size_max = context_.LogBytesMax();
  Environment& environment = context_.service.environment;
  const service::Shard& shard = context_.shard;
  const std::string directory = RaftDirectory(shard.directory);
  const RaftLogOptions options{
      .file_bytes = std::clamp<std::uint64_t>(size_max / 8, 16u << 10, 8u << 20),
      .cache_bytes = std::min<std::size_t>(size_max / 8, 16u << 20),
      .applied_index = passed_.index};
  ASSIGN_OR_RETURN(log_, RaftLog::Open(environment, directory, group, options));
  if (const Status& damage = log_->node_log_damage(); !damage.ok()) {
    context_.logger.Warning(
        "this replica's own files are complete, but check the disk, because the node log is "
        "damaged: " +
        damage.error().message());
  }
  ASSIGN_OR_RETURN(vote_, VoteFile::Open(environment.file_system(), directory, group,
                                         VoteOwner(context_.id, context_.generation)));

  if (log_->base().index > passed_.index) {
    return LostData(context_, fmt::format("the database ends at entry {}, but the Raft log starts "
                                          "only after entry {}",
                                          passed_.index, log_->base().index));
  }
  // Only the first node of a new cluster has an applied state without ever having stored its term.
  const std::uint64_t term = std::max(passed_.term, *log_->TermAt(log_->last_index()));
  if (vote_->vote().term < term) {
    const bool is_first =
        members_.members.size() <= 1 || IsFounding(identity_.get(), members_, passed_);
    if (!is_first || log_->last_index() > passed_.index)
      return LostData(context_, "the stored term and vote are older than the node's data");
    RETURN_IF_ERROR(vote_->Store({term, 0}));
  }
  RETURN_IF_ERROR(RemoveMarker(environment.file_system(), shard.directory, kLogPendingName));

  // Only now is it known that the node needs no other database.
  const Status removed = RemoveOldEngines(
      environment, shard.directory, {shard.db.path(), group, context_.id, applied.position.index});
  if (!removed.ok())
    context_.logger.Warning("cannot remove an unused database: " + removed.error().message());
  RETURN_IF_ERROR(WarnOfOldEngines(environment.file_system(), shard.directory, context_.logger));
  // The log lacks the applied entry in a new cluster, and after a crash during the installation of
  // a snapshot.
  return log_->TermAt(passed_.index) == passed_.term ? OkStatus() : log_->Reset(passed_);
}

Result<LeaderTime> RaftGroup::LastStoredTime() {
  for (std::uint64_t index = log_->last_index(); index > passed_.index; --index) {
    ASSIGN_OR_RETURN(const LogEntry entry, log_->Read(index));
    if (TimeOf(entry) != 0) return LeaderTime{entry.term, TimeOf(entry), context_.TtlNow()};
  }
  return LeaderTime{passed_.term, passed_time_ms_, context_.TtlNow()};
}

bool RaftGroup::Check(const Status& status) const {
  if (!status.ok()) context_.Fail(status.error());
  return !context_.shared.failed;
}

std::uint64_t RaftGroup::TickNanos() const {
  const std::uint64_t usual = context_.service.settings.election_timeout / Core::kElectionTicks;
  // A slow node refuses its vote for 30 of its ticks, which must not delay an obvious failover.
  const NodeId leader = state().leader;
  if (leader != 0 && leader != context_.id && !links_.IsLinked(leader)) return usual;
  const std::uint64_t sync_nanos = std::max(RecentSyncNanos(), quorum_sync_nanos_);
  return std::max(usual, std::min(sync_nanos / 3, kSecond / 2));
}

std::uint64_t RaftGroup::RecentSyncNanos() const {
  auto syncs = recent_sync_nanos_;
  const std::uint64_t latest = syncs[counters_.log_syncs % syncs.size()];
  std::sort(syncs.begin(), syncs.end());
  return std::min(syncs[1], latest);
}

// ---- input to the core --------------------------------------------------------------------------

bool RaftGroup::HasRoomFor(std::size_t entries, std::uint64_t bytes) {
  log_space_ = log_->Reserve(entries + kSpareEntries, bytes);
  if (!log_space_.ok() && log_space_.error().code() != Code::kNoSpace) Check(log_space_);
  return log_space_.ok();
}

void RaftGroup::Step(NodeId from, const RaftFrame& frame) {
  RaftMessage message = frame.header;
  message.from = from;
  message.to = context_.id;
  std::vector<Payload> payloads;
  std::uint64_t bytes = 0;
  for (const RaftFrame::Item& item : frame.entries) {
    payloads.push_back(std::make_shared<const std::string>(item.payload));
    message.entries.push_back({message.index + payloads.size(), item.term,
                               static_cast<std::uint32_t>(item.payload.size()), item.kind});
    bytes += item.payload.size();
  }
  // A node that cannot apply entries stops taking them, or its log would grow without a limit.
  const SharedState& shared = context_.shared;
  if (!payloads.empty() && unapplied_bytes_ > 0 &&
      (shared.engine_hangs || !shared.sequencer.apply_error.Get().ok()) &&
      log_->BytesAfter(passed_.index) > context_.LogBytesMax())
    return;
  // Without room in the log, the message counts as lost, and the leader sends it again.
  // The core rejects the entries behind a gap, so room for those must not hide a full disk.
  const bool follows_log = message.index <= state().last_index;
  if (!payloads.empty() && follows_log && !HasRoomFor(payloads.size(), bytes)) return;

  if (message.type == MessageType::kAppendResponse && message.reject) outbox_->Forget(from);
  const Core::StepResult result = core_->Step(message);
  if (result == Core::StepResult::kInvalid)
    context_.logger.Warning("ignoring an invalid Raft message from node " + IdText(from));
  if (result == Core::StepResult::kLogLost) {
    Check(LostData(context_, fmt::format("this node has acknowledged entry {} to the leader, but "
                                         "its log ends at entry {}",
                                         message.commit, log_->last_index())));
  }
  DrainWith(message.index + 1, payloads);
}

void RaftGroup::OnCommitNotice(NodeId from, const CommitNotice& notice) {
  steps_commit_notice_ = true;
  Step(from, {{.type = MessageType::kHeartbeat, .term = notice.term, .commit = notice.index}});
  steps_commit_notice_ = false;
}

void RaftGroup::OnLinkChange(NodeId node) {
  outbox_->Forget(node);
  core_->ReportOn(node, Core::Report::kUnreachable);
  Drain();
}

void RaftGroup::StartRead(std::uint64_t number, std::span<const NodeId> voters) {
  read_voters_ = voters;
  core_->Read(number);
  Drain();
  read_voters_ = {};
}

void RaftGroup::Propose(std::vector<ProposedEntry>& proposals) {
  std::move(proposals.begin(), proposals.end(), std::back_inserter(waiting_));
  while (!waiting_.empty() && (waiting_.front().term != state().term || !leads()))
    waiting_.pop_front();
  // During a transfer of leadership the proposals wait, because the transfer may time out.
  if (waiting_.empty() || state().transferee != 0) return;

  std::vector<Payload> payloads;
  std::vector<std::uint32_t> sizes;
  std::uint64_t bytes = 0;
  for (const ProposedEntry& entry : waiting_) {
    payloads.push_back(entry.payload);
    sizes.push_back(static_cast<std::uint32_t>(entry.payload->size()));
    bytes += entry.payload->size();
  }
  const std::uint64_t first_index = state().last_index + 1;
  if (!HasRoomFor(sizes.size(), bytes) || !core_->Propose(sizes)) return;
  waiting_.clear();
  DrainWith(first_index, payloads);
}

// The root's sharding settings announce its seal.
bool RaftGroup::members_are_frozen() const {
  if (life_ != ShardLife::kOpen) return life_ == ShardLife::kSealed;
  return members_.sharding || (frozen_term_ != 0 && frozen_term_ == state().term);
}

void RaftGroup::ProposeMembers(Membership members) {
  if (members_are_frozen()) return context_.service.NoteHazard("change-after-seal");
  if (members_.revision != 0) members.revision = members_.revision + 1;
  for (Member& member : members.members) {
    if (members_.Find(member.id) == nullptr) member.generation = members.revision;
  }
  const Payload payload = EncodeMembers(members);
  const std::uint64_t index = state().last_index + 1;
  if (leads() && HasRoomFor(1, payload->size()) &&
      core_->ProposeChange(static_cast<std::uint32_t>(payload->size())))
    DrainWith(index, {&payload, 1});
}

void RaftGroup::ProposeEmpty() {
  constexpr std::uint32_t kEmptyEntry[] = {0};
  if (leads() && HasRoomFor(1, 0) && core_->Propose(kEmptyEntry)) Drain();
}

void RaftGroup::SettleMembers() {
  if (settling_.term == state().term && settling_.index > state().last_index) ProposeEmpty();
}

Status RaftGroup::PrepareRestore(const AppliedState& snapshot) {
  Persist();  // The buffered entries could otherwise use up the reservation.
  if (context_.shared.failed) return OkStatus();
  RETURN_IF_ERROR(log_->ReserveReset());
  return identity_.RequireFormatsOf(snapshot.members);
}

bool RaftGroup::Restore(const AppliedState& snapshot, const std::function<Status()>& install) {
  core_->StepSnapshot(state().leader, state().term, snapshot.position, snapshot.members);
  Drain();
  // The database switches before the log does. OpenFiles completes the switch after a crash.
  if (!std::exchange(wants_snapshot_, false) || !Check(StoreVote()) || !Check(install()) ||
      !Check(log_->Reset(snapshot.position)))
    return false;
  members_ = snapshot.members;
  node_file_space_ = OkStatus();  // The snapshot may have replaced an entry that was waiting.
  members_index_ = synced_commit_ = snapshot.position.index;
  life_ = snapshot.life();
  shard_record_ = snapshot.shard;
  passed_ = snapshot.position;
  passed_time_ms_ = snapshot.time_ms;
  appended_time_ = {passed_.term, passed_time_ms_, context_.TtlNow()};
  ++counters_.snapshots_installed;
  Persist();
  core_->Applied(passed_.index);
  Drain();
  return true;
}

void RaftGroup::AcknowledgePassed() {
  // Committed entries are the same in every leader's log, so this acknowledgement is always true.
  if (vote_->vote().term != state().term) return;
  Send({.type = MessageType::kAppendResponse,
        .to = state().leader,
        .term = state().term,
        .index = passed_.index});
}

void RaftGroup::DropLogThrough(std::uint64_t index) {
  const std::uint64_t before = log_->base().index;
  if (Check(log_->DropThrough(std::min(index, passed_.index))) && log_->base().index != before)
    core_->Compact(log_->base().index);
}

// ---- output of the core -------------------------------------------------------------------------

void RaftGroup::Drain() { DrainWith(0, {}); }

void RaftGroup::DrainWith(std::uint64_t first_index, std::span<const Payload> payloads) {
  while (!context_.shared.failed && core_->TakeReady(ready_)) {
    unconfirmed_ = std::max(unconfirmed_, ready_.number);
    wants_snapshot_ = wants_snapshot_ || ready_.snapshot.has_value();
    for (const EntryOutline& entry : ready_.entries) {
      // The core itself creates only empty entries.
      CHECK(entry.size == 0 || entry.index - first_index < payloads.size());
      LogEntry appended{entry.index, entry.term, entry.kind,
                        entry.size == 0 ? empty_payload_ : payloads[entry.index - first_index]};
      if (const std::uint64_t time_ms = TimeOf(appended); time_ms != 0)
        appended_time_ = {entry.term, time_ms, context_.TtlNow()};
      log_->Append(std::move(appended), state().commit);
      has_unsynced_entries_ = true;
    }
    for (const RaftMessage& message : ready_.messages) Send(message);
    reads_.insert(reads_.end(), ready_.reads.begin(), ready_.reads.end());
  }
}

void RaftGroup::Send(const RaftMessage& message) {
  if (message.type == MessageType::kSnapshot) return snapshot_needs_.push_back(message.to);
  if (message.type == MessageType::kHeartbeatResponse && steps_commit_notice_) return;
  if (message.type == MessageType::kHeartbeat && !read_voters_.empty() &&
      std::ranges::count(read_voters_, message.to) == 0)
    return;
  outbox_->Send(message);
  if (!message.entries.empty() && message.entries.back().size >= kLargeEntryBytes) SendKeepAlives();
}

void RaftGroup::SendWaiting() {
  if (!context_.shared.failed) outbox_->SendWaiting();
}

void RaftGroup::AnnounceCommit(NodeId to) {
  if (context_.shared.failed) return;
  outbox_->AnnounceCommit(to, state().term, std::min(state().commit, core_->Matched(to)));
}

// Keeps the leadership alive between the pieces of a very large write. The messages bypass the
// core, and claim nothing but the term.
void RaftGroup::SendKeepAlives() {
  for (const Member& member : members_.members) {
    if (leads() && member.id != context_.id)
      Send({.type = MessageType::kHeartbeat, .to = member.id, .term = state().term});
  }
  if (state().leader != 0 && state().leader != context_.id)
    Send({.type = MessageType::kHeartbeatResponse, .to = state().leader, .term = state().term});
  links_.Flush();
}

Status RaftGroup::StoreVote() {
  const Vote vote{state().term, state().vote};
  if (vote == vote_->vote()) return OkStatus();
  if (vote.node == context_.id) ++counters_.elections;
  return vote_->Store(vote);
}

void RaftGroup::BeginPersist() {
  SharedState& shared = context_.shared;
  if (shared.failed) return;
  // NODE must first stop the builds that would ignore the node log. The term must be durable before
  // its entries.
  if (has_unsynced_entries_ && identity_.get().version >= kNodeLogVersion &&
      Vote{state().term, state().vote} == vote_->vote() && !shared.loop.low_on_space) {
    context_.output->FlushSoon(context_.shard.number);
    sync_began_at_ = context_.Now();
    Check(log_->BeginSync());
  } else if (!has_unsynced_entries_ && log_->is_file_overdue()) {
    const net::TaskPool::BlockingScope syncs(context_.pools->raft_loops);
    Check(log_->SyncFile());
  }
}

// The loop blocks here on purpose. A leader whose disk has stalled sends no heartbeats, and is
// therefore replaced.
void RaftGroup::Persist() {
  if (unconfirmed_ == 0 || context_.shared.failed) return;
  if (has_unsynced_entries_ || Vote{state().term, state().vote} != vote_->vote()) {
    std::optional<net::TaskPool::BlockingScope> syncs;
    if (!log_->is_durable_in_node_log()) {
      links_.Flush();  // The followers write the entries while the leader does.
      if (context_.pools != nullptr) syncs.emplace(context_.pools->raft_loops);
    }
    const std::uint64_t began = std::exchange(sync_began_at_, {}).value_or(context_.Now());
    std::uint64_t pieces = 1;
    const auto between_pieces = [&] {
      ++pieces;
      // The watchdog expects the sequencer to make progress whenever the loop does.
      context_.shared.loop.progress.Advance();
      context_.shared.sequencer_inbox.Notify();
      SendKeepAlives();
    };
    if (!Check(StoreVote()) || !Check(log_->Sync(between_pieces))) return;
    has_unsynced_entries_ = false;
    synced_commit_ = log_->commit();
    synced_at_ = context_.Now();
    const std::uint64_t nanos = synced_at_ - began;
    recent_sync_nanos_[++counters_.log_syncs % recent_sync_nanos_.size()] = nanos / pieces;
    counters_.log_sync_nanos += nanos;
  }
  core_->Persisted(std::exchange(unconfirmed_, 0));
  Drain();
}

void RaftGroup::MarkLog() {
  // An idle leader logs its time once per second, and each of those syncs also stores the mark.
  constexpr std::uint64_t kRestNanos = 2 * kSecond;
  if (identity_.get().version >= kStatedEndsVersion) log_->StateEnds();
  if (context_.Now() - synced_at_ >= kRestNanos) return SettleLog();
  if (!context_.shared.failed) Check(log_->MarkDurable());
}

void RaftGroup::SettleLog() {
  if (context_.shared.failed || has_unsynced_entries_ || log_->is_settled()) return;
  std::optional<net::TaskPool::BlockingScope> syncs;
  if (context_.pools != nullptr) syncs.emplace(context_.pools->raft_loops);
  Check(log_->Settle());
}

bool RaftGroup::ApplyMembers(const LogEntry& entry) {
  Result<Membership> next = DecodeMembers(*entry.payload);
  if (!next.ok()) return Check(next.error());
  node_file_space_ = identity_.RequireFormatsOf(*next);
  if (!node_file_space_.ok() && node_file_space_.error().code() == Code::kNoSpace) return false;
  if (!Check(node_file_space_)) return false;
  if (next->version > members_.version)
    context_.logger.Info(fmt::format("the cluster version is now {}", next->version));
  const auto change = [this](Core::Change what, const Member& member, const char* text) {
    core_->ApplyChange(what, member.id);
    context_.logger.Info(
        fmt::format("node {} at {} {}", IdText(member.id), member.addresses.peer, text));
  };
  for (const Member& member : next->members) {
    if (member.voter && !members_.IsVoter(member.id))
      change(Core::Change::kMakeVoter, member, "is now a voter");
    if (member.voter || members_.Find(member.id) != nullptr) continue;
    outbox_->Forget(member.id);  // The node may have been a member of the shard before.
    change(Core::Change::kMakeLearner, member, "has joined as a learner");
  }
  for (const Member& member : members_.members) {
    if (next->Find(member.id) != nullptr) continue;
    change(Core::Change::kRemove, member, "was removed");
    removed_.insert(member.id);
  }
  if (next->voters() > members_.voters()) promoted_at_ = context_.Now();
  members_ = *std::move(next);
  members_index_ = members_changed_at_ = entry.index;
  // A node that leads later appends its first entry after this change.
  if (state().role == CoreState::Role::kLeader) settling_ = {state().last_index + 1, state().term};
  return true;
}

void RaftGroup::PassCommitted() {
  for (; !unapplied_.empty() && unapplied_.front().first <= context_.shared.sequencer.applied_index;
       unapplied_.pop_front())
    unapplied_bytes_ -= unapplied_.front().second;

  const bool led = leads();
  std::vector<LogEntry> entries;
  std::uint64_t bytes = 0;
  const auto may_pass = [&] {
    return passed_.index < state().apply_to && unapplied_bytes_ < kUnappliedBytesMax &&
           !context_.shared.failed;
  };
  while (bytes < kPassBytesMax && may_pass()) {
    Result<LogEntry> entry = log_->Read(passed_.index + 1);
    if (!entry.ok()) return context_.Fail(entry.error());
    if (entry->kind == EntryKind::kMembers && !ApplyMembers(*entry) && !context_.shared.failed)
      break;
    if (context_.shared.failed) return;
    const Result<ShardLife> life = LifeAfter(*entry, life_);
    if (!life.ok())
      return context_.Fail(life.error().WithContext(fmt::format("entry {}: ", entry->index)));
    life_ = *life;
    passed_ = {entry->index, entry->term};
    passed_time_ms_ = std::max(passed_time_ms_, TimeOf(*entry));
    bytes += entry->payload->size() + kEntryOverheadBytes;
    entries.push_back(*std::move(entry));
  }
  if (!entries.empty()) {
    unapplied_.emplace_back(passed_.index, bytes);
    unapplied_bytes_ += bytes;
    core_->Applied(passed_.index);
    // The followers resend their undecided writes once they have applied the leader's first entry.
    if (!led && leads()) core_->Ping();
    Drain();
    // The commit index reaches the disk only with a later entry. Without one, the nodes would
    // restart with the old members, and might wait for a vote that the new members do not need.
    if (members_index_ >= entries.front().index) ProposeEmpty();
  }
  has_backlog_ = may_pass() && node_file_space_.ok();

  if (entries.empty() && leadership() == passed_leadership_) return;
  const bool has_new_leader = std::exchange(passed_leadership_, leadership()) != leadership();
  context_.shared.sequencer_inbox.PostQuietly([&](SequencerInput& input) {
    input.leadership = passed_leadership_;
    // A request for a seal holds only for the leadership under which the members were frozen.
    if (has_new_leader) {
      input.seal.reset();
      input.empties_root = false;
    }
    std::move(entries.begin(), entries.end(), std::back_inserter(input.committed));
  });
  if (has_new_leader || state().role == CoreState::Role::kLeader)
    context_.shared.sequencer_inbox.Notify();
}

}  // namespace beachdb::cluster
