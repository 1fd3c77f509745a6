// A test fixture whose server sees a cluster that the test describes. No replication takes place.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "server_base/cluster_control.h"
#include "tests/server/simulated/fake_sharding.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {

// The member with the ID n has the host name "node<n>", and has applied 100 entries.
inline cluster::MemberStatus LiveVoter(cluster::NodeId id) {
  const std::string host = "node" + std::to_string(id);
  const cluster::Addresses addresses{host + ":16379", host + ":6379", host + ":26379"};
  return {.member = {id, true, addresses},
          .live = true,
          .report = cluster::NodeReport{.addresses = addresses, .applied_index = 100}};
}

// Returns the view of node 1 in a healthy cluster of three, whose leader is node 2.
inline cluster::ClusterStatus HealthyStatus() {
  return {.cluster = 0xc,
          .self = 1,
          .role = cluster::Role::kFollower,
          .term = 7,
          .leader = 2,
          .commit_index = 100,
          .applied_index = 100,
          .members = {LiveVoter(1), LiveVoter(2), LiveVoter(3)},
          .durable_replicas = 2};
}

struct FakeCluster final : cluster::ClusterControl {
  std::shared_ptr<const cluster::ClusterStatus> status() const override {
    return std::make_shared<cluster::ClusterStatus>(view);
  }
  Result<std::string> Administer(const cluster::AdminRequest& request) override {
    requests.push_back(request);
    return outcome;
  }
  void ShareCursor(std::uint64_t /*cursor*/, const std::string& /*key*/) override {}

  cluster::ClusterStatus view = HealthyStatus();
  std::vector<cluster::AdminRequest> requests;
  Result<std::string> outcome = std::string("Done.");
};

struct FakeClusterServer : SimServer {
  FakeCluster fake;
  FakeSharding sharding;  // The server sees it only if the test sets Service::sharding.
};

// Like SIM_TEST, but the body can also use `fake`.
#define FAKE_CLUSTER_TEST(suite, name)     \
  struct suite##name : FakeClusterServer { \
    void Body();                           \
  };                                       \
  TEST(suite, name) {                      \
    suite##name test;                      \
    test.Run([&test] {                     \
      test.service().cluster = &test.fake; \
      test.shard().group = &test.fake;     \
      test.Body();                         \
    });                                    \
  }                                        \
  void suite##name::Body()

}  // namespace beachdb::server_test
