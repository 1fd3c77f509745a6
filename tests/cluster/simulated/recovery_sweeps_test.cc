// Checks three invariants that only rare orders of events put at risk. Each test sweeps over such
// orders, and also checks that it has reached the rare one.
#include <algorithm>
#include <cstdint>
#include <string>

#include <fmt/format.h>

#include "base/random.h"
#include "raft_store/member_directory.h"
#include "raft_store/raft_files.h"
#include "raft_store/vote_file.h"
#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

// ---- votes --------------------------------------------------------------------------------------

// Checks that the vote files of a majority rule out a second leader in the term of `leader`.
// Returns the number of nodes that had stored that term before they voted.
int ExpectStoredMajority(SimCluster& sim, const ClusterStatus& leader) {
  const std::string path = cluster::VoteFilePath(cluster::RaftDirectory(sim.settings.dir));
  int bound = 0, late_votes = 0;
  for (int i = 0; i < sim.size(); ++i) {
    const cluster::VoteCopies file = *cluster::ReadVoteCopies(sim.machine(i).disk(), path);
    const cluster::Vote vote = file.Newest(path)->vote;
    if (vote.term > leader.term || vote == cluster::Vote{leader.term, leader.self}) ++bound;
    const auto has_term = [&](const auto& copy) { return copy && copy->vote.term == leader.term; };
    if (std::ranges::all_of(file.copies, has_term)) ++late_votes;
  }
  EXPECT_GT(bound, sim.size() / 2) << "too few votes are stored for term " << leader.term;
  return late_votes;
}

// Delays one direction of each link, so that the news of a term can overtake a request for a vote.
void DelayLinksAtRandom(SimCluster& sim, Random& random) {
  for (int i = 0; i < sim.size(); ++i) {
    for (int j = 0; j < i; ++j) {
      const std::uint64_t ms = 40 + random.Uniform(80);
      const bool outward = random.Uniform(2) == 0;
      sim.DelayLink(i, j, outward ? ms : 0);
      sim.DelayLink(j, i, outward ? 0 : ms);
    }
  }
}

// Crashes the leader, and returns the status of its successor.
ClusterStatus ReplaceLeader(SimCluster& sim, int leader) {
  sim.Crash(leader);
  ClusterStatus status;
  while (status.role != Role::kLeader) status = sim.StatusOf(sim.Leader());
  return status;
}

TEST(RecoverySweepTest, AMajorityHasStoredItsVotesForEveryLeader) {
  constexpr int kLateVotesMin = 5;
  int late_votes = 0;
  for (std::uint64_t seed = 1; seed <= 200 && late_votes < kLateVotesMin && !HasFailure(); ++seed) {
    SimCluster sim(seed);
    sim.Run([&] {
      SCOPED_TRACE(fmt::format("seed {}", seed));
      Random random(seed);
      sim.Form(4);  // The successor needs the votes of all three remaining nodes.
      sim.Pass(50);
      DelayLinksAtRandom(sim, random);
      late_votes += ExpectStoredMajority(sim, ReplaceLeader(sim, 0));
    });
  }
  EXPECT_GE(late_votes, kLateVotesMin) << "too few nodes have learned a term before voting in it";
}

// ---- forwarded writes ---------------------------------------------------------------------------

// Writes one entry that exceeds the log's limit, and waits until `leader` has dropped `index`.
void PushOutOfTheLog(SimCluster& sim, int leader, std::uint64_t index) {
  EXPECT_EQ(sim.Connect(leader).AskWords({"SET", "large", std::string(100'000, 'x')}), "OK");
  sim.WaitUntil("the leader has dropped the start of its log",
                [&] { return sim.StatusOf(leader).log_first_index > index; });
}

// Has node 2 forward an increment, cuts it off `micros` later, and lets it catch up by a snapshot.
// Returns whether the increment was applied without the client learning its result.
bool IncrementAcrossASnapshot(SimCluster& sim, std::uint64_t micros, bool changes_term) {
  sim.Form(3);
  TransferTo(sim, 1);  // Node 0 still holds its log for the snapshots that it has sent.
  RespClient client = sim.Connect(2);
  EXPECT_EQ(client.Ask("SET n 0"), "OK");
  sim.DelayLink(2, 1, 1);
  sim.DelayLink(1, 2, 1);
  client.Send("INCR n");
  sim.world.clock().SleepNanos(micros * 1000);
  sim.Isolate(2);
  for (const int i : {0, 1}) sim.ResetLinks(i, 2);
  if (changes_term) {
    TransferTo(sim, 0);
    TransferTo(sim, 1);
  }
  EXPECT_EQ(sim.Ask(1, "SET missed 1"), "OK");
  PushOutOfTheLog(sim, 1, sim.StatusOf(2).log_last_index + 1);
  sim.Heal();
  const std::string reply = client.Read();
  sim.AwaitVoters(3);
  const std::string count = sim.Ask(2, "GET n");
  EXPECT_THAT(reply, testing::AnyOf("1", StartsWith("-UNKNOWN")));
  EXPECT_TRUE(count == "\"1\"" || (count == "\"0\"" && reply != "1")) << "n is " << count;
  return count == "\"1\"" && reply.find("installed a snapshot") != std::string::npos;
}

TEST(RecoverySweepTest, AForwardedWriteIsAnsweredAndAppliedAtMostOnceAcrossASnapshot) {
  for (const bool changes_term : {false, true}) {
    int hidden_writes = 0;
    for (std::uint64_t step = 0; step < 10; ++step) {
      SimCluster sim(step);
      sim.Run([&] {
        SCOPED_TRACE(fmt::format("step and seed {}, new term: {}", step, changes_term));
        if (IncrementAcrossASnapshot(sim, step * 400, changes_term)) ++hidden_writes;
      });
    }
    EXPECT_GT(hidden_writes, 0) << "no snapshot has contained an unanswered write";
  }
}

// ---- conflicting logs ---------------------------------------------------------------------------

// Crashes node 0 with two uncommitted entries, and makes it need a snapshot that ends at the index
// of the second one. Returns that index.
std::uint64_t LeaveAConflictingLog(SimCluster& sim) {
  sim.Form(3);
  EXPECT_EQ(sim.Ask(0, "SET a committed"), "OK");
  sim.Pass(10);
  sim.Isolate(0);
  RespClient one = sim.Connect(0), other = sim.Connect(0);
  for (RespClient* client : {&one, &other}) {
    client->Send("SET a lost");
    sim.Pass(10);
  }
  sim.Pass(110);  // The node refreshes its status.
  const std::uint64_t last = sim.StatusOf(0).log_last_index;
  for (const int i : {1, 2}) sim.ResetLinks(0, i);
  sim.Crash(0);
  PushOutOfTheLog(sim, sim.Leader(), last - 1);
  sim.Heal();
  return last;
}

// Starts node 0, and cuts its power after `syncs` syncs. Returns false if it has installed its
// snapshot before that.
bool CutDuringInstallation(SimCluster& sim, std::uint64_t syncs) {
  SimMachine& machine = sim.machine(0);
  machine.faults().Inject({.ops = {FileOp::kSync, FileOp::kSyncDirectory},
                           .skip = syncs,
                           .times = 1,
                           .then = [&machine](const FileCall& /*call*/) { machine.CutPower({}); }});
  const auto is_installed = [&] {
    return sim.node(0).logged.find("installed a snapshot") != std::string::npos;
  };
  sim.Start(0);
  sim.WaitUntil("the installation has ended", [&] { return machine.crashed() || is_installed(); });
  sim.CutPower(0);
  return !is_installed();
}

// Restarts node 0, and checks that it has either its old database or none of its old log, and that
// it catches up. Returns whether it has started from a snapshot that ends at `last`.
bool ExpectRecovery(SimCluster& sim, std::uint64_t last) {
  sim.Isolate(0);
  sim.Start(0);
  const ClusterStatus status = sim.StatusOf(0);
  EXPECT_TRUE(status.applied_index < last || status.log_first_index > last)
      << "the log still has entry " << last << ", which conflicts with the snapshot";
  sim.Heal();
  EXPECT_EQ(sim.Ask(sim.Leader(), "SET b 1"), "OK");
  sim.AwaitVoters(3);
  EXPECT_EQ(sim.Ask(0, "GET a\nSTRLEN large\nGET b"), "\"committed\", 100000, \"1\"");
  return status.applied_index == last;
}

TEST(RecoverySweepTest, NoConflictingEntryOutlivesASnapshotAfterAPowerCutAtAnySync) {
  int overlaps = 0;
  bool interrupted = true;
  for (std::uint64_t syncs = 0; interrupted && !HasFailure(); ++syncs) {
    SimCluster sim(syncs);
    sim.Run([&] {
      SCOPED_TRACE(fmt::format("syncs and seed {}", syncs));
      const std::uint64_t last = LeaveAConflictingLog(sim);
      interrupted = CutDuringInstallation(sim, syncs);
      if (ExpectRecovery(sim, last) && interrupted) ++overlaps;
    });
  }
  EXPECT_GT(overlaps, 0) << "no cut has left a snapshot that ends within the old log";
}

}  // namespace
}  // namespace beachdb::cluster_test
