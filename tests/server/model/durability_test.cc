// Runs a random mix of durable, buffered and unordered writes, stops the server with or without a
// disk fault, and checks which writes have survived.
#include <algorithm>

#include <fmt/format.h>

#include "protocol/frame.h"
#include "tests/server/simulated/sim_server.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::server_model::durability {
namespace {

using server_test::SimServer;

// In these templates, {0} and {1} are keys, and {2} is a unique number. Many of the commands are
// conditional, and often change nothing.
constexpr const char* kWrites[] = {"SET {0} {2}",
                                   "SET {0} {2}",
                                   "SET {0} {2} NX",
                                   "SET {0} {2} XX",
                                   "SET {0} {2} IFEQ never",
                                   "SETEX {0} 9999 {2}",
                                   "MSET {0} {2} {1} {2}",
                                   "MSETNX {0} {2} {1} {2}",
                                   "APPEND {0} 1",
                                   "SETBIT {0} 7 1",
                                   "GETSET {0} {2}",
                                   "DEL {0}",
                                   "DEL {0}",
                                   "GETDEL {0}",
                                   "DELIFEQ {0} never",
                                   "COPY {0} {1} DB 1",
                                   "MOVE {0} 1",
                                   "EXPIRE {0} 0",
                                   "EXPIREAT {0} 4000000000",
                                   "PERSIST {0}",
                                   "BEACH.DELRANGE a c",
                                   "FLUSHDB",
                                   "FLUSHALL",
                                   "MULTI\nDEL {0}\nSET {1} {2} NX\nEXEC"};
constexpr const char* kReadState =
    "MGET a b c\nEXPIRETIME a\nEXPIRETIME b\nEXPIRETIME c\nSELECT 1\nMGET a b c";

// Sends one native frame with flags, and waits for its reply.
void SendFrame(SimServer& sim, const std::string& key, const std::string& value, bool buffered,
               bool unordered) {
  std::string frame;
  protocol::AppendRequestFrame(frame, {{"SET", key, value}, 1, 0, buffered, unordered});
  RespClient client = sim.Connect();
  client.SendBytes(frame);
  sim.Pass(5);
  EXPECT_TRUE(client.HasReply());
}

// Sends random writes, and returns the states that a power cut may leave. These are all states
// since the latest durable write.
std::vector<std::string> WriteAtRandom(SimServer& sim, Random& random) {
  std::vector<std::string> states = {sim.Ask(kReadState)};
  RespClient durable = sim.Connect(), buffered = sim.Connect();
  buffered.Ask("BEACH.DURABILITY BUFFERED");
  for (std::uint64_t left = 1 + random.Uniform(8); left > 0; --left) {
    const std::string first(1, "abc"[random.Uniform(3)]), second(1, "abc"[random.Uniform(3)]);
    const std::string number = std::to_string(random.Uniform(1'000'000));
    const bool syncs = random.OneIn(left == 1 ? 2 : 5);
    if (random.OneIn(6)) {
      SendFrame(sim, first, number, !syncs, random.OneIn(2));
    } else if (syncs && random.OneIn(4)) {
      buffered.Ask(random.OneIn(2) ? "SAVE" : "WAITAOF 1 0 0");
    } else {
      const char* form = kWrites[random.Uniform(std::size(kWrites))];
      (syncs ? durable : buffered).Ask(fmt::format(fmt::runtime(form), first, second, number));
    }
    if (syncs) states.clear();
    states.push_back(sim.Ask(kReadState));
  }
  return states;
}

void RunLife(SimServer& sim, Random& random) {
  const std::vector<std::string> states = WriteAtRandom(sim, random);
  const Fault faults[] = {
      {.ops = {FileOp::kSync}, .name = ".wal", .times = 1},
      {.ops = {FileOp::kWrite}, .name = ".wal", .times = 1, .code = Code::kNoSpace},
      {.ops = {FileOp::kAllocate}, .code = Code::kNoSpace},
      {.ops = {FileOp::kWrite}, .name = ".sst", .code = Code::kNoSpace}};
  const std::string number = std::to_string(random.Next());
  std::string reply = "-TRYAGAIN, because it was never sent";
  if (random.OneIn(3)) {
    sim.fs.Inject(faults[random.Uniform(std::size(faults))]);
    reply = sim.Ask("SET last " + number);
  }
  const bool stopped = random.OneIn(4) && sim.server->Stop().ok();
  sim.CutPower();

  const std::string kept = sim.Ask(kReadState);
  EXPECT_THAT(states, testing::Contains(kept));
  if (stopped || reply == "OK") {
    EXPECT_EQ(kept, states.back());
  }
  if (!reply.starts_with("-UNKNOWN")) {
    EXPECT_EQ(sim.Ask("GET last") == '"' + number + '"', reply == "OK") << reply;
  }
}

TEST(DurabilityTest, ADurableReplyCoversEveryWriteBeforeItAndARefusedWriteNeverAppears) {
  CampaignSeeds seeds(12);
  while (const auto seed = HasFailure() ? std::nullopt : seeds.Next()) {
    SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(*seed));
    SimServer sim(*seed);
    Random random(*seed);
    sim.Run([&] {
      for (int life = 0; life < 12 && !HasFailure(); ++life) RunLife(sim, random);
    });
  }
}

// A random history rarely ends with buffered writes followed by one durable write, so this test
// covers that case for each kind of write.
SIM_TEST(DurabilityTest, EveryKindOfDurableWriteSyncsTheBufferedWritesThatItHasSeen) {
  for (const char* form : kWrites) {
    Ask("FLUSHALL\nMSET a 1 b 1\nBEACH.DURABILITY BUFFERED\nDEL a\nSET b 2");
    Ask(fmt::format(fmt::runtime(form), "a", "b", "3"));
    const std::string acknowledged = Ask(kReadState);
    CutPower();
    EXPECT_EQ(Ask(kReadState), acknowledged) << form;
  }
}

}  // namespace
}  // namespace beachdb::server_model::durability
