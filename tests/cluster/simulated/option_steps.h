// Checks for plain and sharded clusters how the flags of the nodes change the stored options.
#pragma once

#include <string>

#include "service/stored_options.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

// Replaces the flags for the node's next start.
inline void SetFlags(SimCluster& sim, int i, const service::OptionMap& flags) {
  service::Settings& own = sim.node(i).settings;
  for (const std::string_view name : service::kStoredOptionNames) {
    const service::Setting& setting = *service::FindSetting(name).value();
    const auto flag = flags.find(name);
    ASSERT_TRUE(setting.Set(own, flag != flags.end() ? flag->second : setting.Get({})).ok());
    if (flag == flags.end()) own.given.erase(name);
  }
}

// Replaces the flags of a running node, as SIGHUP does.
inline void ReloadFlags(SimCluster& sim, int i, const service::OptionMap& flags) {
  SetFlags(sim, i, flags);
  ASSERT_TRUE(sim.node(i).server->ReloadFlags(sim.node(i).settings).ok());
}

// Expects the value on all running nodes and replicas, after they have had time to change it.
inline void ExpectOption(SimCluster& sim, const std::string& name, const std::string& value) {
  sim.Pass(1500);
  for (int i = 0; i < sim.size(); ++i) {
    sim.VisitReplicas(i, [&](service::Shard& shard) {
      EXPECT_EQ(shard.stored_options.Get(*service::FindSetting(name).value()), value)
          << name << " on node " << i << " in shard " << shard.number;
    });
  }
}

// Gives the node `odd` its flags after the others, and asks node 0.
inline void ExpectFlagsToNeedAllVotersOnlyIfTheyDeleteMore(SimCluster& sim, int odd) {
  const auto reload_others = [&](const service::OptionMap& flags) {
    for (int i = 0; i < sim.size(); ++i) {
      if (i != odd) ReloadFlags(sim, i, flags);
    }
  };
  const auto status = [&sim] { return sim.Ask(0, "BEACH.CLUSTER STATUS"); };
  service::OptionMap flags = {{"maxmemory", "2mb"}, {"maxmemory-policy", "allkeys-lru"}};
  ReloadFlags(sim, odd, flags);
  flags["maxmemory-databases"] = "1,2";
  reload_others(flags);
  ExpectOption(sim, "maxmemory", "0");
  EXPECT_THAT(sim.node(0).logged, HasSubstr("applies once all voters have the same flags"));
  EXPECT_THAT(status(), StartsWith("\"Healthy"));
  EXPECT_THAT(status(), HasSubstr("maxmemory is '0' on all nodes, although the flag is '2097152'"));

  // A waiting change survives a restart.
  SetFlags(sim, odd, flags);
  sim.Restart(odd);
  ExpectOption(sim, "maxmemory", "2097152");
  ExpectOption(sim, "maxmemory-databases", "1,2");
  EXPECT_THAT(status(), testing::Not(HasSubstr("The stored option")));

  flags["maxmemory-databases"] = "2";
  flags["stream-idmp-duration"] = "500";
  ReloadFlags(sim, odd, flags);
  ExpectOption(sim, "maxmemory-databases", "2");
  ExpectOption(sim, "stream-idmp-duration", "500");

  EXPECT_EQ(sim.Ask(0, "CONFIG SET maxmemory-databases 3 stream-idmp-maxsize 7"), "OK");
  sim.Restart(odd);
  ExpectOption(sim, "maxmemory-databases", "3");
  ExpectOption(sim, "stream-idmp-maxsize", "7");
  EXPECT_THAT(status(), HasSubstr("'2' on " + sim.IdOf(odd)));
}

}  // namespace beachdb::cluster_test
