// Tests the idempotent XADD, CLAIM and XNACK against time and power cuts.
#include <string>

#include "tests/server/simulated/collection_checks.h"
#include "types/expiry_shift.h"

namespace beachdb::server_test {
namespace reliable_queues_test {

SIM_TEST(ReliableQueuesTest, TheReplyToADuplicateMakesTheFirstWriteDurable) {
  RespClient hasty = Connect();
  ASSERT_EQ(hasty.Ask("BEACH.DURABILITY BUFFERED"), "OK");
  const std::string id = hasty.Ask("XADD x IDMP p i * f v");
  EXPECT_EQ(Ask("XADD x IDMP p i * f v"), id);
  CutPower();
  EXPECT_EQ(Ask("XLEN x\nXADD x IDMP p i * f v\nXLEN x"), "1, " + id + ", 1");
}

SIM_TEST(ReliableQueuesTest, MessagesFollowTheirStreamAndAreRemovedWithoutTheirProducers) {
  Ask("CONFIG SET stream-idmp-duration 5");
  const std::string id = Ask("XADD x IDMP p i * f v");
  Ask("CONFIG SET stream-idmp-duration 1000");
  const char* const script =
      "for i = 1, 600 do redis.call('XADD', 'x', 'IDMPAUTO', i, '*', 1, 1) end";
  ASSERT_EQ(Connect().AskWords({"EVAL", script, "0"}), "nil");
  ASSERT_EQ(Ask("XTRIM x MAXLEN 0\nCOPY x copy\nRENAME x y\nMOVE y 1"), "601, 1, OK, 1");
  Pass(3000);
  EXPECT_EQ(Ask("XADD copy IDMP p i * f v\nSELECT 1\nXADD y IDMP p i * f v\nSELECT 0"),
            id + ", OK, " + id + ", OK");
  ExpectSoundCollections(db());
  CutPower();
  Pass(5000);
  EXPECT_EQ(CountRecords(db(), types::kBodyPrefix), 0);
  EXPECT_EQ(CountRecords(db(), types::kCleanupPrefix), 0);
  EXPECT_THAT(Ask("XINFO STREAM copy"),
              HasSubstr(R"("idmp-duration" 5 "idmp-maxsize" 100 "pids-tracked" 0 "iids-tracked" 0 )"
                        R"("iids-added" 601 "iids-duplicates" 1 )"));
  EXPECT_NE(Ask("XADD copy IDMP p i * f v"), id);
}

SIM_TEST(ReliableQueuesTest, AShiftOfTheExpiryTimesMovesTheMessages) {
  Ask("CONFIG SET stream-idmp-duration 1");
  const std::string id = Ask("XADD x IDMP p i * f v");
  ASSERT_TRUE(types::ShiftExpiryTimes(db(), 5000).ok());
  Pass(4000);
  EXPECT_EQ(Ask("XADD x IDMP p i * f v"), id);
  Pass(5000);
  EXPECT_EQ(CountRecords(db(), types::kBodyPrefix), 1);
}

SIM_TEST(ReliableQueuesTest, AnOrdinaryStreamHasOnlyTheFieldsThatOlderClientsKnow) {
  Ask("XGROUP CREATE x g 0 MKSTREAM");
  const auto new_fields = testing::AnyOf(HasSubstr("idmp"), HasSubstr("nacked"));
  EXPECT_THAT(Ask("XINFO STREAM x\nXINFO STREAM x FULL"), testing::Not(new_fields));
  Ask("XREADGROUP GROUP g c CLAIM 1 STREAMS x >");
  EXPECT_THAT(Ask("XINFO STREAM x"), new_fields);
}

SIM_TEST(ReliableQueuesTest, TheIdsOfAMessageHaveALimit) {
  const std::string producer(64'999, 'p');
  EXPECT_THAT(Connect().AskWords({"XADD", "x", "IDMP", producer, "i", "*", "f", "v"}),
              StartsWith("\"1"));
  EXPECT_THAT(Connect().AskWords({"XADD", "x", "IDMP", producer, "ii", "*", "f", "v"}),
              HasSubstr("65000 bytes together"));
}

SIM_TEST(ReliableQueuesTest, LongIdsDoNotMakeTheExpiryOfMessagesExceedALimit) {
  Ask("CONFIG SET stream-idmp-duration 2");
  settings.max_request_size = 256u << 10;
  const std::string name(60'000, 'p');
  RespClient client = Connect();
  for (int i = 0; i < 24; ++i) {
    const std::string number = std::to_string(i);
    client.AskWords({"XADD", "one", "IDMP", name, number, "*", "f", "v"});
    client.AskWords({"XADD", "many", "IDMP", name + number, "i", "*", "f", "v"});
  }
  ASSERT_EQ(Ask("XTRIM one MAXLEN 0\nXTRIM many MAXLEN 0"), "24, 24");
  Pass(8000);
  EXPECT_EQ(CountRecords(db(), types::kBodyPrefix), 0);
}

SIM_TEST(ReliableQueuesTest, ALongNameOfAConsumerDoesNotKeepItsEntriesFromBeingClaimed) {
  settings.max_request_size = 256u << 10;
  Ask("XGROUP CREATE x g 0 MKSTREAM");
  for (int i = 1; i <= 48; ++i) {
    Ask("XADD x " + std::to_string(i) + " f v");
    Connect().AskWords({"XREADGROUP", "GROUP", "g", std::string(60'000, 'c'), "STREAMS", "x", ">"});
  }
  Ask("XTRIM x MAXLEN 1");
  EXPECT_THAT(Ask("XREADGROUP GROUP g d BLOCK 5000 CLAIM 0 STREAMS x >"), HasSubstr("48-0"));
  ExpectSoundCollections(db());
}

SIM_TEST(ReliableQueuesTest, BlockedClaimsGetAnEntryInTurnEachTimeItBecomesIdle) {
  Ask("XGROUP CREATE x g 0 MKSTREAM\nXGROUP CREATE other g 0 MKSTREAM");
  RespClient workers[] = {Connect(), Connect(), Connect()};
  for (RespClient& worker : workers) {
    worker.Send("XREADGROUP GROUP g c BLOCK 0 CLAIM 200 STREAMS other x > >");
    Pass();
  }
  Ask("XADD x 1 f v");
  EXPECT_EQ(workers[0].Read(), R"([["x" [["1-0" ["f" "v"] 0 0]]]])");
  EXPECT_THAT(workers[1].Read(), testing::ContainsRegex("1-0.* 2[01][0-9] 1]"));
  EXPECT_THAT(workers[2].Read(), testing::ContainsRegex("1-0.* 2[01][0-9] 2]"));
}

SIM_TEST(ReliableQueuesTest, ABlockedClaimWakesOnlyForAnEntryThatItMayTake) {
  Ask("XADD x 1 f v\nXADD x 2 f v\nXADD x 3 f v\nXGROUP CREATE x g 0");
  Ask("XREADGROUP GROUP g c STREAMS x >");
  RespClient worker = Connect();
  for (const char* cause : {"XNACK x g FAIL IDS 1 1", "XCLAIM x g c 0 1 IDLE 59950"}) {
    worker.Send("XREADGROUP GROUP g d BLOCK 1000 CLAIM 60000 STREAMS x >");
    Pass();
    Ask("XGROUP CREATECONSUMER x g e\nXGROUP DELCONSUMER x g e");
    EXPECT_FALSE(worker.HasReply());
    Ask(cause);
    EXPECT_THAT(worker.Read(), StartsWith(R"([["x" [["1-0")")) << cause;
  }
  worker.Send("XREADGROUP GROUP g d BLOCK 5000 CLAIM 2000 STREAMS x >");
  Pass();
  Ask("XACK x g 1 2\nXDEL x 3");
  EXPECT_EQ(worker.Read(), "nil");
  EXPECT_EQ(shard().waiters.next_retry_ms(), service::kForever);
  ExpectSoundCollections(db());
}

}  // namespace reliable_queues_test
}  // namespace beachdb::server_test
