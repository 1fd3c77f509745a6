// Tests rule 13 of README.md: no message from a peer aborts the process.
#include <cstdint>
#include <cstdlib>
#include <iterator>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "consensus/core.h"
#include "consensus/core_test_util.h"

namespace beachdb::cluster {
namespace {

using Type = RaftMessage::Type;
using Result = Core::StepResult;

// Returns a cluster that kA leads in term 2. Every node has committed its log, which ends at 4.
TestCluster RunningCluster() {
  TestCluster cluster = ClusterLedByA({kA, kB, kC});
  cluster.Write(kA, {1, 1});
  cluster.Tick(Core::kHeartbeatTicks);
  return cluster;
}

TEST(CoreInputTest, Rule13ImpossibleMessagesAreRejectedAndChangeNothing) {
  const struct {
    const char* fault;
    void (*damage)(RaftMessage&);
  } kCases[] = {
      {"wrong receiver", [](RaftMessage& m) { m.to = kC; }},
      {"no sender", [](RaftMessage& m) { m.from = 0; }},
      {"sent by the receiver", [](RaftMessage& m) { m.from = kB; }},
      {"second leader", [](RaftMessage& m) { m.from = kC; }},
      {"term 0", [](RaftMessage& m) { m = {.type = Type::kVote, .from = kA, .to = kB}; }},
      {"last term", [](RaftMessage& m) { m.term = UINT64_MAX; }},
      {"unknown type", [](RaftMessage& m) { m.type = static_cast<Type>(200); }},
      {"snapshot", [](RaftMessage& m) { m.type = Type::kSnapshot, m.entries = {}; }},
      {"entries in a heartbeat", [](RaftMessage& m) { m.type = Type::kHeartbeat; }},
      {"context in an append", [](RaftMessage& m) { m.context = 1; }},
      {"gap", [](RaftMessage& m) { m.entries[0].index = 6; }},
      {"decreasing term", [](RaftMessage& m) { m.entries[0].term = 1; }},
      {"future term", [](RaftMessage& m) { m.entries[0].term = 3; }},
      {"unknown kind", [](RaftMessage& m) { m.entries[0].kind = static_cast<EntryKind>(2); }},
      {"log term 0",
       [](RaftMessage& m) {
         m.index = 8, m.log_term = 0, m.entries = {{9, 2}};
       }},
      {"conflict with a committed entry",
       [](RaftMessage& m) {
         m.term = 3, m.index = 3, m.entries = {{4, 3}};
       }},
  };
  TestCluster cluster = RunningCluster();
  const RaftMessage valid = {
      .from = kA, .to = kB, .term = 2, .log_term = 2, .index = 4, .entries = {{5, 2}}};
  Ready ready;
  for (const auto& c : kCases) {
    SCOPED_TRACE(c.fault);
    RaftMessage message = valid;
    c.damage(message);
    EXPECT_EQ(cluster.core(kB).Step(message), Result::kInvalid);
    EXPECT_FALSE(cluster.core(kB).TakeReady(ready));
  }
  EXPECT_EQ(cluster.core(kB).Step(valid), Result::kAccepted);
  EXPECT_EQ(cluster.state(kB).last_index, 5u);
}

TEST(CoreInputTest, Rule13AHeartbeatBeyondTheLogReportsLostEntries) {
  TestCluster cluster = RunningCluster();
  EXPECT_EQ(cluster.core(kB).Step(
                {.type = Type::kHeartbeat, .from = kA, .to = kB, .term = 2, .commit = 5}),
            Result::kLogLost);
}

TEST(CoreInputTest, Rule13AnAcknowledgementBeyondTheLogIsRejected) {
  TestCluster cluster = RunningCluster();
  RaftMessage response = {
      .type = Type::kAppendResponse, .from = kB, .to = kA, .term = 2, .index = 5};
  EXPECT_EQ(cluster.core(kA).Step(response), Result::kInvalid);
  EXPECT_EQ(cluster.core(kA).Matched(kB), 4u);

  response.from = kD;
  response.term = 9;
  EXPECT_EQ(cluster.core(kA).Step(response), Result::kAccepted);
  EXPECT_EQ(cluster.state(kA).term, 2u) << "a response from an unknown peer is ignored";
}

// Gives one core random input that is close enough to its state to pass many of the checks.
class RandomPeers {
 public:
  RandomPeers(Random& random, const CoreOptions& options) : random_(random), core_(options) {}

  void Act() {
    const CoreState& state = core_.state();
    switch (random_.Uniform(16)) {
      case 0:
        for (std::uint64_t i = random_.Uniform(70); i > 0; --i) core_.Tick();
        break;
      case 1:
      case 2:
        while (core_.TakeReady(ready_)) {
          if (ready_.number != 0) writes_.push_back(ready_.number);
        }
        break;
      case 3:
      case 4:
        if (writes_.empty()) break;
        core_.Persisted(random_.OneIn(3) ? writes_[random_.Uniform(writes_.size())]
                                         : writes_.back());
        break;
      case 5:
        core_.Applied(state.apply_to);
        if (random_.OneIn(3)) core_.Compact(state.apply_to);
        break;
      case 6:
        if (!core_.ProposeChange(1)) core_.Propose(std::vector<std::uint32_t>{1, 2});
        core_.Read(++reads_);
        break;
      case 7:
        if (!random_.OneIn(4)) break;
        core_.StepSnapshot(Peer(), Near(state.term), {Near(state.last_index), Near(state.term)},
                           MembersOf({kA, Peer(), kC}));
        break;
      default:
        ++(core_.Step(Message()) == Result::kAccepted ? accepted : rejected);
    }
    led |= state.role == CoreState::Role::kLeader;
  }

  int accepted = 0;
  int rejected = 0;
  bool led = false;

 private:
  std::uint64_t Near(std::uint64_t number) {
    if (random_.OneIn(20)) return random_.OneIn(2) ? 0 : UINT64_MAX - random_.Uniform(2);
    return random_.OneIn(3) ? number + random_.Uniform(6) - 3 : number;
  }

  NodeId Peer() {
    constexpr NodeId kPeers[] = {kB, kB, kB, kB, kB, kC, kC, kD, kA, 0};
    return kPeers[random_.Uniform(std::size(kPeers))];
  }

  RaftMessage Message() {
    const CoreState& state = core_.state();
    RaftMessage message = {.type = static_cast<Type>(random_.OneIn(5) ? 0 : random_.Uniform(11)),
                           .from = Peer(),
                           .to = kA,
                           .term = Near(state.term),
                           .log_term = Near(random_.OneIn(2) ? log_term_ : state.term),
                           .index = Near(state.last_index),
                           .commit = Near(state.commit),
                           .commit_term = Near(log_term_),
                           .reject_hint = Near(state.commit),
                           .context = random_.OneIn(5) ? Near(reads_) : 0,
                           .reject = random_.OneIn(4)};
    if (message.type != Type::kAppend && !random_.OneIn(20)) return message;
    for (std::uint64_t i = 1, count = random_.Uniform(4); i <= count; ++i) {
      message.entries.push_back(
          {random_.OneIn(10) ? Near(message.index) : message.index + i,
           random_.OneIn(10) ? Near(message.term) : message.term,
           static_cast<std::uint32_t>(random_.Next()),
           static_cast<EntryKind>(random_.OneIn(8) ? random_.Uniform(3) : 0)});
    }
    if (message.index == state.last_index && random_.OneIn(2)) log_term_ = state.term;
    return message;
  }

  Random& random_;
  Core core_;
  Ready ready_;
  std::vector<std::uint64_t> writes_;
  std::uint64_t reads_ = 0;
  std::uint64_t log_term_ = 1;  // a recent term, which is likely to be in the log
};

std::uint64_t NumberFromEnvironment(const char* name, std::uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

TEST(CoreInputTest, Rule13RandomMessagesNeverAbort) {
  const std::uint64_t seed = NumberFromEnvironment("BEACHDB_SEED", 1);
  // An abort would lose a SCOPED_TRACE.
  fmt::print(stderr, "replay with BEACHDB_SEED={}\n", seed);
  Random random(seed);
  int accepted = 0, rejected = 0, leaders = 0;
  for (std::uint64_t run = NumberFromEnvironment("BEACHDB_CORE_RUNS", 100); run > 0; --run) {
    CoreOptions options = {.id = kA, .seed = random.Next()};
    if (!random.OneIn(5)) {  // Otherwise the node is joining.
      options.base = {1, 1};
      options.commit = options.applied = 1;
      options.members = random.OneIn(3) ? MembersOf({kA}, {kB}) : MembersOf({kA, kB, kC});
    }
    RandomPeers peers(random, options);
    for (int step = 0; step < 300; ++step) peers.Act();
    accepted += peers.accepted > 0;
    rejected += peers.rejected > 0;
    leaders += peers.led;
  }
  EXPECT_GT(accepted, 0);
  EXPECT_GT(rejected, 0);
  EXPECT_GT(leaders, 0);
}

}  // namespace
}  // namespace beachdb::cluster
