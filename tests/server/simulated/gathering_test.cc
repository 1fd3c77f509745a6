// Tests when a reactor releases the durable writes that it has held back, and when the server's
// threads avoid a wake-up.
#include "daemon/gathering.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace beachdb::server_test {
namespace {

struct GatheringTest : testing::Test {
  void SetUp() override {
    loop.now = service::kSecond;
    EXPECT_EQ(Write(1), 1u) << "the first for a long time";
  }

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
  // Lets this many connections write for a period of 10 ms, and then leaves nothing held.
  void WriteFromMany(std::uint64_t connections) {
    loop.now += 10 * service::kMillisecond;
    for (std::uint64_t id = 1; id <= connections; ++id) Write(id);
    loop.now += 10 * service::kMillisecond;
    Write(connections);
  }

  service::Settings settings;
  service::Budget budget{settings.client_memory};
  service::DispatchLoop loop;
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

TEST_F(GatheringTest, HalfOfManyWritersLeaveTogether) {
  WriteFromMany(80);
  for (std::uint64_t id = 1; id < 40; ++id) EXPECT_EQ(Write(id), 0u);
  EXPECT_EQ(Write(40), 40u);
}

TEST_F(GatheringTest, TheReactorPausesOnlyAfterAWriteAmongManyWritersAndNoReaders) {
  WriteFromMany(63);
  EXPECT_EQ(gathering.pause(), 0u);
  WriteFromMany(64);
  EXPECT_GT(gathering.pause(), 0u);
  Serve(0);
  EXPECT_EQ(gathering.pause(), 0u) << "no write has arrived";
  Serve(1, 1);
  Write(1);
  EXPECT_EQ(gathering.pause(), 0u) << "a client has read";
  WriteFromMany(64);
  Write(1, {.buffered = true});
  for (std::uint64_t id = 1; id <= 64; ++id) Write(id);
  EXPECT_EQ(gathering.pause(), 0u) << "a request has gone to a worker";
  loop.now += 10 * service::kMillisecond;
  Write(1);
  EXPECT_EQ(gathering.pause(), 0u) << "that request was in the previous period";
  for (std::uint64_t id = 1; id <= 64; ++id) Write(id);
  loop.now += service::kSecond;
  Write(1);
  EXPECT_EQ(gathering.pause(), 0u) << "the writers are gone";
  settings.gather_time = 0;
  WriteFromMany(64);
  EXPECT_EQ(gathering.pause(), 0u);
}

}  // namespace
}  // namespace beachdb::server_test
