// Checks for plain and sharded clusters that the status reports the options that differ.
#pragma once

#include <string>
#include <vector>

#include "service/stored_options.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

// Gives the node `odd` other values than the rest, one option at a time, and asks node 0.
inline void ExpectDifferentOptionsToBeReported(SimCluster& sim, int odd) {
  const auto reload = [&sim](int i, const std::vector<service::OptionValue>& values) {
    sim.ShardOf(i).stored_options.Merge(service::StoredOptions::Source::kNode, values);
  };
  const auto status = [&sim] {
    sim.Pass(2000);
    return sim.Ask(0, "BEACH.CLUSTER STATUS");
  };
  const auto agrees = testing::Not(HasSubstr("members have different"));
  const auto reports = [](const std::string& text) {
    return testing::AllOf(HasSubstr("Not healthy"), HasSubstr(text));
  };
  const std::vector<service::OptionValue> common = {{"maxmemory", "2mb"},
                                                    {"maxmemory-policy", "allkeys-lru"},
                                                    {"maxmemory-databases", "1,2"},
                                                    {"job-queues", "rq"}};
  for (int i = 0; i < sim.size(); ++i) reload(i, common);
  reload(odd, {{"maxmemory", "2097152"}, {"maxmemory-databases", "2, 1"}});
  EXPECT_THAT(status(), agrees) << "only the spelling differs";

  reload(odd, {{"job-queues", ""}});
  EXPECT_THAT(status(), reports("different job-queues"));
  for (const service::OptionValue& option : std::vector<service::OptionValue>{
           {"maxmemory", "1mb"}, {"maxmemory-policy", "noeviction"}, {"maxmemory-databases", ""}}) {
    reload(odd, common);
    reload(odd, {option});
    EXPECT_THAT(status(), reports("different values of " + option.name + " ("));
  }
  EXPECT_THAT(status(), HasSubstr("'' on " + cluster::IdText(sim.StatusOf(odd).self)));
  EXPECT_EQ(sim.Ask(0, "CONFIG SET maxmemory-databases 1"), "OK");
  EXPECT_THAT(status(), agrees) << "a stored value overrides those of the nodes";

  for (const std::string name : {"stream-idmp-duration", "stream-idmp-maxsize"}) {
    EXPECT_EQ(sim.Ask(odd, "CONFIG SET " + name + " 7"), "OK");
    EXPECT_THAT(status(), reports("different values of " + name + " ("));
    for (int i = 0; i < sim.size(); ++i) EXPECT_EQ(sim.Ask(i, "CONFIG SET " + name + " 7"), "OK");
  }
  EXPECT_THAT(status(), agrees);
}

}  // namespace beachdb::cluster_test
