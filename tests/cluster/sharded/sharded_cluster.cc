#include "tests/cluster/sharded/sharded_cluster.h"

#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "raft_store/offline_shards.h"
#include "replication/time/time_keeper.h"
#include "tests/cluster/sharded/shard_contents.h"

namespace beachdb::cluster_test {

std::string TagIn(ShardNumber shard) {
  for (int n = 0;; ++n) {
    std::string tag = "{" + std::to_string(n) + "}";
    if (cluster::SlotsOf(shard).Contains(cluster::HashSlot(tag))) return tag;
  }
}

std::vector<std::string> TagsOfShards(ShardNumber count) {
  std::vector<std::string> tags;
  for (ShardNumber shard = count; shard < 2 * count; ++shard) tags.push_back(TagIn(shard));
  return tags;
}

ShardedCluster::ShardedCluster(std::uint64_t seed) : SimCluster(seed) {
  settings.memory = 1u << 30;  // allows 32 replicas
  settings.write_buffer = 1u << 20;
  settings.raft_log_size = 256u << 10;
  settings.inline_elements = 2;  // Even small collections then have bodies.
}

void ShardedCluster::RunChecked(const std::function<void()>& body) {
  Run([&] {
    const testing::TestResult& result =
        *testing::UnitTest::GetInstance()->current_test_info()->result();
    const int failures = result.total_part_count();
    bool is_done = false;
    const auto monitor = Spawn([&] {
      while (!is_done) {
        for (int i = 0; i < size(); ++i) invariants_.CheckReport(i);
        Pass(50);
      }
    });
    Spawn([&] {
      body();
      if (result.total_part_count() == failures && invariants_.IsSealed(kRootShard))
        ExpectConsistentShards();
    }).reset();
    seal_actions_.clear();
    is_done = true;
  });
}

void ShardedCluster::OnEntry(int i, ShardNumber shard, const cluster::LogEntry& entry,
                             bool is_first) {
  if (is_first) invariants_.CheckEntry(shard, entry);
  if (invariants_.IsSealed(shard)) {
    if (const auto action = seal_actions_.extract(shard)) action.mapped()(i);
  }
  invariants_.CheckStartOfChild(i, shard, entry);
}

// ---- forming ------------------------------------------------------------------------------------

void ShardedCluster::FormSharded() {
  Form(3);
  Shard();
}

void ShardedCluster::FormFixed() {
  FormSharded();
  WaitFor("the balancer has made four shards", [this] {
    return Leaves().size() >= 4 ? "" : fmt::format("the shards are {}", Leaves());
  });
  Operate("BALANCE OFF");
  GrowTo(4);
  AwaitSettled();
  EXPECT_THAT(Leaves(), testing::ElementsAre(4, 5, 6, 7));
  EXPECT_THAT(DirectoriesOf(kOutsider), testing::IsEmpty());
  Note("the cluster is formed");
}

void ShardedCluster::GrowTo(int count) {
  while (size() < count) AddNode();
  for (int i = 3; i < count; ++i) {
    if (node(i).logged.empty() && node(i).state == SimNode::State::kDown) Start(i);
  }
  AwaitVoters(count, 120 * kSecond);
}

// ---- the operator's requests --------------------------------------------------------------------

std::string ShardedCluster::TryToOperate(const std::string& request, std::optional<int> via) {
  for (int i = 0; i < size() && !via; ++i) {
    if (IsRunningMember(i)) via = i;
  }
  Note(fmt::format("operator: {} on node {}", request, via.value_or(0)));
  std::string reply = Connect(via.value_or(0), 120 * kSecond).Ask("BEACH.CLUSTER " + request);
  Note("operator: " + reply);
  return reply;
}

void ShardedCluster::Operate(const std::string& request, std::optional<int> via) {
  const std::string reply = TryToOperate(request, via);
  if (!reply.starts_with('-') && !reply.starts_with('(')) return;
  ADD_FAILURE() << "BEACH.CLUSTER " << request << " has failed: " << reply;
  Abandon();
}

std::string ShardedCluster::MoveRequest(ShardNumber shard, int from, int to) {
  return fmt::format("MOVE {} {} {}", shard, PeerAddress(from), PeerAddress(to));
}

RespClient ShardedCluster::BeginSplit(ShardNumber shard, int via) {
  const std::string request = shard == kRootShard ? "SHARD 0" : fmt::format("SPLIT {}", shard);
  Note(fmt::format("operator: {} on node {}", request, via));
  RespClient client = Connect(via, 120 * kSecond);
  client.Send("BEACH.CLUSTER " + request);
  return client;
}

Options ShardedCluster::OfflineOptionsOf(int i) {
  return {.memory_budget = 8u << 20,
          .write_buffer = 256u << 10,
          .log = [](LogLevel, std::string_view) {},
          .environment = &machine(i)};
}

void ShardedCluster::RecoverRootOn(int i, const std::vector<cluster::NodeId>& lost) {
  Note(fmt::format("operator: recovering the root on node {}", i));
  const Result<cluster::AppliedState> state =
      cluster::RecoverRoot("/db", OfflineOptionsOf(i), lost);
  ASSERT_TRUE(state.ok()) << state.error().ToString();
}

void ShardedCluster::RecoverShardsOn(int i, const std::vector<ShardNumber>& shards) {
  Note(fmt::format("operator: recovering the shards {} on node {}", shards, i));
  auto stopped = cluster::StoppedShardedNode::Lock("/db", OfflineOptionsOf(i));
  ASSERT_TRUE(stopped.ok()) << stopped.error().ToString();
  for (const ShardNumber shard : shards) {
    const Result<cluster::AppliedState> state = stopped->Recover(shard);
    ASSERT_TRUE(state.ok()) << state.error().ToString();
    invariants_.NoteRecovery(shard, state->members);
  }
}

void ShardedCluster::SetEverywhere(service::RelaxedAtomic service::Settings::*option,
                                   std::uint64_t value) {
  settings.*option = value;
  for (int i = 0; i < size(); ++i) {
    node(i).settings.*option = value;
    if (IsRunning(i)) ServiceOf(i).settings.*option = value;
  }
}

// ---- observing ----------------------------------------------------------------------------------

std::optional<int> ShardedCluster::NodeWithId(cluster::NodeId id) {
  for (int i = 0; i < size() && !nodes_by_id_.contains(id); ++i) {
    if (const cluster::NodeId own = StatusOf(i).self; own != 0) nodes_by_id_[own] = i;
  }
  const auto found = nodes_by_id_.find(id);
  return found == nodes_by_id_.end() ? std::nullopt : std::optional(found->second);
}

std::string ShardedCluster::NameOf(cluster::NodeId id) {
  if (id == 0) return "none";
  const std::optional<int> i = NodeWithId(id);
  return i ? std::to_string(*i) : cluster::IdText(id);
}

bool ShardedCluster::IsRunningMember(int i) {
  const Role role = StatusOf(i).role;
  return role != Role::kJoining && role != Role::kRemoved;
}

int ShardedCluster::LeaderOf(ShardNumber shard) {
  std::optional<int> leader;
  WaitUntil(fmt::format("shard {} has a leader", shard),
            [&] { return (leader = FindLeader(shard)).has_value(); });
  return leader.value_or(0);
}

std::vector<int> ShardedCluster::MembersOf(ShardNumber shard) {
  std::vector<int> members;
  const ClusterStatus status = StatusOf(LeaderOf(shard), shard);
  members.reserve(status.members.size());
  for (const cluster::MemberStatus& one : status.members)
    members.push_back(NodeWithId(one.member.id).value_or(-1));
  std::ranges::sort(members);
  return members;
}

int ShardedCluster::FollowerOf(ShardNumber shard, int nth) {
  const int leader = LeaderOf(shard);
  for (const int i : MembersOf(shard)) {
    if (i >= 0 && i != leader && IsRunning(i) && nth-- == 0) return i;
  }
  ADD_FAILURE() << "shard " << shard << " has too few running followers";
  Abandon();
}

std::optional<cluster::ReplicaReport> ShardedCluster::ReportOf(int i, ShardNumber shard) {
  const auto status = ShardingOf(i);
  const cluster::ShardsReport* const report = status != nullptr ? OwnReportIn(*status) : nullptr;
  if (report == nullptr) return std::nullopt;
  const auto found = std::ranges::find(report->replicas, shard, &cluster::ReplicaReport::shard);
  return found == report->replicas.end() ? std::nullopt : std::optional(*found);
}

bool ShardedCluster::IsPurging(int i, ShardNumber shard) {
  bool is_purging = false;
  VisitReplicas(i, [&](const service::Shard& replica) {
    if (replica.number == shard) is_purging = replica.may_purge && !replica.is_purged;
  });
  return is_purging;
}

std::vector<ShardNumber> ShardedCluster::DirectoriesOf(int i) {
  std::vector<ShardNumber> shards;
  const Result<std::vector<std::string>> names = machine(i).disk().List("/db/shards");
  if (!names.ok()) return shards;
  for (const std::string& name : *names) {
    if (name.find_first_not_of("0123456789") == std::string::npos)
      shards.push_back(static_cast<ShardNumber>(std::stoul(name)));
  }
  std::ranges::sort(shards);
  return shards;
}

void ShardedCluster::AtSeal(ShardNumber shard, std::function<void(int)> action) {
  seal_actions_[shard] = std::move(action);
}

std::optional<SimCluster::SnapshotTransfer> ShardedCluster::FindSnapshotTransfer() {
  for (int i = 0; i < size(); ++i) {
    const auto status = ShardingOf(i);
    const cluster::ShardsReport* const report = status != nullptr ? OwnReportIn(*status) : nullptr;
    if (report == nullptr) continue;
    for (const cluster::ReplicaReport& replica : report->replicas) {
      if (replica.snapshot_bytes == 0) continue;
      if (const std::optional<int> sender = NodeWithId(replica.leader))
        return SnapshotTransfer{*sender, i};
    }
  }
  return SimCluster::FindSnapshotTransfer();
}

std::string ShardedCluster::DescribeShardsOf(int i) {
  constexpr const char* kStates[] = {"empty", "held", "diverged", "deleted"};
  std::string text = fmt::format("node {} has the directories {}", i, DirectoriesOf(i));
  const auto status = ShardingOf(i);
  if (status == nullptr) return text + (IsRunning(i) ? " and is not sharded\n" : " and is down\n");
  text += fmt::format(", is {}balanced, and knows the leaders", status->is_balanced ? "" : "not ");
  for (const cluster::ShardingStatus::Shard& shard : status->shards)
    text += fmt::format(" {}:{}", shard.number, NameOf(shard.leader));
  text += "\n";
  for (const std::string& problem : status->problems) text += "  " + problem + "\n";
  const cluster::ShardsReport* const report = OwnReportIn(*status);
  if (report == nullptr) return text;
  text += fmt::format("  has seen the seals {} and the retirements {}\n", report->sealed,
                      report->retired);
  for (const cluster::ReplicaReport& one : report->replicas) {
    std::string members;
    for (const cluster::ShardMember& member : one.members) {
      members += fmt::format(" {}/g{}{}", NameOf(member.node), member.generation,
                             member.voter ? "" : "/learner");
    }
    // Each split adds a large gap to the indexes, which would hide their differences.
    text += fmt::format(
        "  shard {} g{}: {}, term {}, leader {}, commit {}, applied {}, revision {}:{}{}{}{}; {}\n",
        one.shard, one.generation, kStates[static_cast<int>(one.state)], one.term,
        NameOf(one.leader), one.commit_index % cluster::kChildIndexGap,
        one.applied_index % cluster::kChildIndexGap, one.revision, members,
        one.is_purged ? "" : ", not purged", one.is_prepared ? ", prepared" : "",
        one.is_sealed ? ", sealed" : "", cluster::TraitsOf(one.condition).description);
  }
  return text;
}

std::string ShardedCluster::Describe() {
  std::string text = SimCluster::Describe();
  text += fmt::format("The applied seals have made the shards {}.\n", Leaves());
  for (int i = 0; i < size(); ++i) text += DescribeShardsOf(i);
  return text + fmt::format("The counters of hazards are {}.\n", hazards);
}

// ---- waiting ------------------------------------------------------------------------------------

void ShardedCluster::WaitFor(const std::string& what, const std::function<std::string()>& obstacle,
                             std::uint64_t timeout) {
  for (const std::uint64_t deadline = NowMs() + timeout / kMillisecond;; Pass(100)) {
    const std::string latest = obstacle();
    if (latest.empty()) return;
    if (NowMs() < deadline) continue;
    ADD_FAILURE() << "timed out after " << timeout / kMillisecond << " ms waiting until " << what
                  << ": " << latest;
    Abandon();
  }
}

void ShardedCluster::AwaitSeal(ShardNumber shard) {
  WaitUntil(fmt::format("shard {} is sealed", shard), [&] { return invariants_.IsSealed(shard); });
}

void ShardedCluster::AwaitRetirement(ShardNumber shard) {
  WaitUntil(
      fmt::format("shard {} is retired", shard), [&] { return invariants_.IsRetired(shard); },
      kRetirementTimeout + 20 * kSecond);
}

std::string ShardedCluster::FindUnsettled(ShardNumber shard,
                                          std::map<int, std::vector<ShardNumber>>& held) {
  const std::optional<int> leader = FindLeader(shard);
  if (!leader) return "it has no leader";
  const std::optional<cluster::ReplicaReport> lead = ReportOf(*leader, shard);
  if (!lead || !lead->members_are_settled) return "its leader is changing the members";
  // MembersOf reads the status, which the leader publishes only periodically.
  if (StatusOf(*leader, shard).members.size() != lead->members.size())
    return "its leader has not published the members";
  for (const cluster::ShardMember& member : lead->members) {
    if (!member.voter) return fmt::format("node {} is a learner", NameOf(member.node));
    const std::optional<int> i = NodeWithId(member.node);
    if (!i || StatusOf(*i).self != member.node) continue;
    held[*i].push_back(shard);
    const std::optional<cluster::ReplicaReport> own = ReportOf(*i, shard);
    if (!own || own->state != cluster::ReplicaReport::State::kHeld)
      return fmt::format("node {} does not hold it", *i);
    if (own->term != lead->term || own->revision != lead->revision ||
        cluster::VerdictOf(own->condition) > cluster::Verdict::kDegraded)
      return fmt::format("node {} has not caught up", *i);
    if (!own->is_purged) return fmt::format("node {} has not purged it", *i);
  }
  return "";
}

std::string ShardedCluster::FindUnsettled() {
  std::map<int, std::vector<ShardNumber>> held;
  for (const ShardNumber shard : Leaves()) {
    if (const std::string obstacle = FindUnsettled(shard, held); !obstacle.empty())
      return fmt::format("shard {}: {}", shard, obstacle);
  }
  for (int i = 0; i < size(); ++i) {
    if (!IsRunningMember(i)) continue;
    std::ranges::sort(held[i]);
    if (const std::vector<ShardNumber> found = DirectoriesOf(i); found != held[i])
      return fmt::format("node {} has the directories {} instead of {}", i, found, held[i]);
    const auto status = ShardingOf(i);
    if (status == nullptr) return fmt::format("node {} is not sharded", i);
    std::vector<ShardNumber> known;
    for (const cluster::ShardingStatus::Shard& shard : status->shards) {
      if (shard.leader != 0) known.push_back(shard.number);
    }
    if (known != Leaves()) return fmt::format("node {} knows leaders of the shards {}", i, known);
    bool is_ready = false;
    VisitReplicas(i, [&](const service::Shard& replica) { is_ready = replica.service.ready(); });
    if (!is_ready) return fmt::format("node {} is not ready", i);
  }
  return "";
}

bool ShardedCluster::IsAsleep(ShardNumber shard) {
  for (int i = 0; i < size(); ++i) {
    const ClusterStatus status = StatusOf(i, shard);
    if (status.self != 0 && !status.is_asleep) return false;
  }
  return FindLeader(shard).has_value();
}

void ShardedCluster::AwaitSleep() {
  WaitFor("all shards sleep", [this] {
    std::vector<ShardNumber> awake = Leaves();
    std::erase_if(awake, [this](ShardNumber shard) {
      return IsAsleep(shard) && StatusOf(LeaderOf(shard), shard).clock_lead_ms >=
                                    -cluster::TimeKeeper::kRestErrorMsMax;
    });
    return awake.empty() ? "" : fmt::format("the shards {} are awake or correct their time", awake);
  });
}

void ShardedCluster::ExpectUndisturbedSleep(std::uint64_t ms) {
  AwaitSleep();
  Pass(2000);  // Messages that were under way may wake a shard once more.
  const auto counts = [this] {
    return std::pair(hazards["shard-sleeps"], hazards["step-while-asleep"]);
  };
  const auto before = counts();
  Pass(ms);
  EXPECT_EQ(counts(), before);
  for (const ShardNumber shard : Leaves()) EXPECT_TRUE(IsAsleep(shard)) << "shard " << shard;
}

void ShardedCluster::AwaitSettled(std::uint64_t timeout) {
  WaitFor(
      "the shards have settled", [this] { return FindUnsettled(); }, timeout);
}

void ShardedCluster::AwaitBalanced(std::uint64_t timeout, std::uint64_t quiet_ms) {
  std::uint64_t changes = 0;
  std::uint64_t busy_ms = NowMs();
  std::string activity = "the wait has just begun";
  const auto find_activity = [&]() -> std::string {
    const std::uint64_t before = std::exchange(
        changes, invariants_.splits() + invariants_.member_changes() + terms_with_leader());
    if (changes != before) return "shards still split, or change their members or leaders";
    const std::optional<int> leader = FindLeader();
    const auto status = leader ? ShardingOf(*leader) : nullptr;
    if (status == nullptr) return "the root has no leader that knows the shards";
    return status->is_balanced ? FindUnsettled() : "the balancer says that it has work";
  };
  const auto obstacle = [&] {
    if (std::string found = find_activity(); !found.empty()) {
      activity = std::move(found);
      busy_ms = NowMs();
    }
    return NowMs() > busy_ms + quiet_ms ? "" : fmt::format("at {} ms, {}", busy_ms, activity);
  };
  WaitFor("the balancer has stopped", obstacle, timeout);
}

std::string ShardedCluster::FindInconsistency() {
  std::string finding = FindUnsettled();
  std::map<ShardNumber, std::pair<int, RecordHashes>> first_replicas;
  const auto inspect = [&](int i, const service::Shard& replica) -> std::string {
    const std::shared_ptr<Db> db = replica.db.Current();
    const Result<RecordHashes> records = HashRecordsOf(*db);
    if (!records.ok()) return records.error().ToString();
    const auto [first, is_new] = first_replicas.try_emplace(replica.number, i, *records);
    if (is_new) return FindLeftover(invariants_.layout(), replica.number, *db, *records);
    const std::string difference = DifferenceOf(first->second.second, *records);
    if (difference.empty()) return "";
    return fmt::format("it differs from node {}: {}", first->second.first, difference);
  };
  for (int i = 0; i < size() && finding.empty(); ++i) {
    if (!IsRunningMember(i)) continue;
    VisitReplicas(i, [&](const service::Shard& replica) {
      if (!finding.empty()) return;
      if (const std::string found = inspect(i, replica); !found.empty())
        finding = fmt::format("shard {} on node {}: {}", replica.number, i, found);
    });
  }
  return finding;
}

void ShardedCluster::ExpectConsistentShards() {
  Note("checking the final state");
  WaitFor("the shards are consistent", [this] { return FindInconsistency(); });
}

}  // namespace beachdb::cluster_test
