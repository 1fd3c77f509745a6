// Checks that work does not pile up without a limit behind a full log, a hanging engine or a
// congested link, and that a slow disk delays nothing once it is fast again.
#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "tests/cluster/simulated/scenario_steps.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test::congestion_test {
namespace {

CLUSTER_TEST(CongestionTest, EntriesForTheTimeDoNotPileUpWhileTheLogIsFull) {
  Form(1);
  constexpr int kLeases = 20;
  for (int i = 0; i < kLeases; ++i)
    EXPECT_EQ(Ask(0, fmt::format("SET lease{} 1 PX {}", i, 300 + 100 * i)), "OK");
  machine(0).faults().Inject(
      {.ops = {FileOp::kAllocate, FileOp::kWrite}, .name = ".spare", .code = Code::kNoSpace});
  RespClient writer = Connect(0);
  writer.Send("SET large " + std::string(60'000, 'x'));
  Pass(400);
  const std::uint64_t before = StatusOf(0).log_last_index;
  // Each reply needs an entry whose time is after the expiry of its key.
  std::deque<RespClient> readers;
  for (int i = 0; i < kLeases; ++i, Pass(100))
    readers.emplace_back(Connect(0)).Send(fmt::format("GET lease{}", i));
  ASSERT_EQ(StatusOf(0).log_last_index, before) << "the log is not full";

  machine(0).faults().Heal();
  EXPECT_EQ(writer.Read(), "OK");
  for (RespClient& reader : readers) EXPECT_EQ(reader.Read(), "nil");
  Pass(100);
  EXPECT_LE(StatusOf(0).log_last_index, before + 4);
}

CLUSTER_TEST(CongestionTest, AFollowerThatCannotApplyEntriesStopsAppendingThem) {
  settings.inline_size = UINT32_MAX;
  Form(3);
  const auto healed = std::make_shared<bool>(false);
  HangEngine(*this, 1, healed);
  WriteLargeValues(*this, 0, 40);
  Pass(5000);
  const std::uint64_t before = StatusOf(1).log_last_index;
  for (int i = 0; i < 4; ++i, Pass(200)) WriteLargeValues(*this, 0, 1);
  EXPECT_EQ(StatusOf(1).log_last_index, before);

  *healed = true;
  ExpectEqualReplicas(*this, 3);
}

CLUSTER_TEST(CongestionTest, HeartbeatsDoNotWaitBehindALargeEntryInTheSocketBuffer) {
  settings.inline_size = UINT32_MAX;
  Form(3);
  const int leader = Leader();
  const std::uint64_t term = StatusOf(leader).term;
  // A full buffer would delay a heartbeat by several election timeouts.
  for (int i = 0; i < 3; ++i) {
    lan.Shape(machine(leader).network(), machine(i).network(),
              {.bytes_per_second = 500'000, .buffer_bytes = 4u << 20});
  }
  EXPECT_EQ(Connect(leader, 15 * kSecond).Ask("SETRANGE large 2000000 x"), "2000001");
  for (int i = 0; i < 3; ++i) EXPECT_EQ(StatusOf(i).term, term);
}

CLUSTER_TEST(CongestionTest, ACursorReachesANodeWhoseLinkIsFullOfEntries) {
  settings.inline_size = UINT32_MAX;
  settings.raft_log_size = 16u << 20;
  Form(3);
  EXPECT_EQ(Ask(0, "MSET first-long-key 1 first-long-key-2 1 first-long-key-3 1"), "OK");
  lan.Shape(machine(0).network(), machine(1).network(), {.bytes_per_second = 2u << 20});
  WriteLargeValues(*this, 0, 6);
  const std::string page = Ask(0, "SCAN 0 COUNT 1");
  const std::string cursor = page.substr(2, page.find('"', 2) - 2);
  ASSERT_NE(cursor, "0");

  AwaitVoters(3);
  EXPECT_EQ(Ask(1, "SCAN " + cursor + " COUNT 10"), Ask(0, "SCAN " + cursor + " COUNT 10"));
}

CLUSTER_TEST(CongestionTest, AFailedElectionIsRepeatedQuicklyOnceTheSyncsAreFastAgain) {
  Form(3);
  for (const std::uint64_t sync_ms : {200u, 200u, 500u, 500u, 1400u, 1400u, 1400u, 1400u}) {
    for (int i = 0; i < 3; ++i) machine(i).SetSyncTime(sync_ms * kMillisecond);
    EXPECT_EQ(Ask(0, "SET a 1"), "OK");
  }
  const int leader = Leader();
  const int one = (leader + 1) % 3;
  const int other = (leader + 2) % 3;
  const std::uint64_t term = StatusOf(leader).term;
  const auto set_delay = [&](std::uint64_t ms) {
    for (const auto& [from, to] : {std::pair(one, other), std::pair(other, one)})
      lan.Shape(machine(from).network(), machine(to).network(), {.delay_nanos = ms * kMillisecond});
  };
  // The delay leaves time to cut the link before the answer to a request for a vote arrives.
  set_delay(250);
  Crash(leader);
  for (const int i : {one, other}) machine(i).SetSyncTime(0);
  WaitUntil("both nodes have stored a vote",
            [&] { return std::min(StatusOf(one).term, StatusOf(other).term) > term; });
  Isolate(one);
  ResetLinks(one, other);
  Pass(700);
  ASSERT_FALSE(FindLeader().has_value());

  Heal();
  set_delay(0);
  const std::uint64_t began = NowMs();
  LeaderOtherThan(leader);
  EXPECT_LT(NowMs() - began, 2000u);
}

}  // namespace
}  // namespace beachdb::cluster_test::congestion_test
