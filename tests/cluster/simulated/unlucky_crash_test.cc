// Checks that a cluster soon serves clients again after a crash at an unlucky moment.
#include <string>

#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {
namespace {

// Leaves node 2 in the middle of a slow fetch from node 0.
void BeginSlowFetch(SimCluster& cluster) {
  cluster.Form(3);
  cluster.Crash(2);
  const std::uint64_t missed = cluster.StatusOf(0).log_last_index + 10;
  Random random(1);
  cluster.WaitUntil("the logs have dropped the entries that node 2 needs", [&] {
    std::string value(10'000, ' ');
    for (char& byte : value) byte = static_cast<char>(random.Next());
    EXPECT_EQ(cluster.Connect(0).AskWords({"SET", std::to_string(random.Next()), value}), "OK");
    cluster.Pass(20);
    return cluster.StatusOf(0).log_first_index > missed &&
           cluster.StatusOf(1).log_first_index > missed;
  });
  cluster.ServiceOf(0).settings.snapshot_rate = 16u << 10;
  cluster.Start(2);
  cluster.WaitUntil("node 2 is fetching", [&] {
    const auto report = cluster.StatusOf(0).members.at(2).report;
    return report && report->snapshot_bytes > 0;
  });
}

CLUSTER_TEST(SilentSenderTest, TheFetchMovesToTheNewLeader) {
  BeginSlowFetch(*this);
  CutPower(0);
  AwaitVoters(3, 3 * kSecond);
}

CLUSTER_TEST(SilentSenderTest, TheFetchGoesOnWhenTheSenderIsBackAtOnce) {
  BeginSlowFetch(*this);
  CutPower(0);
  Start(0);
  AwaitVoters(3, 3 * kSecond);
}

CLUSTER_TEST(LastVoterTest, RemembersTheRemovalOfTheOtherVoterAfterACrash) {
  Form(2);
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER REMOVE " + IdOf(1)), HasSubstr("was removed"));
  Wipe(1);
  CutPower(0);
  Start(0);
  EXPECT_EQ(Ask(0, "SET a 1"), "OK");
}

}  // namespace
}  // namespace beachdb::cluster_test
