#include "tests/cluster/sharded/shard_invariants.h"

#include <algorithm>

#include <fmt/format.h>

#include "kv/batch_format.h"
#include "raft_store/applied_state.h"
#include "tests/cluster/sharded/shard_contents.h"

namespace beachdb::cluster_test {

const cluster::ShardsReport* OwnReportIn(const cluster::ShardingStatus& status) {
  for (const cluster::ShardingStatus::Node& one : status.nodes) {
    if (one.id == status.self) return &one.report;
  }
  return nullptr;
}

std::string DirectoryOfShard(ShardNumber shard) { return fmt::format("/db/shards/{}", shard); }

void ShardInvariants::Report(int rule, const std::string& finding) {
  if (!violated_.insert(rule).second) return;
  const std::string text = fmt::format("invariant {} is violated: {}", rule, finding);
  sim_.Note(text);
  ADD_FAILURE() << text << " (at " << sim_.NowMs() << " ms)";
}

std::vector<ShardNumber> ShardInvariants::Leaves(ShardNumber below) const {
  if (!IsSealed(below)) return {below};
  std::vector<ShardNumber> leaves = Leaves(cluster::LowerChildOf(below));
  for (const ShardNumber leaf : Leaves(cluster::UpperChildOf(below))) leaves.push_back(leaf);
  return leaves;
}

const cluster::Membership* ShardInvariants::LatestMembers(ShardNumber shard) const {
  const auto found = members_.find(shard);
  return found == members_.end() ? nullptr : &found->second.members;
}

// ---- entries ------------------------------------------------------------------------------------

void ShardInvariants::CheckEntry(ShardNumber shard, const cluster::LogEntry& entry) {
  if (shard != kRootShard) CheckAncestry(shard, entry);
  entry.kind == cluster::EntryKind::kMembers ? CheckMembers(shard, entry) : CheckData(shard, entry);
}

void ShardInvariants::CheckAncestry(ShardNumber shard, const cluster::LogEntry& entry) {
  const auto seal = seals_.find(cluster::ParentOf(shard));
  if (seal == seals_.end())
    return Report(1, fmt::format("shard {} has applied an entry before its parent's seal", shard));
  const std::uint64_t first = cluster::StartOfChild(seal->second.index).index + 1;
  if (begun_.insert(shard).second && entry.index != first)
    Report(3, fmt::format("shard {} starts at {} instead of {}", shard, entry.index, first));
  const std::uint64_t time_ms = cluster::TimeOf(entry);
  if (time_ms != 0 && time_ms < seal->second.time_ms) {
    Report(3, fmt::format("the time of shard {} is {} ms before that of its parent's seal", shard,
                          seal->second.time_ms - time_ms));
  }
}

void ShardInvariants::CheckMembers(ShardNumber shard, const cluster::LogEntry& entry) {
  ++member_changes_;
  const Result<cluster::Membership> members = cluster::DecodeMembers(*entry.payload);
  ASSERT_TRUE(members.ok()) << members.error().ToString();
  if (IsSealed(shard) && entry.index > seals_.at(shard).index && !seals_.at(shard).is_emptied)
    Report(1, fmt::format("shard {} has changed its members after its seal", shard));
  const cluster::Membership* const before = LatestMembers(shard);
  if (shard != kRootShard && members->revision <= (before != nullptr ? before->revision : 1))
    Report(8, fmt::format("shard {} repeats the revision {}", shard, members->revision));
  for (const cluster::Member& member : members->members) {
    if (shard == kRootShard || before == nullptr) break;
    const cluster::Member* const known = before->Find(member.id);
    if (member.generation == (known != nullptr ? known->generation : members->revision)) continue;
    Report(8, fmt::format("revision {} of shard {} gives member {:016x} the generation {}",
                          members->revision, shard, member.id, member.generation));
  }
  members_.insert_or_assign(shard, AppliedMembers{*members, sim_.NowMs()});
}

void ShardInvariants::CheckData(ShardNumber shard, const cluster::LogEntry& entry) {
  constexpr std::uint64_t kJustBeforeMs = 2000;
  const Result<cluster::Entry> data = cluster::DecodeEntry(*entry.payload);
  ASSERT_TRUE(data.ok()) << data.error().ToString();
  if (const auto seal = seals_.find(shard); seal != seals_.end()) {
    if (data->empties_root) {
      seal->second.is_emptied = true;
      return CheckRetirement(shard);
    }
    if (entry.index > seal->second.index &&
        (!data->batch.empty() || !data->messages.empty() || !data->forwards.empty() || data->seal))
      Report(1, fmt::format("shard {} has run entry {} after its seal", shard, entry.index));
    return;
  }
  if (shard != kRootShard && !data->batch.empty()) CheckOwnership(shard, data->batch);
  if (!data->seal) return;
  if (shard != kRootShard && data->seal->layout != layout_)
    Report(3, fmt::format("the seal of shard {} has another layout", shard));
  layout_ = data->seal->layout;
  seals_.emplace(shard, AppliedSeal{entry.index, data->time_ms});
  sim_.Note(fmt::format("shard {} is sealed at index {}", shard, entry.index));
  if (members_.contains(shard) && sim_.NowMs() < members_.at(shard).at_ms + kJustBeforeMs)
    ++sim_.hazards["change-before-seal"];
}

// The purge deletes foreign keys, and the sweeper may rewrite the metadata of a foreign collection.
void ShardInvariants::CheckOwnership(ShardNumber shard, std::string_view batch) {
  BatchReader reader(batch);
  for (BatchOp op{}; reader.Next(op);) {
    const bool is_string =
        op.kind == Kind::kPut || op.kind == Kind::kPutExpiring || op.kind == Kind::kPutExpiringMs;
    if (is_string && IsForeignKey(layout_, shard, op.key))
      Report(2,
             fmt::format("shard {} has stored the key {}", shard, testing::PrintToString(op.key)));
  }
}

void ShardInvariants::CheckStartOfChild(int i, ShardNumber shard, const cluster::LogEntry& entry) {
  if (shard == kRootShard || !IsSealed(cluster::ParentOf(shard)) ||
      entry.index != cluster::StartOfChild(seals_.at(cluster::ParentOf(shard)).index).index + 1)
    return;
  sim_.VisitReplicas(i, [&](const service::Shard& replica) {
    if (replica.number != shard) return;
    const std::shared_ptr<Db> db = replica.db.Current();
    if (db->AppliedIndex() != entry.index) return;
    // The read fails if the test has just crashed the node.
    const Result<RecordHashes> records = HashRecordsOf(*db);
    const Result<cluster::AppliedState> state = cluster::ReadAppliedState(*db);
    if (!records.ok() || !state.ok()) return;
    // The first entry is empty, so it leaves the time as it is.
    if (state->time_ms != seals_.at(cluster::ParentOf(shard)).time_ms)
      Report(3, fmt::format("node {} starts shard {} with another time than the seal", i, shard));
    const std::string difference =
        DifferenceOf(first_records_.emplace(shard, *records).first->second, *records);
    if (!difference.empty())
      Report(3, fmt::format("node {} starts shard {} with other data: {}", i, shard, difference));
  });
}

// ---- reports ------------------------------------------------------------------------------------

void ShardInvariants::CheckReport(int i) {
  using State = cluster::ReplicaReport::State;
  const auto status = sim_.ShardingOf(i);
  const cluster::ShardsReport* const report = status != nullptr ? OwnReportIn(*status) : nullptr;
  if (report == nullptr || !sim_.IsRunning(i)) return;
  for (const cluster::ReplicaReport& now : report->replicas) {
    cluster::ReplicaReport& before = reported_[{status->self, now.shard}];
    // A starting node lists its replicas before it has opened them, and does not know their states.
    if (now.generation == before.generation && before.state == State::kHeld &&
        now.state == State::kEmpty && now.term == 0)
      continue;
    const bool has_restarted = (before.state == State::kDeleted && now.state != State::kDeleted) ||
                               (before.state == State::kHeld && now.state == State::kEmpty);
    if (now.generation < before.generation ||
        (now.generation == before.generation && has_restarted)) {
      Report(6, fmt::format("node {} has created generation {} of shard {} after generation {}", i,
                            now.generation, now.shard, before.generation));
    }
    before.generation = now.generation;
    before.state = now.state;
  }
  for (const ShardNumber shard : report->retired) CheckRetirement(shard);
}

// A committed entry need not be applied yet, so the directories of a child also count as evidence.
void ShardInvariants::CheckRetirement(ShardNumber parent) {
  if (!retired_.insert(parent).second) return;
  sim_.Note(fmt::format("shard {} is retired", parent));
  for (const ShardNumber child : {cluster::LowerChildOf(parent), cluster::UpperChildOf(parent)}) {
    int copies = 0;
    for (int i = 0; i < sim_.size() && !begun_.contains(child); ++i) {
      const Result<bool> exists = sim_.machine(i).disk().Exists(DirectoryOfShard(child));
      copies += exists.ok() && *exists ? 1 : 0;
    }
    if (!begun_.contains(child) && copies < std::min(2, sim_.size()))
      Report(4,
             fmt::format("shard {} is retired, but {} nodes have shard {}", parent, copies, child));
  }
  if (parent != kRootShard) CheckRetirement(cluster::ParentOf(parent));
}

}  // namespace beachdb::cluster_test
