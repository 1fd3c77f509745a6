#include "tests/cluster/simulated/sim_cluster.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>

#include "server_base/standalone_log.h"

namespace beachdb::cluster_test {

ShardNumber ShardNamedIn(std::string_view prefix) {
  constexpr std::string_view kShard = "shard ";
  const std::size_t at = prefix.find(kShard);
  if (at == std::string_view::npos) return kRootShard;
  return static_cast<ShardNumber>(std::stoul(std::string(prefix.substr(at + kShard.size()))));
}

SimCluster::SimCluster(std::uint64_t seed)
    : world(unused_disk_, seed, SimWorld::Threads::kInterleaved) {
  settings.dir = "/db";
  settings.bind = "127.0.0.1";
  settings.raft_log_size = 64u << 10;
  settings.memory = 8u << 20;
  settings.write_buffer = 256u << 10;
  settings.read_threads = 1;
}

void SimCluster::Run(const std::function<void()>& body) {
  world.Run([&] {
    const bool had_failed = testing::Test::HasFailure();
    Spawn(body).reset();
    if (testing::Test::HasFailure() && !had_failed) std::fputs(Describe().c_str(), stdout);
    for (int i = 0; i < size(); ++i) Crash(i);
  });
}

std::unique_ptr<net::Thread> SimCluster::Spawn(std::function<void()> body) {
  return *clients.Start("test", [run = std::move(body)] {
    try {
      run();
    } catch (const TimedOut&) {
      // WaitUntil has already failed the test.
    }
  });
}

void SimCluster::WaitUntil(const std::string& what, const std::function<bool()>& reached,
                           std::uint64_t timeout) {
  for (const std::uint64_t deadline = NowMs() + timeout / kMillisecond; !reached(); Pass(5)) {
    if (NowMs() < deadline) continue;
    ADD_FAILURE() << "timed out after " << timeout / kMillisecond << " ms waiting until " << what;
    throw TimedOut();
  }
}

// ---- processes ----------------------------------------------------------------------------------

int SimCluster::AddNode() {
  const int i = size();
  service::Settings& own = nodes_.emplace_back(world, lan).settings;
  own = settings;
  own.cluster = i == 0 ? service::kClusterInit : service::kClusterJoin;
  own.port = Port(i);
  own.peer_port = Port(i) + 10'000;
  for (int other = 0; other < i; ++other) {
    own.cluster_peers += PeerAddress(other) + " ";
    node(other).settings.cluster_peers += PeerAddress(i) + " ";
  }
  return i;
}

void SimCluster::Form(int count) {
  while (size() < count) AddNode();
  for (int i = 0; i < count; ++i) Start(i);
  AwaitVoters(count);
}

// Plays the part of the main function of beachd.
void SimCluster::RunProcess(int i) {
  SimNode& self = node(i);
  service::Settings own_settings = self.settings;
  StandaloneLog standalone_log(self.machine.clock());
  self.server.emplace(own_settings,
                      server::ServerContext{
                          self.machine, *self.network, standalone_log,
                          [this, i](LogLevel, std::string_view line) { OnLog(i, line); },
                          [&self] { self.must_end = true; }, [] { return service::ProcessUsage(); },
                          [this, i](const Error& error) { OnFatal(i, error); },
                          [this, i](ShardNumber shard, const cluster::LogEntry& entry) {
                            OnApplied(i, shard, entry);
                          },
                          self.version, ttl_clock, [this, i] { return open_store(i); },
                          [this](std::string_view name) { ++hazards[std::string(name)]; }});
  if (const Status started = self.server->Start(self.access); !started.ok()) {
    OnFatal(i, started.error());
  } else {
    if (self.settings.cluster == service::kClusterInit)
      self.settings.cluster = service::kClusterJoin;
    self.state = SimNode::State::kRunning;
    world.scheduler().WaitForFlag("a signal", self.must_end);
  }
  self.state = SimNode::State::kEnding;
  if (!self.machine.crashed()) {
    if (const Status stopped = self.server->Stop(); !stopped.ok()) OnFatal(i, stopped.error());
  }
  if (const cluster::ClusterControl* control = self.server->service().cluster)
    snapshots_installed_ += control->status()->counters.snapshots_installed;
  world.scheduler().WaitUntil("a reader of the status", [&] { return self.status_readers == 0; });
  self.server.reset();
  self.state = SimNode::State::kDown;
}

void SimCluster::StartInBackground(int i) {
  SimNode& self = node(i);
  if (self.must_end) AwaitEnd(i);
  ASSERT_EQ(self.state, SimNode::State::kDown) << "node " << i << " is already running";
  Note(fmt::format("starting node {}", i));
  self.machine.Boot();
  self.error.reset();
  self.must_end = false;
  self.state = SimNode::State::kStarting;
  (*self.machine.network().Start("main", [this, i] { RunProcess(i); }))->Detach();
}

void SimCluster::Start(int i) {
  StartInBackground(i);
  WaitUntil(fmt::format("node {} has started", i),
            [&] { return node(i).state != SimNode::State::kStarting; });
}

void SimCluster::AwaitEnd(int i) {
  constexpr std::uint64_t kTimeout = 120 * kSecond;
  const auto has_ended = [&self = node(i)] { return self.state == SimNode::State::kDown; };
  if (!has_ended()) world.scheduler().SleepUntil(world.scheduler().Now() + kTimeout, has_ended);
  if (has_ended()) return;
  // The simulation cannot finish without the node's threads.
  std::printf("%snode %d does not end\n", Describe().c_str(), i);
  std::fflush(stdout);
  world.scheduler().AbortWithThreads();
}

void SimCluster::Stop(int i) {
  Note(fmt::format("stopping node {}", i));
  node(i).must_end = true;
  AwaitEnd(i);
}

void SimCluster::Crash(int i) {
  Note(fmt::format("killing node {}", i));
  const bool had_crashed = machine(i).crashed();
  machine(i).Kill();
  node(i).must_end = true;
  AwaitEnd(i);
  if (!had_crashed) machine(i).Boot();
}

void SimCluster::CutPower(int i, const CutPolicy& policy) {
  Note(fmt::format("cutting the power of node {} ({})", i, policy.ToString()));
  machine(i).CutPower(policy);
  node(i).must_end = true;
  AwaitEnd(i);
}

void SimCluster::Restart(int i) {
  Stop(i);
  Start(i);
}

void SimCluster::Wipe(int i) {
  Crash(i);
  Note(fmt::format("wiping node {}", i));
  machine(i).ReplaceDisk();
  if (node(i).settings.cluster != service::kClusterAuto)
    node(i).settings.cluster = service::kClusterJoin;
}

void SimCluster::DelayLink(int from, int to, std::uint64_t ms) {
  lan.Shape(machine(from).network(), machine(to).network(),
            {.buffer_bytes = 4u << 20, .delay_nanos = ms * kMillisecond});
}

void SimCluster::Partition(const std::vector<int>& side) {
  for (int other = 0; other < size(); ++other) {
    if (std::find(side.begin(), side.end(), other) != side.end()) continue;
    for (const int i : side) {
      Block(i, other);
      Block(other, i);
    }
  }
}

// ---- the checks of every test -------------------------------------------------------------------

void SimCluster::AddToTrace(std::string_view bytes) {
  trace_ = trace_ * 1'000'003 + std::hash<std::string_view>()(bytes) + world.scheduler().Now();
}

void SimCluster::Note(const std::string& line) {
  const std::uint64_t now_ms = NowMs();
  log_.push_back(fmt::format("{:4}.{:03} {}\n", now_ms / 1000, now_ms % 1000, line));
  static const bool kVerbose = std::getenv("BEACHDB_VERBOSE") != nullptr;
  if (kVerbose) std::fputs(log_.back().c_str(), stderr);
  AddToTrace(line);
}

void SimCluster::OnLog(int i, std::string_view line) {
  if (machine(i).crashed()) return;
  node(i).logged.append(line).append("\n");
  Note(fmt::format("  [{}] {}", i, line));
  if (node(i).on_log) node(i).on_log(line);

  constexpr std::string_view kElected = "this node is the leader in term ";
  const std::size_t at = line.find(kElected);
  if (at == std::string_view::npos) return;
  const std::uint64_t term = std::stoull(std::string(line.substr(at + kElected.size())));
  const ShardNumber shard = ShardNamedIn(line.substr(0, at));
  const auto [first, is_new] = leaders_.emplace(std::pair(shard, term), i);
  EXPECT_TRUE(is_new) << "nodes " << first->second << " and " << i << " lead shard " << shard
                      << " in term " << term;
}

std::size_t SimCluster::terms_with_leader(cluster::SlotRange slots) const {
  return static_cast<std::size_t>(std::ranges::count_if(leaders_, [slots](const auto& leader) {
    return cluster::SlotsOf(leader.first.first).Overlaps(slots);
  }));
}

void SimCluster::OnFatal(int i, const Error& error) {
  SimNode& self = node(i);
  if (self.machine.crashed()) return;
  self.machine.Kill();
  self.must_end = true;
  self.error = error;
  Note(fmt::format("node {} has failed: {}", i, error.ToString()));
  EXPECT_TRUE(self.may_fail) << "node " << i << " has failed: " << error.ToString();
}

void SimCluster::OnApplied(int i, ShardNumber shard, const cluster::LogEntry& entry) {
  const auto [known, is_first] = applied_.emplace(std::pair(shard, entry.index), entry);
  const cluster::LogEntry& first = known->second;
  EXPECT_TRUE(first.outline() == entry.outline() && *first.payload == *entry.payload)
      << "node " << i << " has applied an entry of term " << entry.term << " at index "
      << entry.index << " of shard " << shard << ", but a different entry of term " << first.term
      << " was applied there";
  if (!entry.payload->empty()) {
    EXPECT_LE(static_cast<std::uint32_t>(entry.payload->front()), node(i).version)
        << "entry " << entry.index;
  }
  trace_ += static_cast<std::uint64_t>(i);
  AddToTrace(*entry.payload);
  if (is_first && on_commit) on_commit(shard, entry);
  OnEntry(i, shard, entry, is_first);
}

void SimCluster::ForgetHistory() {
  applied_.clear();
  leaders_.clear();
}

// ---- observing ----------------------------------------------------------------------------------

void SimCluster::VisitReplicas(int i, const std::function<void(service::Shard&)>& visit) {
  if (!IsRunning(i)) return;
  ++node(i).status_readers;
  visit(ShardOf(i));
  for (const std::shared_ptr<service::Shard>& replica : node(i).server->replicas()) visit(*replica);
  --node(i).status_readers;
}

std::shared_ptr<const cluster::ShardingStatus> SimCluster::ShardingOf(int i) {
  if (!IsRunning(i) || ServiceOf(i).sharding == nullptr) return nullptr;
  ++node(i).status_readers;
  std::shared_ptr<const cluster::ShardingStatus> status = ServiceOf(i).sharding->status();
  --node(i).status_readers;
  return status;
}

ClusterStatus SimCluster::StatusOf(int i, ShardNumber shard) {
  if (!IsRunning(i) || ServiceOf(i).cluster == nullptr) return {};
  if (shard != kRootShard) {
    ClusterStatus status;
    VisitReplicas(i, [&](const service::Shard& replica) {
      if (replica.number == shard) status = *replica.group->status();
    });
    return status;
  }
  ++node(i).status_readers;
  const std::shared_ptr<const ClusterStatus> status = ServiceOf(i).cluster->status();
  --node(i).status_readers;
  return *status;
}

std::optional<int> SimCluster::FindLeader(ShardNumber shard) {
  std::optional<int> leader;
  std::uint64_t term = 0;
  for (int i = 0; i < size(); ++i) {
    const ClusterStatus status = StatusOf(i, shard);
    if (status.term < term || (status.role != Role::kLeader && status.leader == 0)) continue;
    if (std::exchange(term, status.term) < status.term) leader.reset();
    if (status.role == Role::kLeader) leader = i;
  }
  return leader;
}

int SimCluster::Leader() { return LeaderOtherThan(-1); }

int SimCluster::LeaderOtherThan(int previous) {
  int leader = previous;
  WaitUntil("a new leader is elected",
            [&] { return (leader = FindLeader().value_or(previous)) != previous; });
  return leader;
}

int SimCluster::Follower(int nth) {
  const int leader = Leader();
  for (int i = 0; i < size(); ++i) {
    if (i != leader && IsRunning(i) && nth-- == 0) return i;
  }
  ADD_FAILURE() << "there are too few running followers";
  throw TimedOut();
}

void SimCluster::AwaitVoters(int voters, std::uint64_t timeout) {
  std::uint64_t committed = 0;
  const auto has_settled = [&] {
    const std::optional<int> leader = FindLeader();
    if (!leader) return false;
    const ClusterStatus lead = StatusOf(*leader);
    const auto has_all_voters = [voters](const ClusterStatus& status) {
      return std::ssize(status.members) == voters &&
             std::all_of(status.members.begin(), status.members.end(),
                         [](const cluster::MemberStatus& one) { return one.member.voter; });
    };
    if (!has_all_voters(lead)) return false;
    if (committed == 0) committed = lead.commit_index;
    for (int i = 0; i < size(); ++i) {
      const ClusterStatus status = StatusOf(i);
      const auto is_node = [&](const auto& one) { return one.member.id == status.self; };
      if (std::none_of(lead.members.begin(), lead.members.end(), is_node)) continue;
      if (!has_all_voters(status) || status.leader != lead.self ||
          status.applied_index < committed || !IsRunning(i) || !ShardOf(i).log.ready())
        return false;
    }
    return true;
  };
  WaitUntil(fmt::format("the cluster has {} voters that have caught up", voters), has_settled,
            timeout);
}

std::optional<SimCluster::SnapshotTransfer> SimCluster::FindSnapshotTransfer() {
  const std::optional<int> leader = FindLeader();
  if (!leader) return std::nullopt;
  const ClusterStatus status = StatusOf(*leader);
  for (int i = 0; i < size(); ++i) {
    const auto is_fetching = [i](const cluster::MemberStatus& one) {
      return one.live && one.report && one.report->snapshot_bytes > 0 &&
             one.member.addresses.peer == PeerAddress(i);
    };
    if (std::ranges::any_of(status.members, is_fetching)) return SnapshotTransfer{*leader, i};
  }
  return std::nullopt;
}

std::string SimCluster::Describe() {
  constexpr std::size_t kLinesMax = 200;
  constexpr const char* kRoles[] = {"joining",   "learner", "follower",
                                    "candidate", "leader",  "removed"};
  std::string text = "The latest log lines follow. BEACHDB_VERBOSE=1 prints all of them.\n";
  for (std::size_t i = log_.size() - std::min(log_.size(), kLinesMax); i < log_.size(); ++i)
    text += log_[i];
  for (int i = 0; i < size(); ++i) {
    if (!IsRunning(i)) {
      text += fmt::format("node {} is not running\n", i);
      continue;
    }
    const ClusterStatus status = StatusOf(i);
    text += fmt::format("node {} is {:016x}: {} in term {}, log {}-{}, commit {}, applied {}\n", i,
                        status.self, kRoles[static_cast<int>(status.role)], status.term,
                        status.log_first_index, status.log_last_index, status.commit_index,
                        status.applied_index);
    for (const cluster::MemberStatus& one : status.members) {
      text += fmt::format("  {} {:016x}{}{} {}\n", one.member.voter ? "voter" : "learner",
                          one.member.id, one.member.id == status.leader ? " leads" : "",
                          one.live ? "" : " is silent", one.link_error);
    }
    for (const std::string& problem : status.problems) text += "  " + problem + "\n";
  }
  return text;
}

}  // namespace beachdb::cluster_test
