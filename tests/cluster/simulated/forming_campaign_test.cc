// Starts nodes with `--cluster auto` under random faults, and leaves them without an operator. A
// supervisor restarts every node that ends. The checks are:
//
//   one cluster   All nodes that are ever ready belong to the same cluster, which has cluster-size
//                 voters when it first serves.
//   durability    Every acknowledged write, and the key of a first node with data, survives.
//   healing       After the last fault, the machines are exactly the voters of a healthy cluster.
//   exit          No node ends with an error that a supervisor would not restart it after.
#include <cstdio>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/simulated/auto_cluster.h"
#include "tests/cluster/simulated/random_faults.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/sample_size.h"

namespace beachdb::cluster_test {
namespace {

class FormingRun : public AutoCluster {
 public:
  FormingRun(std::uint64_t seed, EventCounts& counts)
      : AutoCluster(seed), random_(world.Seed()), counts_(counts) {
    Run([this] { Body(); });
    ++counts_["seeds"];
    counts_["acknowledged_writes"] += keys_.size();
  }

 private:
  void Body() {
    Prepare();
    for (std::uint64_t left = 2 + random_.Uniform(14); left > 0; --left) {
      InjectFault();
      for (std::uint64_t steps = random_.Uniform(random_.OneIn(4) ? 150 : 25); steps > 0; --steps)
        Advance();
    }
    Note("ending all faults");
    Tend();
    for (int i = 0; i < size(); ++i) {
      if (!machine(i).crashed()) machine(i).faults().Heal();
    }
    Heal();
    RevealAll();
    // If DNS has hidden a node while an extra one took its place, an operator may be needed.
    const std::uint64_t give_up_ms = has_extras_ && hides_nodes_ ? NowMs() + 6000 : UINT64_MAX;
    WaitUntil("the cluster has formed and healed", [&] {
      Advance();
      return IsSettled() || NowMs() > give_up_ms;
    });
    CheckKeys();
  }

  void Prepare() {
    voters_ = random_.OneIn(5) ? 5 : 3;
    has_extras_ = random_.OneIn(3);
    hides_nodes_ = random_.OneIn(2) || !has_extras_;
    settings.cluster_size = static_cast<std::uint64_t>(voters_);
    AddMachines(voters_ + (has_extras_ ? 1 : 0), kNamings[random_.Uniform(std::size(kNamings))]);
    on_founded = [this](int /*founder*/) { ++counts_["foundings"]; };
    // DNS that hides the node with data would allow the others to start without it.
    if (random_.OneIn(3) && !(has_extras_ && hides_nodes_)) {
      Seed(seeded_.emplace(DrawMachine()), keys_.emplace_back("restored"));
    }
    for (int i = 0; i < size(); ++i) machine(i).SetSyncTime(random_.Uniform(5 * kMillisecond));
  }

  int DrawMachine() {
    return static_cast<int>(random_.Uniform(static_cast<std::uint64_t>(size())));
  }
  bool IsDown(int i) { return node(i).state == SimNode::State::kDown; }
  void Count(const std::string& fault, int i) {
    ++counts_[fault];
    Note(fmt::format("fault: {} with node {}", fault, i));
  }

  void InjectFault() {
    const int i = DrawMachine();
    const std::uint64_t choice = random_.Uniform(12);
    if (choice == 0) return Crash(i);
    if (choice == 1) return CutPower(i, {DataFate::kSectors, NameFate::kSubset});
    if (choice == 2) return Stop(i);
    if (choice == 3) return Isolate(i);
    if (choice == 4) return Block(i, (i + 1) % size());
    if (choice == 5) return Heal();
    if (choice == 6) return ChangeDns(i);
    if (choice == 7) return ChangeAddresses(i);
    if (choice < 10) return LoseDisk(i);
    if (machine(i).crashed()) return;
    Count("power_cuts_at_a_file_call", i);
    machine(i).faults().FreezeAfter(random_.Uniform(80));
  }

  void ChangeDns(int i) {
    Count("dns_changes", i);
    if (random_.OneIn(3)) return RevealAll();
    if (hides_nodes_) return random_.OneIn(2) ? Hide(i) : HideFrom(DrawMachine(), i);
    for (int other = 0; other < size(); ++other) HideFrom(i, other);
  }

  void ChangeAddresses(int i) {
    Count("address_changes", i);
    const int other = DrawMachine();
    for (int one = 0; one < size(); ++one) {
      if (one != i && one != other && random_.OneIn(2)) continue;
      CutPower(one);
      if (random_.OneIn(2)) MoveToNewIp(one);
    }
    SwapIps(i, other);
  }

  // A majority keeps its disks until the cluster has healed.
  void LoseDisk(int i) {
    const bool is_settled = IsSettled();
    if (is_settled) {
      lost_disks_ = 0;
      seeded_.reset();
    }
    if (lost_disks_ == voters_ / 2 || seeded_ == i || (has_extras_ && hides_nodes_)) return;
    ++lost_disks_;
    const bool damages = is_settled && random_.OneIn(2);
    Count(damages ? "damaged_logs" : "wipes", i);
    if (!damages) return Wipe(i);
    Crash(i);
    for (const std::string& name : NamesIn(i, "/db/raft")) {
      if (name.ends_with(".raft")) machine(i).disk().SetContents("/db/raft/" + name, "garbage");
    }
  }

  // Plays the supervisor, and cuts the power of a machine whose disk has reached its last call.
  void Tend() {
    for (int i = 0; i < size(); ++i) {
      if (!machine(i).crashed() && machine(i).faults().frozen()) CutPower(i);
      if (!IsDown(i)) continue;
      if (const std::optional<Error>& error = node(i).error) {
        EXPECT_THAT(error->code(), testing::AnyOf(Code::kShutDown, Code::kIoError))
            << "node " << i << ": " << error->ToString();
      }
      const std::uint64_t due_ms = NowMs() + random_.Uniform(random_.OneIn(4) ? 3000 : 200);
      if (start_at_ms_.emplace(i, due_ms).first->second > NowMs()) continue;
      start_at_ms_.erase(i);
      StartInBackground(i);
    }
  }

  void Advance() {
    Pass(1 + random_.Uniform(30));
    Tend();
    for (int i = 0; i < size(); ++i) {
      if (IsRunning(i) && ShardOf(i).log.ready()) NoteServing(StatusOf(i));
    }
    const int i = DrawMachine();
    if (!random_.OneIn(4) || !IsRunning(i)) return;
    std::string key = fmt::format("key{}", ++writes_);
    if (Connect(i, 50 * kMillisecond).Ask("SET " + key + " 1") == "OK")
      keys_.push_back(std::move(key));
  }

  void NoteServing(const ClusterStatus& status) {
    // The node has just ended, or has become ready and is about to publish its new status.
    if (status.members.empty()) return;
    if (serving_ == 0) {
      serving_ = status.cluster;
      EXPECT_GE(std::ssize(status.members), voters_);
    }
    EXPECT_EQ(status.cluster, serving_) << "a second cluster serves";
  }

  void CheckKeys() {
    if (keys_.empty()) return;
    std::string command = "EXISTS";
    for (const std::string& key : keys_) command.append(" ").append(key);
    WaitUntil("a node has all acknowledged writes", [&] {
      Tend();
      return Connect(DrawMachine(), kSecond).Ask(command) == std::to_string(keys_.size());
    });
  }

  Random random_;
  EventCounts& counts_;
  int voters_ = 0;
  bool has_extras_ = false;    // There is one machine more than cluster-size.
  bool hides_nodes_ = false;   // DNS may omit machines. Otherwise it answers fully or not at all.
  std::optional<int> seeded_;  // This machine has the only copy of its key.
  int lost_disks_ = 0;
  std::map<int, std::uint64_t> start_at_ms_;
  cluster::ClusterId serving_ = 0;
  std::uint64_t writes_ = 0;
  std::vector<std::string> keys_;
};

TEST(FormingCampaignTest, OneClusterFormsAndHeals) {
  CampaignSeeds seeds(SampleSize(20, 4));
  EventCounts counts;
  while (const auto seed = testing::Test::HasFailure() ? std::nullopt : seeds.Next()) {
    // The seed is printed first, in case the run aborts.
    std::printf("seed %lu\n", *seed);
    std::fflush(stdout);
    std::printf("  trace %016lx\n", FormingRun(*seed, counts).trace());
    if (!testing::Test::HasFailure()) continue;
    std::printf("replay: BEACHDB_SEED=%lu %s --gtest_filter='FormingCampaignTest.*'\n", *seed,
                program_invocation_name);
  }
  std::string totals;
  for (const auto& [name, count] : counts) totals += fmt::format(" {}={}", name, count);
  std::printf("PROOF cluster_forming%s\n", totals.c_str());
}

}  // namespace
}  // namespace beachdb::cluster_test
