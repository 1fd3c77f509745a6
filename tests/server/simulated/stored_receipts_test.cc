// Tests how the commands for operators treat stored receipts.
#include <string>

#include <fmt/format.h>

#include "tests/server/simulated/sim_server.h"
#include "types/receipt.h"

namespace beachdb::server_test::stored_receipts_test {
namespace {

using testing::MatchesRegex;

// Runs the commands as one pipeline, and leaves their receipts unconfirmed.
void LeaveReceipts(SimServer& sim, const std::string& commands) {
  sim.settings.job_queues = "q*";
  sim.settings.job_queues_trust_close = 0;
  sim.CutPower();
  sim.Ask(commands);
}

// Returns the cursor and the receipts' numbers of a page, such as "3: 1 2".
std::string Page(SimServer& sim, Client::Words options) {
  options.insert(options.begin(), {"BEACH.RECEIPTS", "LIST"});
  const Answer page = sim.Native().Call(options);
  std::string text = page.items.at(0).bytes.value_or("") + ":";
  for (const Answer& receipt : page.items.at(1).items)
    text += fmt::format(" {}", receipt.items.at(5).integer.value_or(0));
  return text;
}

SIM_TEST(StoredReceiptsTest, AStuckReceiptIsListedReadAndDroppedForGood) {
  LeaveReceipts(*this, "SELECT 3\nZADD q 1.5 a 2 b\nZPOPMIN q 2\nSET q blocker");
  Pass(30'000);
  EXPECT_THAT(Ask("BEACH.RECEIPTS LIST"),
              MatchesRegex(R"(\["0" \[\["db" 3 "queue" "q" "number" 1 "type" "zset" )"
                           R"("age-ms" 30... "elements" 2\]\]\])"));
  EXPECT_EQ(Ask("BEACH.RECEIPTS SHOW 3 q 1"), R"([["a" "1.5"] ["b" "2"]])");
  EXPECT_EQ(Ask("BEACH.RECEIPTS SHOW 3 q 1 0 1\nBEACH.RECEIPTS SHOW 3 q 1 1 9\n"
                "BEACH.RECEIPTS SHOW 3 q 1 9 1"),
            R"([["a" "1.5"]], [["b" "2"]], [])");
  for (const std::string other : {"0 q 1", "3 q2 1", "3 q 2"}) {
    EXPECT_THAT(Ask("BEACH.RECEIPTS SHOW " + other), HasSubstr("nil"));
    EXPECT_EQ(Ask("BEACH.RECEIPTS DROP " + other), "0");
  }
  EXPECT_EQ(Ask("BEACH.RECEIPTS DROP 3 q 1\nBEACH.RECEIPTS DROP 3 q 1"), "1, 0");
  EXPECT_THAT(logged, HasSubstr("has dropped receipt 1 of 'q' in database 3"));
  CutPower();
  EXPECT_EQ(Page(*this, {}), "0:");
}

SIM_TEST(StoredReceiptsTest, TheListCanBeNarrowedAndContinued) {
  LeaveReceipts(
      *this, "RPUSH qa 1 2\nSADD qb 1\nLPOP qa\nSPOP qb\nLPOP qa\nSELECT 15\nRPUSH qa 1\nLPOP qa");
  EXPECT_EQ(Page(*this, {}), "0: 1 2 3 4");
  EXPECT_EQ(Page(*this, {"QUEUE", "qa"}), "0: 1 3 4");
  EXPECT_EQ(Page(*this, {"QUEUE", "qa", "DB", "0"}), "0: 1 3");
  EXPECT_EQ(Page(*this, {"DB", "15"}), "0: 4");
  EXPECT_EQ(Page(*this, {"COUNT", "2"}), "3: 1 2");
  const std::string last = std::to_string((15ull << 56) + 4);
  EXPECT_EQ(Page(*this, {"COUNT", "1", "CURSOR", "3"}), last + ": 3");
  EXPECT_EQ(Page(*this, {"CURSOR", last}), "0: 4");
  EXPECT_EQ(Page(*this, {"CURSOR", last, "DB", "0"}), "0:");
}

SIM_TEST(StoredReceiptsTest, APageEndsAfterLimitedWorkEvenIfNothingMatches) {
  const std::string job(1u << 20, 'j');
  Connect().AskWords({"RPUSH", "q", job, job, job});
  LeaveReceipts(*this, "LPOP q\nLPOP q\nLPOP q");
  EXPECT_EQ(Page(*this, {"QUEUE", "other"}), "3:");
}

SIM_TEST(StoredReceiptsTest, APageHasLimitsOnItsReceiptsAndOnTheBytesOfTheirNames) {
  const std::string long_name(32u << 10, 'q');
  std::string lines = "PING";
  for (int i = 0; i < 1010; ++i) lines += "\nRPUSH q a\nLPOP q";
  LeaveReceipts(*this, lines);
  EXPECT_THAT(Page(*this, {}), StartsWith("101: 1 2 "));
  EXPECT_THAT(Page(*this, {"COUNT", "5000"}), StartsWith("1001: 1 2 "));
  for (int i = 0; i < 5; ++i) {
    Connect().AskWords({"RPUSH", long_name, "a"});
    Connect().AskWords({"LPOP", long_name});
  }
  EXPECT_EQ(Page(*this, {"CURSOR", "1011"}), "1015: 1011 1012 1013 1014");
}

SIM_TEST(StoredReceiptsTest, ADamagedReceiptIsListedAndDropped) {
  LeaveReceipts(*this, "RPUSH q a\nLPOP q");
  ASSERT_TRUE(db().Put(types::ReceiptKey(0, 1), "junk").ok());
  EXPECT_THAT(Ask("BEACH.RECEIPTS LIST"), HasSubstr(R"("queue" "" "number" 1 "type" "damaged")"));
  EXPECT_THAT(Ask("BEACH.RECEIPTS SHOW 0 q 1"), HasSubstr("malformed"));
  EXPECT_EQ(Ask("BEACH.RECEIPTS DROP 0 '' 1"), "1");
  EXPECT_EQ(Page(*this, {}), "0:");
}

SIM_TEST(StoredReceiptsTest, ConfirmedReceiptsDoNotLowerTheEstimateOfTheKeys) {
  LeaveReceipts(*this, "RPUSH q a\nLPOP q");
  ASSERT_TRUE(db().Flush().ok());
  WriteBatch batch;
  for (std::uint64_t i = 1; i <= 5000; ++i) {
    ASSERT_TRUE(batch.Put(fmt::format("key{:09}", i), "v").ok());
    ASSERT_TRUE(batch.Delete(types::ReceiptKey(0, i)).ok());
  }
  ASSERT_TRUE(db().Write(batch).ok());
  ASSERT_TRUE(db().Flush().ok());
  EXPECT_NEAR(static_cast<double>(*shard().key_counts.Estimate(db(), 0, 0)), 5000, 2500);
}

}  // namespace
}  // namespace beachdb::server_test::stored_receipts_test
