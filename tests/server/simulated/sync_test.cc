// Which writes are synced: every mix of durable, buffered and empty writes, and a stop under load.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::sync_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)

struct WriteKind {
  const char* command;
  bool buffered;  // the connection has sent BEACH.DURABILITY BUFFERED
  bool changes;
  bool syncs;  // the reply promises that this write and all earlier ones are durable
};
constexpr WriteKind kWriteKinds[] = {
    {"INCR n", false, true, true},       {"INCR n", true, true, false},
    {"DEL nothing", false, false, true}, {"DEL nothing", true, false, false},
    {"WATCH w", false, false, false},    {"WAITAOF 1 0 0", true, false, true}};
using Mix = std::vector<WriteKind>;

// Returns all sequences of `length` writes.
std::vector<Mix> AllMixes(std::size_t length) {
  std::vector<Mix> mixes(1);
  for (std::size_t i = 0; i < length; ++i) {
    for (const Mix& shorter : std::exchange(mixes, {})) {
      for (const WriteKind& kind : kWriteKinds) mixes.emplace_back(shorter).push_back(kind);
    }
  }
  return mixes;
}

std::string Describe(const Mix& mix) {
  std::string text;
  for (const WriteKind& kind : mix)
    text.append(kind.buffered ? "buffered " : "durable ").append(kind.command).append("; ");
  return text;
}

RespClient ConnectWith(SimServer& sim, bool buffered) {
  return ConnectAfter(sim, buffered ? "BEACH.DURABILITY BUFFERED" : "BEACH.DURABILITY SYNC");
}

SIM_TEST(SyncTest, AcrossTurnsAWriteSyncsExactlyWhenItIsDurableAndDataIsUnsynced) {
  RespClient durable = ConnectWith(*this, false), buffered = ConnectWith(*this, true);
  for (Mix mix : AllMixes(2)) {
    mix.insert(mix.begin(), kWriteKinds[1]);
    mix.push_back(kWriteKinds[2]);
    bool unsynced = false;
    for (const WriteKind& kind : mix) {
      const std::uint64_t before = db().GetStats().wal_syncs;
      (kind.buffered ? buffered : durable).Ask(kind.command);
      unsynced = unsynced || kind.changes;
      EXPECT_EQ(db().GetStats().wal_syncs - before, unsynced && kind.syncs ? 1u : 0u)
          << Describe(mix) << "at " << kind.command;
      unsynced = unsynced && !kind.syncs;
    }
  }
}

SIM_TEST(SyncTest, WithinATurnOneDurableWriteInAnyPositionCausesOneSync) {
  RespClient blocker = Connect();
  std::vector<RespClient> clients;  // a durable and a buffered connection for each position
  for (int i = 0; i < 6; ++i) clients.push_back(ConnectWith(*this, i % 2 == 1));
  for (const Mix& mix : AllMixes(3)) {
    const auto client = [&](std::size_t i) { return &clients[2 * i + (mix[i].buffered ? 1 : 0)]; };
    bool changed = false, must_sync = false, may_sync = false;
    for (const WriteKind& kind : mix) {
      changed = changed || kind.changes;
      must_sync = must_sync || (changed && kind.syncs);
      may_sync = may_sync || kind.syncs;
    }
    if (!changed || must_sync != may_sync) continue;
    blocker.Ask("WAITAOF 1 0 0");
    const std::uint64_t before = db().GetStats().wal_syncs;
    BlockWrites(*this, blocker);
    for (std::size_t i = 0; i < mix.size(); ++i) {
      client(i)->Send(mix[i].command);
      Pass(3);
    }
    log.Release();
    blocker.Read();
    for (std::size_t i = 0; i < mix.size(); ++i) client(i)->Read();
    EXPECT_EQ(db().GetStats().wal_syncs - before, must_sync ? 1u : 0u) << Describe(mix);
  }
}

SIM_TEST(SyncTest, EveryCommandThatPromisesASyncMakesBufferedWritesSurviveAPowerCut) {
  int count = 0;
  for (const std::string sync : {"SAVE", "BGSAVE", "WAITAOF 1 0 0", "MULTI\nWAITAOF 1 0 0\nEXEC",
                                 "BEACH.DURABILITY SYNC\nSETNX n 0"}) {
    RespClient client = ConnectAfter(*this, "BEACH.DURABILITY BUFFERED\nINCR n\nSET other 1");
    client.Ask("WATCH w");
    client.Ask(sync);
    CutPower();
    EXPECT_EQ(Ask("INCRBY n 0"), std::to_string(++count)) << sync;
  }
}

SIM_TEST(SyncTest, AStopOfSeveralReactorsUnderLoadKeepsExactlyTheAcknowledgedWrites) {
  settings.reactors = 3;
  Restart(*this);
  constexpr int kWriters = 6;
  std::vector<int> acknowledged(kWriters);
  const auto write = [&](int writer) {
    RespClient client = ConnectWith(*this, writer % 2 == 1);
    std::string reply;
    while ((reply = client.Ask("INCR n" + std::to_string(writer))) ==
           std::to_string(acknowledged[writer] + 1)) {
      ++acknowledged[writer];
      if (writer % 3 == 0 || acknowledged[writer] % 4 == 0) Pass();
    }
    EXPECT_THAT(Brief(reply), testing::AnyOf("-TRYAGAIN", "(closed)"));
  };
  std::vector threads{world.scheduler().Spawn("writer", [&] { write(0); })};
  for (int i = 1; i < kWriters; ++i)
    threads.push_back(world.scheduler().Spawn("writer", [&, i] { write(i); }));
  while (*std::min_element(acknowledged.begin(), acknowledged.end()) < 5 &&
         !testing::Test::HasFailure())
    Pass();
  EXPECT_TRUE(server->Stop().ok());
  for (const auto& thread : threads) world.scheduler().Join(thread);
  CutPower();
  for (int i = 0; i < kWriters; ++i)
    EXPECT_EQ(Ask("INCRBY n" + std::to_string(i) + " 0"), std::to_string(acknowledged[i]));
}

}  // namespace
}  // namespace beachdb::server_test::sync_test
