// Tests that EXEC runs if and only if no watched key has changed, for every timing of the change
// relative to the EXEC.
#include <fmt/format.h>

#include "tests/server/simulated/sim_server.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/watch_interferences.h"

namespace beachdb::server_model::watch {
namespace {

using server_test::SimServer;

enum class Meeting : std::uint8_t { kLaterTurn, kSameTurn, kRedoneTurn };

void Meet(SimServer& sim, const Interference& interference, Meeting meeting) {
  SCOPED_TRACE(fmt::format("{}, meeting {}", interference.commands, static_cast<int>(meeting)));
  sim.Ask("FLUSHALL\nSET a 1\nSET t 1 EX 9999");
  const std::uint64_t failed = sim.failed_batches;
  const std::string_view keys = "amtz";
  std::vector<RespClient> watchers;
  for (const char key : keys)
    watchers.emplace_back(sim.Connect()).Ask(fmt::format("WATCH other {0}\nWATCH {0}", key));
  RespClient blocker = sim.Connect(), writer = sim.Connect();
  if (meeting != Meeting::kLaterTurn) sim.log.HoldTurns();
  blocker.Send("DEL nothing");
  sim.Pass(5);
  writer.Send(interference.commands);
  sim.Pass(5);
  for (RespClient& watcher : watchers) watcher.Send("MULTI\nECHO ran\nEXEC");
  sim.Pass(5);
  if (meeting == Meeting::kRedoneTurn) sim.FailBatches();
  sim.log.Release();
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const bool changed = interference.changed.find(keys[i]) != std::string_view::npos;
    EXPECT_EQ(watchers[i].Read(3), changed ? "OK, QUEUED, nil" : R"(OK, QUEUED, ["ran"])")
        << keys[i];
  }
  if (meeting == Meeting::kRedoneTurn && !interference.changed.empty()) {
    EXPECT_EQ(sim.failed_batches, failed + 1);
  }
  sim.fs.Heal();
}

SIM_TEST(WatchTest, ExecRunsExactlyWhenNoWatchedKeyHasChanged) {
  using enum Meeting;
  for (const Interference& interference : kInterferences) {
    for (const Meeting meeting : {kLaterTurn, kSameTurn, kRedoneTurn})
      Meet(*this, interference, meeting);
  }
}

SIM_TEST(WatchTest, TheEarliestExpiryOfAWatchedKeyIsAChange) {
  for (const char* watch : {"WATCH soon late", "WATCH late soon", "WATCH late"}) {
    RespClient client = Connect();
    client.Ask(std::string("SET soon 1 PX 50\nSET late 1 EX 99\n") + watch);
    Pass(60);
    EXPECT_EQ(client.Ask("MULTI\nEXEC"), watch == std::string("WATCH late") ? "OK, []" : "OK, nil");
  }
}

SIM_TEST(WatchTest, AWatchEndsWithItsTransactionAndOnRequest) {
  for (const char* end :
       {"UNWATCH", "RESET", "MULTI\nDISCARD", "MULTI\nEXEC", "MULTI\nGET\nEXEC"}) {
    RespClient client = Connect();
    client.Ask(std::string("WATCH a\n") + end);
    Ask("INCR a");
    EXPECT_EQ(client.Ask("MULTI\nEXEC"), "OK, []") << end;
  }
}

TEST(WatchTest, OptimisticIncrementsLoseNone) {
  CampaignSeeds seeds(6);
  while (const auto seed = HasFailure() ? std::nullopt : seeds.Next()) {
    SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(*seed));
    SimServer sim(*seed);
    sim.settings.reactors = 1 + *seed % 2;
    const auto increment_ten_times = [&] {
      RespClient client = sim.Connect();
      for (int done = 0, tries = 0; done < 10 && tries < 1000; ++tries) {
        const int seen = std::stoi(client.Ask("WATCH n\nGET n").substr(5));
        done += client.Ask(fmt::format("MULTI\nSET n {}\nEXEC", seen + 1)).ends_with("[OK]");
      }
    };
    sim.Run([&] {
      sim.Ask("SET n 0");
      std::vector<SimScheduler::ThreadId> clients(4);
      for (auto& client : clients)
        client = sim.world.scheduler().Spawn("client", increment_ten_times);
      for (const auto client : clients) sim.world.scheduler().Join(client);
      EXPECT_EQ(sim.Ask("GET n"), "\"40\"");
    });
  }
}

}  // namespace
}  // namespace beachdb::server_model::watch
