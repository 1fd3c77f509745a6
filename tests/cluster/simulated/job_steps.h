// Steps that the tests of receipts share between a plain and a sharded cluster.
#pragma once

#include <cstdint>
#include <string>

#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

// Lets the worker pop again from its empty queue, and waits until that has confirmed its one job.
inline void ConfirmByNextPop(SimCluster& sim, RespClient& worker, const std::string& queue,
                             int leader) {
  const service::NodeJobs& jobs = sim.ServiceOf(leader).jobs;
  const std::uint64_t before = jobs.confirmed;
  sim.Pass(50);
  EXPECT_EQ(worker.Ask("LPOP " + queue), "nil");
  sim.WaitUntil(
      "the job is confirmed", [&] { return jobs.confirmed == before + 1; }, 2 * kSecond);
}

inline void ExpectConfirmedPop(SimCluster& sim, RespClient worker, const std::string& queue,
                               int leader, const std::string& job = "job") {
  EXPECT_EQ(worker.AskWords({"RPUSH", queue, job}), "1");
  EXPECT_TRUE(worker.Ask("LPOP " + queue) == '"' + job + '"');
  ConfirmByNextPop(sim, worker, queue, leader);
}

// Waits until the node treats its connections according to this value of job-queues.
inline void AwaitJobQueues(SimCluster& sim, int i, const std::string& value) {
  sim.WaitUntil("job-queues is '" + value + "' on node " + std::to_string(i),
                [&] { return sim.ServiceOf(i).jobs.options.Get()->queues.text() == value; });
}

}  // namespace beachdb::cluster_test
