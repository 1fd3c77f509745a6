// Tests that every command stays within the work budget, and that expensive commands do not delay
// other clients.
#include <map>
#include <sstream>

#include <fmt/format.h>

#include "commands/table.h"
#include "service/evaluator.h"
#include "service/session/session.h"
#include "tests/server/simulated/sim_server.h"
#include "tests/server/simulated/work_budget_collections.h"

namespace beachdb::server_test {
namespace work_budget_test {

enum class Cost {
  kConstant,  // The cost does not depend on the stored data.
  kLong,      // The command exceeds the limit for short work, and runs again as long work.
  kSliced,    // The command is suspended between slices.
};

// Lists the most expensive use of each command. The key `big` has a value of 3 MiB, and k0, k1, ...
// are many keys with small values.
const std::map<Cost, std::string> kRows = {
    {Cost::kLong,
     "GET big|MGET big big|SET big v GET|SETEX a 1 <big>|PSETEX a 1 <big>|GETSET big v|"
     "GETDEL big|GETEX big|MSET a <big>|DELEX big IFEQ v|BEACH.IMPORT a 0 <big>|"
     "BEACH.FOLLOW APPLY a b c <big>|DELIFEQ big v|INCR big|DECR big|INCRBY big 1|DECRBY big 1|"
     "INCRBYFLOAT big 1|APPEND big v|GETRANGE big 0 -1|SUBSTR big 0 -1|SETRANGE big 0 v|"
     "GETBIT big 0|SETBIT big 0 1|BITCOUNT big|RENAME big a|RENAMENX big a|COPY big a|MOVE big 1|"
     "DUMP big|EXPIRE big 1|PEXPIRE big 1|EXPIREAT big 1|PEXPIREAT big 1|PERSIST big|"
     "MULTI;GET big;EXEC|BEACH.WRITE <big>|BITOP NOT a big|BITPOS big 1|BITFIELD big SET u8 0 1|"
     "BITFIELD_RO big GET u8 0|LCS big k1|PFADD a <big>|PFCOUNT big|PFMERGE a big|"
     "SPUBLISH c <big>|MULTI;KEYS k*x;EXEC|MULTI;SCAN 0 MATCH k*x COUNT 99999;EXEC|"
     "MULTI;DBSIZE;EXEC|PUBLISH c <big>|PING <big>|ECHO <big>|BEACH.EXPLAIN RANGE k l|"
     "BEACH.STAGE a 1 0 string <big>|BEACH.REPLACE a none 0 0 0 string <big>|"
     // SAVE runs again until the saver's thread has finished.
     "BEACH.PIECE CURRENT 0 9999999|SAVE"},
    {Cost::kSliced,
     "KEYS k*x|SCAN 0 MATCH k*x COUNT 99999|DBSIZE|BEACH.RANGE k l|BEACH.COUNT k l|"
     "BEACH.OPEN k l;BEACH.NEXT 1 99999|PUBSUB CHANNELS <pattern>"},
    {Cost::kConstant,
     "SETNX big v|MSETNX big v|MSETEX 1 big v NX|STRLEN big|DEL big|UNLINK big|EXISTS big|"
     "TOUCH big|TYPE big|RESTORE big 0 x|OBJECT ENCODING big|MEMORY USAGE big|TTL big|PTTL big|"
     "EXPIRETIME big|PEXPIRETIME big|WATCH big|BEACH.DIGEST big|BEACH.ARCHIVED 0|"
     "FLUSHDB|FLUSHALL|BEACH.DELRANGE k l|RANDOMKEY|INFO|BEACH.OPEN k l|BEACH.CLOSE 1|MULTI|"
     "MULTI;DISCARD|UNWATCH|SUBSCRIBE c|PSUBSCRIBE c|UNSUBSCRIBE|PUNSUBSCRIBE|AUTH a b|HELLO|"
     "SELECT 1|QUIT|RESET|CLIENT LIST|BEACH.DURABILITY|BEACH.DEADLINE 1|BEACH.ORDER|"
     "CONFIG GET *|TIME|BGSAVE|BGREWRITEAOF|LASTSAVE|WAIT 0 0|WAITAOF 0 0 0|ROLE|READONLY|"
     "READWRITE|FUNCTION LIST|SHUTDOWN|"
     "COMMAND|SLOWLOG GET|LATENCY DOCTOR|BEACH.HISTORY k1|BEACH.STATS|BEACH.FILES|"
     "CLUSTER SLOTS|ASKING|SSUBSCRIBE c|SUNSUBSCRIBE|MONITOR|ACL WHOAMI|BEACH.STORED 1 k1|"
     "MODULE LIST|ACL CAT read|BEACH.RELEASE|BEACH.PAGE HOLD|"
     "BEACH.ARCHIVE BASE|BEACH.FUNCTION FLUSH|BEACH.SHARED EXPORT 1|BEACH.USERS 0|"
     "BEACH.CONFIRM k RECEIVED 1|BEACH.RETURN k 1|BEACH.RECEIPTS LIST|BEACH.INSPECT keys|"
     // search_indexes_test.cc tests the steps of a backfill and of the option DD.
     "FT.CREATE i PREFIX 1 none SCHEMA f TAG|FT.ALTER i SCHEMA ADD g TAG|FT.DROPINDEX i|FT.INFO i|"
     "FT._LIST|FT.ALIASADD a i|FT.ALIASUPDATE a i|FT.ALIASDEL a|FT.ALIASLIST i|"
     // search_queries_test.cc tests the slices of a query.
     "FT.TAGVALS i f|"
     "FT.SEARCH i *|FT.EXPLAIN i *|FT.EXPLAINCLI i *|FT.PROFILE i SEARCH QUERY *|FT.AGGREGATE i *|"
     "FT.CURSOR DEL i 1|FT.HYBRID i SEARCH * VSIM @v $v|"
     // SYNC reads its snapshot on a thread of its own.
     "REPLCONF capa eof rdb-only 1;SYNC|REPLCONF capa eof|PSYNC ? -1|"
     // These run in the pool for maintenance, which only administrators can use.
     "BEACH.FLUSH|BEACH.COMPACT a b|BEACH.CHECKPOINT x|BEACH.BACKUP x|BEACH.VERIFY x|"
     "BEACH.DOWNLOAD|BEACH.CLUSTER STATUS"}};

std::vector<std::string> Split(const std::string& text, char separator) {
  std::vector<std::string> parts;
  std::istringstream in(text);
  for (std::string part; std::getline(in, part, separator);) parts.push_back(part);
  return parts;
}

void Fill(SimServer& sim) {
  WriteBatch batch;
  for (int i = 0; i < 18'000; ++i) ASSERT_TRUE(batch.Put(fmt::format("k{}", i), "v").ok());
  ASSERT_TRUE(batch.Put("big", std::string(3u << 20, 'b')).ok());
  ASSERT_TRUE(sim.db().Write(batch).ok() && sim.db().Flush().ok());
}

std::string Element(int number) { return fmt::format("{:04}{}", number, std::string(1020, 'e')); }

// Creates the keys that work_budget_collections.h describes.
void FillCollections(SimServer& sim) {
  std::vector<std::vector<std::string>> commands = {{"HSET", "h"},
                                                    {"RPUSH", "l"},
                                                    {"SADD", "s"},
                                                    {"ZADD", "z"},
                                                    {"JSON.SET", "j", "$", "[]"},
                                                    {"JSON.ARRAPPEND", "j", "$"}};
  for (int i = 1; i <= kLargeElements; ++i) {
    commands[0].insert(commands[0].end(), {Element(i), "1"});
    commands[1].push_back(Element(i));
    commands[2].push_back(Element(i));
    commands[3].insert(commands[3].end(), {i < kLargeElements ? "0" : "1", Element(i)});
    commands[5].push_back(fmt::format(R"("{}")", Element(i)));
    commands.push_back({"XADD", "x", std::to_string(i), "f", Element(i)});
  }
  commands.push_back({"XGROUP", "CREATE", "x", "g", "0"});
  commands.push_back({"XGROUP", "CREATE", "x", "new", "0"});
  commands.push_back({"XREADGROUP", "GROUP", "g", "c", "STREAMS", "x", ">"});
  commands.push_back({"SADD", "small", Element(1)});
  commands.push_back({"HSET", "wide", "big", std::string(1200u << 10, 'b')});
  std::string requests;
  for (const auto& words : commands) requests += RespRequest(words);
  RespClient client = sim.Connect();
  client.SendBytes(requests);
  for (const auto& words : commands)
    ASSERT_THAT(client.Read(), testing::Not(testing::ContainsRegex("^[-(]"))) << words[0];
}

// Runs the commands of a row until each finishes or yields, and returns the cost class of the last
// one.
Cost Try(service::Service& service, const std::string& row) {
  service::Session session(service, 1'000'000, "test");
  service::WriteSet turn(service.shard().watches, service.memory);
  Cost cost = Cost::kConstant;
  for (const std::string& line : Split(row, ';')) {
    std::vector<std::string> words = Split(line, ' ');
    for (std::string& word : words) {
      if (word == "<big>") word.assign(3u << 20, 'b');
      if (word.ends_with("<first>")) word.replace(word.find('<'), word.size(), Element(1));
      if (word.ends_with("<last>"))
        word.replace(word.find('<'), word.size(), Element(kLargeElements));
      if (word == "<pattern>") word = "*" + std::string(500, 'a') + "b";
    }
    service::Pipeline pipeline(session.id(), service.memory);
    session.Admit({{words.begin(), words.end()}}, pipeline);
    // The sequencer then reads from the disk at once, instead of running the command again later.
    pipeline.evaluation.cold_tries = service::ColdRead::kTriesMax;
    service::Evaluator evaluator(
        service.shard(),
        {.session = pipeline.route >= service::Route::kPassword ? &session : nullptr,
         .writes = pipeline.route == service::Route::kWrite ? &turn : nullptr},
        service.shard().log.NowMs());
    const bool finished = evaluator.Run(pipeline, evaluator.Plan(pipeline), pipeline.replies);
    cost = finished                                    ? Cost::kConstant
           : pipeline.evaluation.suspension != nullptr ? Cost::kSliced
                                                       : Cost::kLong;
    if (cost == Cost::kLong) {
      EXPECT_TRUE(turn.changes().empty() && pipeline.replies.empty());
    }
    EXPECT_LT(evaluator.work(), 20 * service::kSliceWork);
    turn.Rewind({});
  }
  return cost;
}

TEST(WorkBudgetTest, EveryCommandHasARow) {
  std::string rows = fmt::format("{}|{}", kLongCollectionRows, kConstantCollectionRows);
  for (const auto& [cost, more] : kRows) rows += "|" + more;
  std::set<const service::CommandSpec*> covered;
  for (const std::string& row : Split(rows, '|'))
    covered.insert(service::BuiltinCommands().Find(Split(Split(row, ';').back(), ' ').front()));
  for (const service::CommandSpec& spec : service::BuiltinCommands().all())
    EXPECT_TRUE(covered.contains(&spec)) << spec.name;
}

SIM_TEST(WorkBudgetTest, EveryCommandGivesWayAsItsRowSays) {
  Fill(*this);
  std::optional<RespClient> subscriber;
  for (const auto& [cost, rows] : kRows) {
    for (const std::string& row : Split(rows, '|')) {
      SCOPED_TRACE(row);
      // Finding a key in a cached block is free, so these commands are only expensive with a cold
      // cache.
      for (const char* start : {"GETBIT", "BITPOS", "BITFIELD_RO"}) {
        if (row.starts_with(start)) CutPower();
      }
      if (row.starts_with("PUBSUB")) {
        subscriber.emplace(Connect());
        for (int i = 0; i < 4; ++i)
          subscriber->Ask(fmt::format("SUBSCRIBE {}{}", std::string(1000, 'a'), i));
      }
      EXPECT_EQ(Try(service(), row), cost);
    }
  }
}

SIM_TEST(WorkBudgetTest, EveryCommandForCollectionsGivesWayAsItsRowSays) {
  settings.memory = 128u << 20;  // No command then counts the blocks that it loads.
  CutPower();
  FillCollections(*this);
  for (const std::string& row : Split(kLongCollectionRows, '|'))
    EXPECT_EQ(Try(service(), row), Cost::kLong) << row;
  for (const std::string& row : Split(kConstantCollectionRows, '|'))
    EXPECT_EQ(Try(service(), row), Cost::kConstant) << row;
}

SIM_TEST(WorkBudgetTest, SlicedCommandsGiveWholeAnswers) {
  Fill(*this);
  std::vector<RespClient> clients;
  for (const char* line : {"BEACH.COUNT k l", "DBSIZE", "KEYS k*7999", "EXISTS big k1 big no big",
                           "BEACH.RANGE k l REV LIMIT 17999"})
    clients.emplace_back(Connect()).Send(line);
  EXPECT_EQ(clients[0].Read(), "18000");
  EXPECT_EQ(clients[1].Read(), "18001");
  EXPECT_EQ(clients[2].Read(), R"(["k17999" "k7999"])");
  EXPECT_EQ(clients[3].Read(), "4");
  const std::string records = clients[4].Read();
  EXPECT_EQ(std::count(records.begin(), records.end(), 'k'), 17999);
  EXPECT_THAT(records, testing::EndsWith(R"(["k10" "v"] ["k1" "v"]])"));
}

SIM_TEST(WorkBudgetTest, AShortWritePassesLongOnesThatCameBeforeIt) {
  KeepStringsWhole();
  RespClient first = Connect(), late = Connect();
  log.HoldTurns();
  first.Send("DEL nothing");
  Pass();
  std::vector<RespClient> heavy;
  for (int i = 0; i < 3; ++i)
    heavy.emplace_back(Connect()).Send(fmt::format("SETRANGE big{} 3000000 x", i));
  Pass();
  late.Send("MSETNX big0 a big1 b big2 c");
  Pass();
  log.Release();
  EXPECT_EQ(late.Read(), "1");
  for (RespClient& client : heavy) EXPECT_EQ(client.Read(), "3000001");
}

SIM_TEST(WorkBudgetTest, ATransactionBeyondTheLimitFailsAsAWhole) {
  KeepStringsWhole();
  settings.max_request_size = 4u << 20;
  Ask("SETRANGE big 3000000 x");
  std::string reads;
  for (int i = 0; i < 120; ++i) reads += "BITCOUNT big\n";
  RespClient client = Connect();
  EXPECT_THAT(client.Ask("MULTI\nINCR n\nSELECT 1\nSETRANGE big 3000000 x\nCLIENT SETNAME "
                         "gone\nCLIENT SETNAME too\nCONFIG SET idle-timeout 5m\n"
                         "CONFIG SET idle-timeout 6m\n" +
                         reads + "EXEC"),
              HasSubstr("QUEUED, -ERR a command or transaction may process 64.0 MiB"));
  EXPECT_EQ(client.Ask("EXISTS n big\nCLIENT GETNAME"), "1, nil");
  EXPECT_EQ(settings.idle_timeout, 0u);
}

SIM_TEST(WorkBudgetTest, SelectsInAPipelineShareSyncs) {
  RespClient client = Connect();
  log.HoldTurns();
  client.Send("SET first 1");
  Pass();
  std::string lines = "PING";
  for (int i = 0; i < 20; ++i)
    lines += fmt::format("\nSELECT 1\nINCR n\nMULTI\nSELECT 2\nINCR n\nEXEC");
  client.Send(lines);
  Pass();
  log.Release();
  client.Read(122);
  EXPECT_LE(db().GetStats().wal_syncs, 3u);
  EXPECT_EQ(client.Ask("INCR n\nSELECT 1\nGET n"), "21, OK, \"20\"");
}

SIM_TEST(WorkBudgetTest, ARequestPastItsDeadlineIsInTheSlowLog) {
  log.HoldTurns();
  EXPECT_THAT(Ask("BEACH.DEADLINE 50\nINCR n"), StartsWith("OK, -UNKNOWN"));
  EXPECT_THAT(Ask("LATENCY DOCTOR"), testing::AllOf(HasSubstr("INCR n"), HasSubstr("deadline")));
}

SIM_TEST(WorkBudgetTest, KeyFiguresAreTrueAndSamplesAreSpread) {
  WriteBatch batch;
  for (int i = 0; i < 3000; ++i)
    ASSERT_TRUE(batch.Put(fmt::format("{}:{:04}", i % 2 == 0 ? "cart" : "user", i), "v").ok());
  ASSERT_TRUE(db().Write(batch).ok());
  EXPECT_THAT(Ask("SELECT 1\nSET a 1 EX 100\nINFO keyspace"),
              testing::AllOf(HasSubstr("db0:keys=3000,expires=0"),
                             HasSubstr("db1:keys=1,expires=1,avg_ttl=")));
  RespClient client = Connect();
  std::set<std::string> seen;
  for (int i = 0; i < 60; ++i) seen.insert(client.Ask("RANDOMKEY").substr(0, 8));
  EXPECT_GT(seen.size(), 20u);
  EXPECT_THAT(*seen.begin() + *seen.rbegin(), testing::MatchesRegex(".cart.*user.*"));
}

}  // namespace work_budget_test
}  // namespace beachdb::server_test
