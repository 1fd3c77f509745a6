// Tests the backlogs, limits and blocked readers of streams on a whole server.
#include <string>
#include <vector>

#include "tests/server/simulated/collection_checks.h"

namespace beachdb::server_test {
namespace streams_test {

// Adds the entries 1-0 to `count`-0 to the stream x, and creates its group g.
void FillStream(SimServer& sim, int count) {
  const std::string script = "for i = 1, ARGV[1] do redis.call('XADD', 'x', i, 'f', 'v') end";
  ASSERT_EQ(sim.Connect().AskWords({"EVAL", script, "0", std::to_string(count)}), "nil");
  ASSERT_EQ(sim.Ask("XGROUP CREATE x g 0"), "OK");
}

SIM_TEST(StreamsTest, ARemovedConsumersEntriesStayHiddenUntilTheSweeperHasDeletedThem) {
  constexpr int kEntries = 4200;
  FillStream(*this, kEntries);
  Ask("XREADGROUP GROUP g dead STREAMS x >\nXCLAIM x g live 0 1 4200");
  EXPECT_EQ(Ask("MULTI\nXGROUP DELCONSUMER x g dead\nXACK x g 7\nXCLAIM x g dead 0 8 JUSTID\n"
                "XCLAIM x g dead 0 9 FORCE JUSTID\nRENAME x y\nEXPIRE y 999\nEXEC"),
            R"(OK, QUEUED, QUEUED, QUEUED, QUEUED, QUEUED, QUEUED, [4198 0 [] ["9-0"] OK 1])");
  CutPower();
  const std::string summary = R"([3 "1-0" "4200-0" [["dead" "1"] ["live" "2"]]])";
  EXPECT_EQ(Ask("XPENDING y g"), summary);
  EXPECT_EQ(Ask("XAUTOCLAIM y g live 0 10 JUSTID"), R"(["0-0" ["4200-0"] []])");
  EXPECT_GT(CountRecords(db(), types::kBodyPrefix), 2 * kEntries);
  ExpectSoundCollections(db());
  Pass(2000);
  EXPECT_EQ(CountRecords(db(), types::kBodyPrefix), kEntries + 1 + 2 + 2 * 3);
  EXPECT_EQ(CountRecords(db(), types::kCleanupPrefix), 0);
  EXPECT_EQ(Ask("XPENDING y g"), summary);
  EXPECT_THAT(Ask("TTL y"), StartsWith("99"));
  ExpectSoundCollections(db());
}

SIM_TEST(StreamsTest, AReadOrClaimOfABacklogReturnsAPartOfIt) {
  FillStream(*this, 1000);
  Ask("CONFIG SET max-value-size 1kb max-request-size 128kb");
  RespClient client = Connect();
  int reads = 0;
  for (std::string reply; (reply = client.Ask("XREADGROUP GROUP g c STREAMS x >")) != "nil";
       ++reads)
    ASSERT_THAT(reply, StartsWith(R"([["x" [[")"));
  EXPECT_GT(reads, 1);
  EXPECT_THAT(client.Ask("XPENDING x g"), StartsWith("[1000 "));
  EXPECT_THAT(client.Ask("XREADGROUP GROUP g c COUNT 99999 STREAMS x 0"),
              StartsWith(R"([["x" [["1-0")"));
  EXPECT_THAT(client.Ask("XAUTOCLAIM x g d 0 0 COUNT 99999 JUSTID"),
              StartsWith(R"(["33-0" ["1-0")"));
}

SIM_TEST(StreamsTest, AcknowledgementsAndRemovalsDoNotRunBlockedReaders) {
  FillStream(*this, 9);
  Ask("XREADGROUP GROUP g c STREAMS x >");
  RespClient reader = Connect(), member = Connect();
  reader.Send("XREAD BLOCK 0 STREAMS x $");
  member.Send("XREADGROUP GROUP g d COUNT 1 BLOCK 0 STREAMS x >");
  Pass();
  Ask("XACK x g 1");
  // Each run of a blocked command notes the time in its pipeline.
  const auto last_runs = [&] {
    std::vector<std::uint64_t> times;
    shard().waiters.RemoveIf([&](const service::Pipeline& pipeline) {
      times.push_back(pipeline.timing.run);
      return false;
    });
    return times;
  };
  Pass();
  const std::vector<std::uint64_t> before = last_runs();
  ASSERT_EQ(before.size(), 2u);
  EXPECT_EQ(Ask("XACK x g 2\nXCLAIM x g e 0 3 JUSTID\nXACKDEL x g IDS 1 4\nXTRIM x MINID 3"),
            R"(1, ["3-0"], [1], 2)");
  Pass();
  EXPECT_EQ(last_runs(), before);

  Ask("XGROUP SETID x g 8");
  EXPECT_EQ(member.Read(), R"([["x" [["9-0" ["f" "v"]]]]])");
  member.Send("XREADGROUP GROUP g d BLOCK 0 STREAMS x >");
  Pass();
  Ask("XACK x g 5\nXGROUP DESTROY x g");
  EXPECT_THAT(member.Read(), StartsWith("-NOGROUP"));
  Ask("XADD x 10 f v");
  EXPECT_EQ(reader.Read(), R"([["x" [["10-0" ["f" "v"]]]]])");
}

SIM_TEST(StreamsTest, TheRetryOfARefusedAppendRunsBlockedReaders) {
  server.reset();  // A new process has no reserve until after its first flush.
  Start();
  Ask("XADD x 1 f v\nBEACH.FLUSH");
  RespClient reader = Connect(), later = Connect();
  reader.Send("XREAD BLOCK 0 STREAMS x 1");
  later.Send("XREAD BLOCK 0 STREAMS x 99");  // This reader keeps the stream awaited throughout.
  Pass();
  fs.Inject({.ops = {FileOp::kAllocate}, .name = "RESERVE", .code = Code::kNoSpace});
  EXPECT_THAT(Ask("XADD x 2 f v"), StartsWith("-TRYAGAIN"));
  Pass();
  fs.Heal();
  EXPECT_EQ(Ask("XADD x 2 f v"), R"("2-0")");
  EXPECT_EQ(reader.Read(), R"([["x" [["2-0" ["f" "v"]]]]])");
}

SIM_TEST(StreamsTest, OnlyTheDeletionOfAnEntryIsAnEvent) {
  FillStream(*this, 4);
  Ask("XREADGROUP GROUP g c STREAMS x >\nXGROUP CREATE x h 2\nCONFIG SET notify-keyspace-events "
      "Et");
  RespClient subscriber = Connect();
  subscriber.Ask("PSUBSCRIBE __keyevent*");
  EXPECT_EQ(Ask("XACKDEL x g ACKED IDS 1 3\nXDELEX x ACKED IDS 1 1\nXTRIM x MAXLEN 0 ACKED"),
            "[2], [2], 0");
  Pass();
  EXPECT_FALSE(subscriber.HasReply());
  Ask("XACKDEL x g ACKED IDS 1 1\nXDELEX x DELREF IDS 1 2\nXTRIM x MAXLEN 0 DELREF");
  for (const char* event : {":xdel\"", ":xdel\"", ":xtrim\""})
    EXPECT_THAT(subscriber.Read(), HasSubstr(event));
}

}  // namespace streams_test
}  // namespace beachdb::server_test
