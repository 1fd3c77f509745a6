// Checks that all nodes agree on the expiry of hash fields, also across a change of the leader.
#include <cstdint>
#include <string>

#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"
#include "types/body_keys.h"

namespace beachdb::cluster_test {
namespace {

CLUSTER_TEST(ClusterFieldTtlsTest, AReadThatFindsAFieldExpiredWaitsUntilTheLogHasThatTime) {
  Form(3);
  for (const char* read : {"HLEN h", "HGET h b", "HKEYS h", "HSCAN h 0", "EXISTS all", "KEYS a*"}) {
    for (const int i : {0, 1}) {
      SCOPED_TRACE(testing::Message() << read << " on node " << i);
      Ask(i, "HSET h kept 1\nHSETEX h PX 1 FIELDS 1 a 1\nHSETEX h PX 50 FIELDS 1 b 1");
      const std::uint64_t expires_at_ms =
          std::stoull(Ask(i, "HPEXPIRETIME h FIELDS 1 b").substr(1));
      EXPECT_EQ(Ask(i, "HSETEX all PXAT " + std::to_string(expires_at_ms) + " FIELDS 1 a 1"), "1");
      Pass(5);
      const std::string before = Ask(i, read);
      Pass(55);
      EXPECT_NE(Ask(i, read), before);
      EXPECT_GE(ShardOf(i).log.NowMs(), expires_at_ms);
    }
  }
}

CLUSTER_TEST(ClusterFieldTtlsTest, ANewLeaderReclaimsTheFieldsOnAllNodes) {
  Form(3);
  EXPECT_EQ(
      Ask(1, "HSET h kept 1\nHSETEX h PX 8000 FIELDS 2 a 1 b 2\nHSETEX all PX 8000 FIELDS 1 a 1"),
      "1, 1, 1");
  const int leader = Leader();
  Crash(leader);
  EXPECT_EQ(Ask(LeaderOtherThan(leader), "HLEN h"), "3");
  Start(leader);
  for (int i = 0; i < 3; ++i) {
    WaitUntil("only one field is stored", [&] {
      const auto db = ShardOf(i).db.Current();
      Iterator at = db->NewIterator(ScanOptions{.prefix = types::kBodyPrefix});
      int records = 0;
      for (at.SeekToFirst(); at.Valid(); at.Next()) ++records;
      return records == 1;
    });
    EXPECT_EQ(Ask(i, "HKEYS h\nEXISTS all"), R"(["kept"], 0)");
  }
  ExpectEqualReplicas(*this, 3);
}

}  // namespace
}  // namespace beachdb::cluster_test
