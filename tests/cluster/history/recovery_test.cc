// Tests whole recoveries from the archive of a running server: which later writes are conflicts,
// and what returns besides the keys.
#include "undo/recovery.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "archive/survey.h"
#include "tests/cluster/history/history_sim.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/past_keys.h"

namespace beachdb::cluster_test::recovery_test {
namespace {

using Requests = std::span<const Client::Words>;

bool ReplacesKeys(Requests requests) {
  return requests.back()[0] == "BEACH.REPLACE" && requests.back()[2] != "ANNOUNCE";
}

// Runs the commands of an accident, and recovers from it.
class Accident {
 public:
  Accident(HistorySim& sim, const std::string& commands) : sim_(sim) {
    request.interval.from = sim.Mark();
    sim.Ask(0, commands);
    request.interval.to = sim.Mark();
    sim.AwaitArchived();
    source.allows_incomplete = false;
  }

  // Returns the outcomes in the order of the names, or the error.
  std::string Undo() {
    const auto send = [this](Client& client, Requests requests) {
      return hook ? hook(client, requests) : client.Pipeline(requests);
    };
    undo::LiveServer server(
        [&](int database) {
          ClientOptions options{.network = &sim_.clients};
          options.database = database;
          return HookedConnection::Make(
              *Client::Connect(fmt::format("127.0.0.1:{}", SimCluster::Port(0)), options), send);
        },
        sim_.world.clock());
    outcomes.clear();
    const auto note = [this](const std::string& name, const undo::KeyResult& result) {
      constexpr const char* kNames[] = {"restored", "removed",  "done",
                                        "expired",  "conflict", "failed"};
      EXPECT_EQ(outcomes.contains(name), result.retracted.has_value()) << name;
      outcomes[name] = kNames[static_cast<int>(result.outcome)];
      details[name] = result.detail;
    };
    const Result<history::Coverage> read = undo::Recover(
        server, source, request,
        {.on_key = [&](const auto& change, const auto& result) { note(change.key, result); },
         .on_definition = [&](const auto& one, const auto& result) { note(one.name, result); }},
        "/scratch");
    if (!read.ok()) return read.error().message();
    std::string text;
    for (const auto& [name, outcome] : outcomes)
      text += fmt::format("{}{} {}", text.empty() ? "" : ", ", name, outcome);
    return text;
  }

 private:
  HistorySim& sim_;

 public:
  history::Source source = sim_.source;
  undo::RecoveryRequest request{.is_dry_run = false};
  std::function<std::vector<Answer>(Client&, Requests)> hook;
  std::map<std::string, std::string> outcomes;
  std::map<std::string, std::string> details;
};

void ShardCluster(HistorySim& sim, int hashed = 0) {
  ASSERT_THAT(sim.Ask(0, fmt::format("BEACH.CLUSTER SHARD {}\nBEACH.CLUSTER BALANCE OFF", hashed)),
              testing::Not(testing::ContainsRegex("-[A-Z]")));
  sim.Pass(5000);
}

// The application gives keys the state that the accident has left, so no value shows its writes.
class LaterWritesModel : public HistorySim {
 public:
  explicit LaterWritesModel(std::uint64_t seed) : HistorySim(seed), random_(seed) {}

  // `disturb` runs between the accident and its recovery.
  void Check(const std::function<void()>& disturb) {
    std::string commands;
    for (int i = 0; i < 60; ++i) {
      const std::string key = fmt::format("k{}", i);
      if (i % 3 != 0) Ask(0, fmt::format("SET {} old", key));
      expected_[key] = Ask(0, "GET " + key);
      spoilers_[key] = fmt::format(fmt::runtime(i % 3 == 1 ? "DEL {}" : "SET {} oops"), key);
      commands += (i == 0 ? "" : "\n") + spoilers_[key];
    }
    Accident accident(*this, commands);
    WriteSome();
    disturb();
    WriteSome();  // The archive does not have these writes yet.
    accident.hook = [](Client& client, Requests requests) {
      if (!ReplacesKeys(requests)) return client.Pipeline(requests);
      client.Pipeline(requests.first(requests.size() / 2));
      return std::vector<Answer>(requests.size(), {Error(Code::kShutDown, "interrupted")});
    };
    ASSERT_EQ(accident.Undo(), "interrupted");
    WriteSome();
    int rounds = 0;
    accident.hook = [&](Client& client, Requests requests) {
      if (ReplacesKeys(requests) && ++rounds == 1) {
        for (int i = 0; i < 4; ++i) Write(std::string(requests[1 + Below(requests.size() - 1)][1]));
      }
      return client.Pipeline(requests);
    };
    for (int run = 0; run < 2; ++run) {
      SCOPED_TRACE(accident.Undo());
      for (const auto& [key, value] : expected_) {
        EXPECT_EQ(Ask(0, "GET " + key), value) << key;
        EXPECT_EQ(accident.outcomes[key] == "conflict", written_.contains(key)) << key;
      }
      WriteSome();
    }
    EXPECT_EQ(rounds, 2) << "no write was taken back";
  }

 private:
  std::size_t Below(std::size_t limit) { return random_.Uniform(limit); }

  void Write(const std::string& key) {
    if (random_.OneIn(2)) {
      Ask(0, fmt::format("MULTI\nSET {} new\n{}\nEXEC", key, spoilers_.at(key)));
    } else {
      Ask(0, fmt::format("SET {} new", key));
      Ask(0, spoilers_.at(key));
    }
    expected_[key] = Ask(0, "GET " + key);
    written_.insert(key);
  }
  void WriteSome() {
    for (int i = 0; i < 6; ++i) Write(fmt::format("k{}", Below(expected_.size())));
  }

  Random random_;
  std::map<std::string, std::string> expected_;
  std::map<std::string, std::string> spoilers_;
  std::set<std::string> written_;
};

TEST(RecoveryModelTest, NoLaterWriteIsUndoneOnAServerInAClusterOrInShards) {
  for (CampaignSeeds seeds(4); const auto next = seeds.Next();) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *next));
    LaterWritesModel model(*next);
    model.Run([&] {
      const std::uint64_t form = *next % 4;
      form == 0 ? model.StartServer() : model.StartMember();
      if (form == 2) ShardCluster(model);
      model.Check([&] {
        if (form == 2) {
          const ShardNumber shard = model.ShardingOf(0)->shards.front().number;
          ASSERT_THAT(model.Ask(0, fmt::format("BEACH.CLUSTER SPLIT {}", shard)),
                      testing::Not(StartsWith("-")));
        }
        if (form == 3) ShardCluster(model);
        model.Pass(3000);
      });
    });
  }
}

HISTORY_TEST(RecoveryTest, ExpiryAndUpkeepAreNoConflictsButATtlOrAnEarlyDeletionIs) {
  StartServer();
  Ask(0,
      "CONFIG SET notify-keyspace-events Ex\nMSET early 1 lapses 1 renewed 1\nHSET fields a 1 b 2\n"
      "XADD stream 1-1 a b\nXGROUP CREATE stream g $\nXGROUP CREATECONSUMER stream g c");
  Accident accident(*this,
                    "EXPIRE early 9\nEXPIRE lapses 9\nSET renewed 2 EX 99\n"
                    "HEXPIRE fields 9 FIELDS 1 a\nXDEL stream 1-1");
  ASSERT_EQ(Ask(0, "DEL early\nEXPIRE renewed 999"), "1, 1");
  Ask(0, "XREADGROUP GROUP g c STREAMS stream >");
  Pass(20'000);
  ASSERT_THAT(WritesOf({.key = "lapses"}), HasSubstr("expired"));
  ASSERT_THAT(WritesOf({.key = "fields"}), HasSubstr("swept"));
  EXPECT_EQ(accident.Undo(),
            "early conflict, fields restored, lapses restored, renewed conflict, stream restored");
  EXPECT_EQ(accident.details["renewed"], "its TTL was changed later");
}

HISTORY_TEST(RecoveryTest, ALaterFlushIsAConflictAlsoForAnAbsentKey) {
  StartServer();
  Ask(0, "MSET a 1 z 1");
  Accident accident(*this, "DEL a z");
  Ask(0, "BEACH.DELRANGE a b");
  EXPECT_EQ(accident.Undo(), "a conflict, z restored");
}

HISTORY_TEST(RecoveryTest, TheWritesOfOtherRecoveriesAreNoConflicts) {
  StartServer();
  Ask(0, "MSET a good b good\nRPUSH l 1 2 3 4 5");
  Accident whole(*this, "MSET a bad b bad\nLPOP l");
  Accident end(*this, "DEL a b l");
  whole.request.interval.to = end.request.interval.to;
  ASSERT_EQ(end.Undo(), "a restored, b restored, l restored");
  Ask(0, "SET b bad");
  EXPECT_EQ(whole.Undo(), "a restored, b conflict, l restored");
  EXPECT_EQ(Ask(0, "MGET a b\nLLEN l"), R"(["good" "bad"], 5)");
}

HISTORY_TEST(RecoveryTest, AKeyThatIsWrittenAroundItsRecoveryIsNamed) {
  StartServer();
  Ask(0, "RPUSH jobs old");
  Accident accident(*this, "DEL jobs");
  accident.hook = [this](Client& client, Requests requests) {
    if (ReplacesKeys(requests)) Ask(0, "RPUSH jobs first\nLPOP jobs");
    std::vector<Answer> answers = client.Pipeline(requests);
    if (ReplacesKeys(requests)) Ask(0, "RPUSH jobs second");
    return answers;
  };
  EXPECT_EQ(accident.Undo(), "jobs failed");
  EXPECT_EQ(Ask(0, "LRANGE jobs 0 -1"), R"(["old" "second"])");
}

void CauseGap(HistorySim& sim) {
  sim.bucket.SetOutage(StoreOutage::kRefuses);
  ASSERT_EQ(sim.Ask(0, "CONFIG SET archive-buffer 2mb"), "OK");
  for (int i = 0; i < 12; ++i) {
    sim.Connect(0).AskWords({"SET", "other", std::string(500'000, 'x')});
    sim.Ask(0, "BEACH.FLUSH");
    sim.Pass(1000);
  }
  sim.bucket.SetOutage(StoreOutage::kNone);
  sim.WaitUntil("a base follows a gap", [&sim] {
    sim.Pass(1000);
    return archive::SurveyArchive(sim.store)->at(0).ranges.size() == 2;
  });
}

HISTORY_TEST(RecoveryTest, AGapOrALagAfterTheAccidentNeedsConsent) {
  StartServer();
  Ask(0, "SET a 1");
  Accident accident(*this, "DEL a");
  Ask(0, "SET other 1");
  AwaitArchived();
  CauseGap(*this);
  EXPECT_THAT(accident.Undo(), testing::ContainsRegex("has a gap.*--allow-incomplete"));
  EXPECT_EQ(Ask(0, "EXISTS a"), "0");
  accident.source.allows_incomplete = true;
  EXPECT_EQ(accident.Undo(), "a restored");

  Accident second(*this, "DEL a");
  ASSERT_EQ(Ask(0, "CONFIG SET archive-interval 10m\nSET other 2"), "OK, OK");
  EXPECT_THAT(second.Undo(), testing::ContainsRegex("lacks the latest.*--allow-incomplete"));
  second.source.allows_incomplete = true;
  EXPECT_EQ(second.Undo(), "a restored");
}

HISTORY_TEST(RecoveryTest, ARecoveryContinuesAfterItsOwnGap) {
  StartServer();
  Ask(0, "SET a 1");
  Accident accident(*this, "DEL a");
  accident.hook = [](Client& client, Requests requests) {
    if (!ReplacesKeys(requests)) return client.Pipeline(requests);
    return std::vector<Answer>(requests.size(), {Error(Code::kNoSpace, "full")});
  };
  ASSERT_EQ(accident.Undo(), "full");
  CauseGap(*this);
  accident.hook = nullptr;
  EXPECT_EQ(accident.Undo(), "a restored");
}

HISTORY_TEST(RecoveryTest, OnlyKeysThatCannotBeEvictedExceedMaxmemory) {
  StartServer();
  const std::string value(600'000, 'x');
  Connect(0).AskWords({"MSET", "a", value, "b", value});
  Ask(0, "MOVE b 1");
  Connect(0).AskWords({"SET", "c", value});
  Accident accident(*this, "FLUSHALL");
  ASSERT_EQ(Ask(0, "CONFIG SET maxmemory-databases 0 maxmemory 1mb maxmemory-policy allkeys-lru"),
            "OK");
  EXPECT_EQ(accident.Undo(), "a restored, b restored, c failed");
  EXPECT_THAT(accident.details["c"], HasSubstr("raise maxmemory"));
  Pass(5000);
  EXPECT_EQ(Ask(0, "EXISTS a"), "1");
  accident.request.allows_eviction = true;
  EXPECT_EQ(accident.Undo(), "a done, b done, c restored");
}

HISTORY_TEST(RecoveryTest, ARecoveryLeavesAMarginForTheServersEstimate) {
  StartServer();
  Connect(0).AskWords({"SET", "a", std::string(980'000, 'x')});
  Accident accident(*this, "FLUSHALL");
  ASSERT_EQ(Ask(0, "CONFIG SET maxmemory 1000000 maxmemory-policy allkeys-lru"), "OK");
  EXPECT_EQ(accident.Undo(), "a failed");
}

HISTORY_TEST(RecoveryTest, KeysThatEvictionSparesNeedNoSpaceInTheCache) {
  StartServer();
  const std::string value(1'200'000, 'x');
  for (const char* key : {"jobs", "page"}) Connect(0).AskWords({"RPUSH", key, value});
  Connect(0).AskWords({"SET", "text", value});
  Ask(0, "EXPIRE page 9999");
  Accident accident(*this, "FLUSHALL");
  ASSERT_EQ(Ask(0, "CONFIG SET maxmemory 1mb maxmemory-policy allkeys-lru"), "OK");
  EXPECT_EQ(accident.Undo(), "jobs restored, page failed, text failed");
}

// Stores two documents of 150 kB, whose index records take more than 400 kB each.
void StoreIndexedDocuments(HistorySim& sim) {
  std::string words;
  for (int word = 10'000; word < 35'000; ++word) words += fmt::format("{} ", word);
  ASSERT_EQ(sim.Ask(0, "FT.CREATE words SCHEMA text TEXT"), "OK");
  for (const char* key : {"a", "b"}) sim.Connect(0).AskWords({"HSET", key, "text", words});
}

constexpr const char* kSmallCache =
    "CONFIG SET maxmemory-databases 0 maxmemory 900kb maxmemory-policy allkeys-lru";

HISTORY_TEST(RecoveryTest, ADocumentNeedsSpaceForItsIndexRecords) {
  StartServer();
  StoreIndexedDocuments(*this);
  Accident accident(*this, "DEL a b");
  ASSERT_EQ(Ask(0, kSmallCache), "OK");
  EXPECT_EQ(accident.Undo(), "a restored, b failed");
  Pass(5000);
  EXPECT_EQ(Ask(0, "EXISTS a"), "1");
}

HISTORY_TEST(RecoveryTest, AnIndexNeedsSpaceForItsRecords) {
  StartServer();
  StoreIndexedDocuments(*this);
  Accident accident(*this, "FT.DROPINDEX words DD");
  ASSERT_EQ(Ask(0, kSmallCache), "OK");
  EXPECT_EQ(accident.Undo(), "a restored, b restored, words failed");
  ASSERT_EQ(Ask(0, "CONFIG SET maxmemory 1500kb"), "OK");
  Pass(5000);
  EXPECT_EQ(accident.Undo(), "a done, b done, words restored");
  Pass(5000);
  EXPECT_EQ(Ask(0, "EXISTS a b"), "2");
}

std::string LoadLibrary(const std::string& name, int result) {
  return fmt::format(
      R"x(FUNCTION LOAD REPLACE "#!lua name={0}\nredis.register_function('{0}', function() return {1} end)")x",
      name, result);
}

// Expects the outcomes of a dry run, a recovery and its repetition. "{0}" stands for a success.
void ExpectOutcomesOfThreeRuns(Accident& accident, const std::string& outcomes) {
  accident.request.is_dry_run = true;
  for (const char* success : {"restored", "restored", "done"}) {
    EXPECT_EQ(accident.Undo(), fmt::format(fmt::runtime(outcomes), success));
    accident.request.is_dry_run = false;
  }
}

void CheckDefinitions(HistorySim& sim) {
  for (const char* name : {"lost", "spoiled", "withdrawn"}) sim.Ask(0, LoadLibrary(name, 1));
  ASSERT_EQ(sim.Ask(0,
                    "HSET doc:1 n 7\nFT.CREATE docs PREFIX 1 doc: SCHEMA n NUMERIC\n"
                    "FT.ALIASADD papers docs\nFT.CREATE renewed PREFIX 1 x: SCHEMA n NUMERIC"),
            "1, OK, OK, OK");
  Accident accident(sim, "FLUSHALL\nFUNCTION FLUSH\n" + LoadLibrary("spoiled", 2));
  sim.Ask(0, LoadLibrary("withdrawn", 3) + "\nFUNCTION DELETE withdrawn\n" +
                 "FT.CREATE renewed PREFIX 1 y: SCHEMA n NUMERIC");
  accident.request.is_dry_run = true;
  accident.request.filter.pattern = "doc*";
  EXPECT_EQ(accident.Undo(), "doc:1 restored, docs restored, papers restored");
  accident.request.filter.pattern = "*";
  ExpectOutcomesOfThreeRuns(accident,
                            "doc:1 {0}, docs {0}, lost {0}, papers {0}, renewed conflict, "
                            "spoiled {0}, withdrawn conflict");
  sim.Pass(2000);
  EXPECT_EQ(sim.Ask(0, "FT.SEARCH papers \"@n:[7 7]\" NOCONTENT"), R"([1 "doc:1"])");
  EXPECT_EQ(sim.Ask(0, "FCALL lost 0\nFCALL spoiled 0"), "1, 1");

  Accident altered(sim, "FT.ALTER docs SCHEMA ADD t TEXT\nFT.DROPINDEX renewed");
  EXPECT_EQ(altered.Undo(), "docs restored, renewed restored");
  EXPECT_THAT(sim.Ask(0, "FT.INFO papers"),
              testing::AllOf(HasSubstr("NUMERIC"), testing::Not(HasSubstr("TEXT"))));
}

void CheckReceipts(HistorySim& sim) {
  sim.Ask(0,
          "CONFIG SET job-queues q* job-queues-hold 1h\nRPUSH qlist 1 2 3 4 5 6\n"
          "SADD qset a\nZADD qzset 0.5 a 2 b\nRPUSH qdone 1\nRPUSH qbusy 1");
  std::vector<RespClient> workers;
  for (const char* pop : {"LPOP qdone", "LPOP qlist 2", "LPOP qlist", "RPOP qlist 2", "SPOP qset",
                          "ZPOPMIN qzset", "LPOP qbusy"}) {
    workers.emplace_back(sim.Connect(0)).Ask(pop);
  }
  workers.front().Ask("LPOP qdone");  // This confirms the job.
  sim.Pass(2000);
  Accident accident(sim, "FLUSHALL");
  sim.Ask(0, "RPUSH qbusy new");
  ExpectOutcomesOfThreeRuns(accident, "qbusy conflict, qlist {0}, qset {0}, qzset {0}");
  EXPECT_EQ(sim.Ask(0, "LRANGE qlist 0 -1\nSMEMBERS qset\nZRANGE qzset 0 -1 WITHSCORES"),
            R"(["1" "2" "3" "4" "5" "6"], ["a"], ["a" "0.5" "b" "2"])");
}

HISTORY_TEST(RecoveryTest, IndexesFunctionsAndJobsReturnToAServer) {
  StartServer();
  CheckReceipts(*this);
  Ask(0, "FLUSHALL");
  CheckDefinitions(*this);
}

HISTORY_TEST(RecoveryTest, JobsReturnToAHashedDatabase) {
  StartMember();
  ShardCluster(*this);
  CheckReceipts(*this);
}

HISTORY_TEST(RecoveryTest, IndexesAndFunctionsReturnToShards) {
  StartMember();
  ShardCluster(*this, 2);
  CheckDefinitions(*this);

  // The shard of database 1 has an index, and no key.
  ASSERT_EQ(Ask(0, "SELECT 1\nFT.CREATE empty SCHEMA n NUMERIC"), "OK, OK");
  Accident accident(*this, "FLUSHALL");
  Pass(3000);
  accident.request.interval = *Summarize({.from = accident.request.interval.from})->bounds;
  EXPECT_THAT(accident.Undo(), HasSubstr("empty restored"));
}

HISTORY_TEST(RecoveryTest, TheBoundsOfChangesAreCompleteAndOtherPositionsNeedConsent) {
  StartMember();
  ShardCluster(*this);
  Ask(0, "SET a 1");
  Accident accident(*this, "DEL a");
  Pass(3000);
  const history::Interval bounds = *Summarize({.only = history::Effect::kDeleted})->bounds;
  const history::KeyWrite write = history::ReadKeyHistory(source, {.key = "a"})->writes.back();
  accident.request.interval = {*archive::ParseMoment(write.before, 0),
                               *archive::ParseMoment(write.position, 0)};
  EXPECT_THAT(accident.Undo(), testing::ContainsRegex("only some shards.*--allow-incomplete"));
  accident.request.interval = bounds;
  EXPECT_EQ(accident.Undo(), "a restored");
}

}  // namespace
}  // namespace beachdb::cluster_test::recovery_test
