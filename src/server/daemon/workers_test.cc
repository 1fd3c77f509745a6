// Tests the queue of a worker pool without its threads.
#include "daemon/workers.h"

#include <memory>

#include <gtest/gtest.h>

#include "daemon/server.h"
#include "server_base/standalone_log.h"
#include "service/session/cursors.h"

namespace beachdb::server::workers_test {
namespace {

// In a sharded cluster, a scan that ends submits the release of its snapshots to the pool.
TEST(WorkersTest, TheScansOfAnAbandonedPipelineMayUseThePoolWhenTheyEnd) {
  service::Settings settings;
  StandaloneLog log(SystemClock());
  net::Network& network = net::PosixNetwork();
  Server server(
      settings,
      {SystemEnvironment(), network, log, {}, [] {}, [] { return service::ProcessUsage(); }});
  Workers pool(server.service(), network, {});

  service::OpenScans scans;
  bool have_ended = false;
  auto pipeline = std::make_shared<service::Pipeline>(1, server.service().memory);
  pipeline->client.scans.reset(&scans, [&](service::OpenScans* /*ended*/) {
    pool.Add({});
    have_ended = true;
  });
  pipeline->Abandon();
  pool.Add({&pipeline, 1});
  EXPECT_TRUE(have_ended);
}

}  // namespace
}  // namespace beachdb::server::workers_test
