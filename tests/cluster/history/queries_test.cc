// Tests what the random model does not reach: expiry, faults of the archive, limits and costs.
#include <cstdint>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "archive/survey.h"
#include "tests/cluster/history/history_sim.h"

namespace beachdb::cluster_test {
namespace {

template <typename T>
std::string ErrorOf(const Result<T>& result) {
  return result.ok() ? "no error" : result.error().message();
}

// Starts a server whose first base holds the keys "k:100000" and so on, with random values.
void StartWithKeys(HistorySim& sim, int count) {
  SimNode& node = sim.node(sim.AddNode());
  node.settings.cluster = service::kClusterOff;
  Db db = Db::Open(node.settings.dir, {.environment = &node.machine}).value();
  Random random(1);
  WriteBatch batch;
  for (int i = 0; i < count; ++i) {
    std::string value;
    while (value.size() < 100) value += std::to_string(random.Next());
    ASSERT_TRUE(batch.Put(fmt::format("k:{}", 100'000 + i), value).ok());
  }
  ASSERT_TRUE(db.Write(batch).ok() && db.Close().ok());
  sim.Start(0);
  sim.AwaitArchived();
}

void DeleteEvery(HistorySim& sim, int first, int count, int stride) {
  std::vector<std::string> words = {"DEL"};
  for (int i = 0; i < count; ++i) words.push_back(fmt::format("k:{}", first + i * stride));
  EXPECT_EQ(sim.Connect(0).AskWords(words), std::to_string(count));
}

HISTORY_TEST(HistoryTest, EachWriteIsDescribed) {
  StartServer();
  for (const char* command :
       {"SET k \"a\\x1b\"", "DEL k", "DEL k", "HSET k a 1 b 2", "HSET k a 3", "HSET k c 1 d 1",
        "HSET k d 2", "HDEL k b", "EXPIREAT k 4102444800", "FLUSHALL", "RPUSH k x x"}) {
    Ask(0, command);
  }
  AwaitArchived();
  EXPECT_EQ(WritesOf({.key = "k"}), R"(created string "a\x1b"
deleted string had "a\x1b"
created hash 2 fields: + "a" "1", + "b" "2"
changed hash 2 fields: + "a" "3", - "a" "1"
changed hash 4 fields
changed hash 4 fields: + "d" "2"
changed hash 3 fields: - "b"
changed hash 3 fields, expires 2100-01-01T00:00:00.000Z
deleted hash by a flush or range delete; had 3 fields, expires 2100-01-01T00:00:00.000Z
created list 2 elements: + "x", + "x"
)");
  EXPECT_EQ(WritesOf({.database = 1, .key = "k"}), "");
}

HISTORY_TEST(HistoryTest, ExpiryIsNoChangeButAnEarlyDeletionIs) {
  StartServer();
  Ask(0,
      "CONFIG SET notify-keyspace-events Ex\nSET lapses 1 PX 900\nSET lost 1 PX 900\n"
      "SADD body a b c d\nPEXPIRE body 900\nHSET some a 1 b 2\nHPEXPIRE some 900 FIELDS 1 a\n"
      "HSET all a 1\nHPEXPIRE all 900 FIELDS 1 a");
  const std::uint64_t from = Mark();
  EXPECT_EQ(Ask(0, "DEL lost"), "1");
  Pass(5000);
  AwaitArchived();
  EXPECT_THAT(Compare({from}).value(), testing::ElementsAre(testing::Key("lost")));
  EXPECT_EQ(Summarize({.from = from})->total.total(), 1u);
  EXPECT_THAT(WritesOf({.key = "lapses", .from = from}), StartsWith("expired string"));
  EXPECT_THAT(WritesOf({.key = "all", .from = from}), StartsWith("expired hash"));
  EXPECT_EQ(WritesOf({.key = "some", .from = from}), "swept hash 1 field: - \"a\"\n");
}

HISTORY_TEST(HistoryTest, TtlsAreJudgedByTheirOwnClock) {
  StartMember();
  Ask(0, "SET lease 1 EX 600");
  machine(0).SetClockError(3'600'000);
  Pass(3000);
  const std::uint64_t from = Mark();
  ASSERT_EQ(Ask(0, "DEL lease"), "1");
  AwaitArchived();
  EXPECT_EQ(Compare({from})->size(), 1u);
  EXPECT_THAT(WritesOf({.key = "lease", .from = from}), StartsWith("deleted"));
}

HISTORY_TEST(HistoryTest, TheDefaultsWorkAfterAClockHasGoneBack) {
  StartServer();
  Ask(0, "SET k 1");
  machine(0).SetClockError(-5000);
  Pass(1000);
  Ask(0, "DEL k");
  Pass(6000);
  Ask(0, "SET other 1");
  AwaitArchived();
  EXPECT_EQ(WritesOf({.key = "k"}), "created string \"1\"\ndeleted string had \"1\"\n");
  const auto summary = Summarize({.only = history::Effect::kDeleted}).value();
  EXPECT_EQ(Compare(summary.bounds.value()).value(), (Differences{{"k", {"string 1", ""}}}));
}

HISTORY_TEST(HistoryTest, TheBoundsOfAnAccidentExcludeTheLoadAroundIt) {
  StartServer();
  for (const char* command : {"MSET user:1 a user:2 b user:3 c", "SET user:3 before", "DEL user:1",
                              "SET cart:1 x", "DEL user:2", "SET user:1 after"}) {
    Ask(0, command);
  }
  AwaitArchived();
  const history::KeyFilter users{.pattern = "user:*"};
  const auto summary = Summarize({.filter = users, .only = history::Effect::kDeleted}).value();
  EXPECT_EQ(Compare(*summary.bounds, users).value(),
            (Differences{{"user:1", {"string a", ""}}, {"user:2", {"string b", ""}}}));
  EXPECT_THAT(ErrorOf(Compare({*summary.bounds->to, summary.bounds->from})),
              HasSubstr("--from is after --to"));
}

// The application sets and revokes a token after the flush, and deletes a key that the flush has
// spared.
void ExpectBoundsToEncloseOnlyTheFlush(HistorySim& sim) {
  sim.Ask(0, "SET token old\nSET user 1\nSELECT 1\nSET spared 1");
  const auto from = sim.Mark();
  for (const char* command : {"FLUSHDB", "SET token new", "DEL token", "SELECT 1\nDEL spared"}) {
    sim.Ask(0, command);
    sim.Pass(10);
  }
  sim.Pass(3000);
  const auto summary = sim.Summarize({.from = from, .only = history::Effect::kDeleted}).value();
  EXPECT_EQ(summary.total.total(), 4u);
  EXPECT_TRUE(summary.bounds_only_flush);
  const auto within = sim.Summarize({.from = summary.bounds->from, .to = summary.bounds->to});
  EXPECT_EQ(within->total.total(), 2u);
  EXPECT_FALSE(within->bounds_only_flush);
}

HISTORY_TEST(HistoryTest, WithoutAnEndTheBoundsOfAFlushExcludeLaterDeletions) {
  StartServer();
  ExpectBoundsToEncloseOnlyTheFlush(*this);
}

HISTORY_TEST(HistoryTest, WithoutAnEndTheBoundsOfAFlushExcludeLaterDeletionsInShards) {
  StartMember();
  ASSERT_THAT(Ask(0, "BEACH.CLUSTER SHARD 2\nBEACH.CLUSTER BALANCE OFF"),
              testing::Not(HasSubstr("-ERR")));
  Pass(5000);
  ExpectBoundsToEncloseOnlyTheFlush(*this);
}

HISTORY_TEST(HistoryTest, TheCostFollowsTheNumberOfKeys) {
  StartWithKeys(*this, 90'000);
  const std::uint64_t base_bytes = archive::SurveyArchive(store)->at(0).bases.at(0).bytes;
  ASSERT_GT(base_bytes, archive::kPieceBytes);
  const std::uint64_t start = Mark();
  DeleteEvery(*this, 100'000, 600, 150);
  const std::uint64_t middle = Mark();
  DeleteEvery(*this, 160'001, 3000, 10);
  AwaitArchived();
  constexpr std::uint64_t kLatencyMs = 100;
  store.SetFaults({.latency_nanos = kLatencyMs * kMillisecond});

  EXPECT_EQ(Compare({start}, {0, "k:100150"})->size(), 1u);
  EXPECT_LT(downloaded, base_bytes / 20);
  EXPECT_LT(history::ReadKeyHistory(source, {.key = "k:100150"})->coverage.bytes, base_bytes / 20);

  const std::uint64_t began_ms = NowMs();
  EXPECT_EQ(Compare({start, middle})->size(), 600u);
  EXPECT_LT(downloaded, base_bytes / 3);
  EXPECT_LT(NowMs() - began_ms, 100 * kLatencyMs) << "scattered keys are not read in parallel";

  const std::uint64_t requests = store.requests();
  EXPECT_EQ(Compare({middle})->size(), 3000u);
  EXPECT_LT(store.requests() - requests, 150u) << "dense keys are not read by a scan";
}

HISTORY_TEST(HistoryTest, DamageNeverGivesAWrongAnswer) {
  StartWithKeys(*this, 200);
  const std::uint64_t from = Mark();
  DeleteEvery(*this, 100'000, 200, 1);
  AwaitArchived();
  const history::Interval interval{from, Mark()};
  for (const char* command : {"SET later 1", "SET later 2"}) {
    Ask(0, command);
    AwaitArchived();
  }
  Stop(0);
  const Differences expected = Compare(interval).value();
  ASSERT_EQ(expected.size(), 200u);
  int refusals = 0;
  for (const auto& [name, bytes] : bucket.Objects()) {
    if (bytes.empty()) continue;
    std::string flipped = bytes;
    flipped[bytes.size() / 2] ^= 1;
    for (const std::string& damaged : {flipped, bytes.substr(0, bytes.size() / 2), std::string()}) {
      bucket.Remove(name);
      if (!damaged.empty()) bucket.Put(name, damaged);
      const Result<Differences> found = Compare(interval);
      refusals += found.ok() ? 0 : 1;
      EXPECT_TRUE(!found.ok() || *found == expected) << name;
    }
    bucket.Put(name, bytes);
  }
  EXPECT_GE(refusals, 15);
}

HISTORY_TEST(HistoryTest, AnIntervalWithAGapIsRefused) {
  StartServer();
  const std::uint64_t start = Mark();
  Ask(0, "SET k 1");
  const std::uint64_t before_gap = Mark();
  Ask(0, "SET other 1");
  AwaitArchived();
  bucket.SetOutage(StoreOutage::kRefuses);
  ASSERT_EQ(Ask(0, "CONFIG SET archive-buffer 2mb"), "OK");
  for (int i = 0; i < 12; ++i) {
    Connect(0).AskWords({"SET", "other", std::string(500'000, 'x')});
    Ask(0, "BEACH.FLUSH");
    Pass(1000);
  }
  bucket.SetOutage(StoreOutage::kNone);
  WaitUntil("a base follows a gap", [this] {
    Pass(1000);
    return archive::SurveyArchive(store)->at(0).ranges.size() == 2;
  });
  Ask(0, "SET k 2");
  AwaitArchived();
  EXPECT_EQ(Compare({start, before_gap})->size(), 1u);
  EXPECT_EQ(WritesOf({.key = "k"}), "changed string \"2\"\n");
  EXPECT_EQ(Summarize({})->total.total(), 1u);
  EXPECT_THAT(ErrorOf(Compare({start})), HasSubstr("has a gap"));
  for (const std::string& name : bucket.Names()) {
    if (name.ends_with("-gap")) bucket.Remove(name);
  }
  EXPECT_THAT(ErrorOf(Compare({start})), HasSubstr("has a gap"));
}

HISTORY_TEST(HistoryTest, TheScanForAFlushShowsProgressAndCanBeCancelled) {
  StartWithKeys(*this, 20'000);
  const std::uint64_t base_bytes = archive::SurveyArchive(store)->at(0).bases.at(0).bytes;
  const std::uint64_t from = Mark();
  Ask(0, "FLUSHALL");
  AwaitArchived();
  store.SetFaults({.latency_nanos = 100 * kMillisecond});
  std::uint64_t shown = 0;
  source.progress = [&](const history::Progress& done) -> Status {
    shown = done.bytes;
    return shown > base_bytes / 4 ? Error(Code::kShutDown, "cancelled") : OkStatus();
  };
  EXPECT_EQ(ErrorOf(Compare({from})), "cancelled");
  EXPECT_LT(shown, base_bytes / 2);
}

HISTORY_TEST(HistoryTest, EachReportOfProgressCanCancel) {
  StartWithKeys(*this, 100);
  const std::uint64_t from = Mark();
  DeleteEvery(*this, 100'000, 100, 1);
  AwaitArchived();
  int left = 0;
  source.progress = [&left](const history::Progress& /*done*/) -> Status {
    return left-- == 0 ? Error(Code::kShutDown, "cancelled") : OkStatus();
  };
  EXPECT_EQ(WritesOf({.key = "k:100000"}), "cancelled");
  for (int reports = 0; left < 0; ++reports) {
    left = reports;
    const std::string outcome = ErrorOf(Compare({from}));
    EXPECT_EQ(outcome, left < 0 ? "cancelled" : "no error");
  }
}

}  // namespace
}  // namespace beachdb::cluster_test
