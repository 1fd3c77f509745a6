// Tests when a reactor releases the durable writes that it has held back.
#include "daemon/gathering.h"

#include <gtest/gtest.h>

namespace beachdb::server_test {
namespace {

struct GatheringTest : testing::Test {
  void SetUp() override { EXPECT_EQ(Write(1), 1u) << "the first for a long time"; }

  // Serve and Write each simulate one event loop iteration, and return the number of pipelines that
  // the reactor submits.
  std::size_t Serve(std::size_t connections, std::size_t readers = 0) {
    loop.answered = readers;
    gathering.HoldOrRelease(loop, connections);
    return std::exchange(loop.outgoing, {}).size();
  }
  std::size_t Write(std::uint64_t connection, const service::Command& command = {}) {
    loop.outgoing = {std::make_shared<service::Pipeline>(connection, budget)};
    loop.outgoing[0]->route = service::Route::kWrite;
    loop.outgoing[0]->Add(command, {});
    return Serve(1);
  }

  service::Settings settings;
  service::Budget budget{settings.client_memory};
  server::LoopState loop{.now = service::kSecond};
  server::Gathering gathering{settings};
};

TEST_F(GatheringTest, WritesLeaveTogetherAtALullWhichIsLongerAmongReaders) {
  EXPECT_EQ(Write(2) + Write(3) + Serve(1, 1), 0u);
  EXPECT_EQ(gathering.timeout(), 0u);
  EXPECT_EQ(Serve(8, 8), 0u);
  EXPECT_GT(gathering.timeout(), 0u);
  EXPECT_EQ(Serve(0), 2u);
  EXPECT_EQ(gathering.timeout(), service::kForever);
}

TEST_F(GatheringTest, WithoutALullTimeOrWorkEndsTheWait) {
  EXPECT_EQ(Write(2), 0u);
  loop.now += settings.gather_time;
  EXPECT_EQ(Serve(1), 1u);
  EXPECT_EQ(Write(3) + Serve(300), 0u);
  EXPECT_EQ(Serve(300), 1u);
  settings.gather_time = 0;
  EXPECT_EQ(Write(4), 1u);
}

TEST_F(GatheringTest, WhoWritesAloneOrWantsNoSyncIsNotKept) {
  EXPECT_EQ(Write(1), 1u);
  EXPECT_EQ(Write(2, {.buffered = true}), 1u);
}

}  // namespace
}  // namespace beachdb::server_test
