// Tests the commands that remove, combine or copy many elements of sets, sorted sets and lists.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/random.h"
#include "service/evaluator.h"
#include "service/session/session.h"
#include "tests/server/simulated/collection_checks.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::server_test {
namespace large_commands_test {

// Adds the members 0 to `count` - 1 to the sorted set z, with their numbers as scores.
void FillScores(SimServer& sim, int count) {
  constexpr int kPerCommand = 100;
  std::string commands = "PING";
  for (int i = 0; i < count; ++i)
    commands += fmt::format("{0} {1} {1}", i % kPerCommand == 0 ? "\nZADD z" : "", i);
  ASSERT_THAT(sim.Ask(commands), testing::Not(HasSubstr("-")));
}

int CountBodyRecords(SimServer& sim) { return CountRecords(sim.db(), types::kBodyPrefix); }

SIM_TEST(LargeRemovalTest, ItIsExactAtOnceAndItsRecordsGoLater) {
  FillScores(*this, 5000);
  RespClient client = Connect();
  EXPECT_EQ(client.Ask("EXPIRE z 9999\nZREMRANGEBYSCORE z 2 4997"), "1, 4996");
  EXPECT_GT(CountBodyRecords(*this), 5000);
  EXPECT_EQ(client.Ask("ZSCORE z 7\nZRANK z 7\nZREM z 7\nZADD z XX 1 7\nZINCRBY z 3 8\nZADD z 9 9"),
            R"(nil, nil, 0, 0, "3", 1)");
  const std::string all = R"(["0" "1" "8" "9" "4998" "4999"])";
  EXPECT_EQ(client.Ask("ZRANGE z 0 -1"), all);
  EXPECT_EQ(client.Ask("ZSCAN z 0 COUNT 9999 MATCH 49[0-8]*"), R"(["0" []])");
  EXPECT_EQ(client.Ask("SADD s 7 9\nZINTER 2 s z"), R"(2, ["9"])");
  EXPECT_EQ(client.Ask("COPY z copy\nTTL copy\nZRANGE copy 0 -1"), "1, 9999, " + all);
  const std::string dumped = client.Ask("DUMP z");
  EXPECT_EQ(client.AskWords({"RESTORE", "restored", "0", dumped.substr(1, dumped.size() - 2)}),
            "OK");
  EXPECT_EQ(client.Ask("ZRANGE restored 0 -1\nRENAME z moved"), all + ", OK");
  ExpectSoundCollections(db());

  CutPower();
  RespClient watcher = Connect();
  watcher.Ask("WATCH moved");
  EXPECT_GT(CountBodyRecords(*this), 5000);
  Pass(2000);
  EXPECT_EQ(CountBodyRecords(*this), 12);
  EXPECT_EQ(CountRecords(db(), types::kCleanupPrefix), 0);
  EXPECT_EQ(watcher.Ask("MULTI\nZRANGE moved 0 -1\nEXEC"), "OK, QUEUED, [" + all + "]");
  EXPECT_THAT(watcher.Ask("TTL moved"), StartsWith("999"));
  ExpectSoundCollections(db());
}

SIM_TEST(LargeRemovalTest, EveryFormFitsIntoSmallLimitsAndCanBeUndone) {
  FillScores(*this, 4400);
  RespClient client = Connect();
  client.Ask("ZUNIONSTORE names 1 z WEIGHTS 0\nCOPY z ranks\nCOPY z pops");
  settings.max_request_size = 128u << 10;  // Single deletes would exceed the limit on writes.
  EXPECT_THAT(
      client.Ask(R"lua(EVAL "redis.call('ZREMRANGEBYRANK','z',1,-2);string.rep('x',2^30)" 0)lua"),
      HasSubstr("script-memory"));
  EXPECT_EQ(client.Ask("ZCARD z\nZSCORE z 7"), R"(4400, "7")");
  EXPECT_EQ(client.Ask("ZREMRANGEBYLEX names (0 (999\nZRANGE names 0 -1"), R"(4398, ["0" "999"])");
  EXPECT_EQ(
      client.Ask("MULTI\nZREMRANGEBYRANK ranks 0 -2\nZADD ranks 5 5\nZRANGE ranks 0 -1\nEXEC"),
      R"(OK, QUEUED, QUEUED, QUEUED, [4399 1 ["5" "4399"]])");
  EXPECT_THAT(client.Ask("ZPOPMAX pops 4398"), testing::EndsWith(R"("3" "3" "2" "2"])"));
  EXPECT_EQ(client.Ask("ZPOPMAX pops\nZPOPMAX pops\nEXISTS pops"), R"(["1" "1"], ["0" "0"], 0)");
  Pass(2000);
  EXPECT_EQ(CountRecords(db(), types::kCleanupPrefix), 0);
  EXPECT_EQ(ExpectSoundCollections(db()).elements, 4404u);
}

// Runs a write as long work, and returns its reply. Expects that it has done almost nothing.
std::string RunWithoutEffort(service::Service& service,
                             const std::vector<std::string_view>& words) {
  service::Session session(service, 1'000'000, "test");
  service::WriteSet turn(service.shard().watches, service.memory);
  service::Pipeline pipeline(session.id(), service.memory);
  session.Admit({{words.begin(), words.end()}}, pipeline);
  pipeline.evaluation.work_class = service::WorkClass::kLong;
  pipeline.evaluation.cold_tries = service::ColdRead::kTriesMax;
  service::Evaluator evaluator(service.shard(), {.writes = &turn}, service.shard().log.NowMs());
  EXPECT_TRUE(evaluator.Run(pipeline, evaluator.Plan(pipeline), pipeline.replies));
  EXPECT_EQ(turn.bytes(), 0u);
  EXPECT_LT(evaluator.work(), 50'000 + 1000 * words.size());
  turn.Rewind({});
  return pipeline.replies;
}

SIM_TEST(LargeCommandTest, AHopelessCommandIsRefusedBeforeItReadsOrWrites) {
  FillScores(*this, 1000);
  Ask("SADD s" + Numbers(1000) + "\nRPUSH l" + Numbers(1000));
  settings.max_request_size = 16u << 10;
  const std::vector<std::string_view> too_many_writes[] = {
      {"COPY", "z", "a"},
      {"COPY", "l", "a"},
      {"SUNIONSTORE", "a", "s", "none"},
      {"SDIFFSTORE", "a", "s", "none"},
      {"SINTERSTORE", "a", "s"},
      {"ZUNIONSTORE", "a", "2", "s", "z"},
      {"ZDIFFSTORE", "a", "1", "z"},
      {"ZRANGESTORE", "a", "z", "0", "-1"},
      {"SPOP", "s", "999"},
  };
  for (const auto& words : too_many_writes)
    EXPECT_THAT(RunWithoutEffort(service(), words), HasSubstr("may write 64.0 KiB")) << words[0];
  std::vector<std::string_view> too_many_reads(500, "s");
  too_many_reads.front() = "SUNIONSTORE";
  settings.max_request_size = 1u << 20;
  EXPECT_THAT(RunWithoutEffort(service(), too_many_reads), HasSubstr("may process 64.0 MiB"));
}

using Scores = std::map<std::string, int>;

std::string ListByScore(const Scores& scores) {
  std::vector<std::pair<int, std::string>> sorted;
  for (const auto& [name, score] : scores) sorted.emplace_back(score, name);
  std::sort(sorted.begin(), sorted.end());
  std::string text;
  for (const auto& [score, name] : sorted)
    text += fmt::format(R"({}"{}" "{}")", text.empty() ? "" : " ", name, score);
  return "[" + text + "]";
}

// Stores random members as the sorted set z<number> and as the set s<number>.
Scores AddOperand(RespClient& client, Random& random, std::size_t number, std::size_t size) {
  Scores scores;
  std::vector<std::string> zadd = {"ZADD", fmt::format("z{}", number)};
  std::vector<std::string> sadd = {"SADD", fmt::format("s{}", number)};
  while (scores.size() < size)
    scores[fmt::format("{:0>40}", random.Uniform(1500))] = static_cast<int>(random.Uniform(9));
  for (const auto& [name, score] : scores) {
    zadd.insert(zadd.end(), {std::to_string(score), name});
    sadd.push_back(name);
  }
  client.AskWords({"DEL", zadd[1], sadd[1]});
  EXPECT_EQ(client.AskWords(zadd), client.AskWords(sadd));
  return scores;
}

void CompareAlgebra(RespClient& client, const std::vector<Scores>& operands,
                    const std::vector<std::size_t>& chosen) {
  Scores all, common, only_first = operands[chosen.front()];
  std::map<std::string, std::size_t> counts;
  std::string sorted_sets = std::to_string(chosen.size()), sets;
  for (const std::size_t& i : chosen) {
    sorted_sets += fmt::format(" z{}", i);
    sets += fmt::format(" s{}", i);
    for (const auto& [name, score] : operands[i]) {
      all[name] += score;
      if (++counts[name] == chosen.size()) common[name] = all[name];
      if (&i != &chosen.front()) only_first.erase(name);
    }
  }
  SCOPED_TRACE(sorted_sets);
  for (const auto& [name, want] :
       {std::pair{"UNION", all}, {"INTER", common}, {"DIFF", only_first}}) {
    const std::string size = std::to_string(want.size());
    EXPECT_EQ(client.Ask(fmt::format("Z{}STORE z {}", name, sorted_sets)), size) << name;
    EXPECT_TRUE(client.Ask("ZRANGE z 0 -1 WITHSCORES") == ListByScore(want)) << name;
    EXPECT_EQ(client.Ask(fmt::format("S{}STORE s{}", name, sets)), size) << name;
    EXPECT_EQ(client.Ask("ZINTERCARD 2 s z"), size) << name;
  }
  EXPECT_EQ(client.Ask(fmt::format("SINTERCARD {}{} LIMIT 30", chosen.size(), sets)),
            std::to_string(std::min<std::size_t>(common.size(), 30)));
}

// The sizes lead to both scans and lookups, and the memory limit leads to several batches.
SIM_TEST(LargeCommandTest, SetAlgebraAgreesWithMaps) {
  for (CampaignSeeds seeds(1); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    Random random(*seed);
    RespClient client = Connect();
    settings.client_memory = 64u << 20;
    std::vector<Scores> operands;
    for (const std::size_t size : {1000u, 800u, 300u, 20u})
      operands.push_back(AddOperand(client, random, operands.size(), size));
    settings.client_memory = 800u << 10;
    for (const std::vector<std::size_t>& chosen :
         {std::vector<std::size_t>{0, 1}, {3, 0, 1}, {0, 3, 2, 3}})
      CompareAlgebra(client, operands, chosen);
    EXPECT_EQ(ExpectSoundCollections(db()).unreachable_bodies, 0u);
  }
}

SIM_TEST(LargeCommandTest, ALargeStoredResultCanBeReadInParts) {
  Ask("SADD s" + Numbers(1000) + "\nSUNIONSTORE set s\nZUNIONSTORE scores 1 s");
  for (const std::string scan : {"SSCAN set", "ZSCAN scores"})
    EXPECT_THAT(Ask(scan + " 0 COUNT 10"), testing::SizeIs(testing::Lt(1000u))) << scan;
}

SIM_TEST(LargeCommandTest, AStoreAnnouncesOnlyADestinationThatIsNew) {
  RespClient subscriber = Connect();
  subscriber.Ask("SUBSCRIBE __keyevent@0__:new");
  Ask("ZADD z 1 1\nSADD s" + Numbers(200) + "\nCONFIG SET notify-keyspace-events En");
  for (const std::string store : {"SUNIONSTORE d s", "SINTERSTORE d s", "ZUNIONSTORE d 1 s",
                                  "ZRANGESTORE d z 0 -1", "SORT s STORE d"}) {
    for (const std::string before : {"SET d 1", "ZUNIONSTORE d 1 s", "PING"}) {
      SCOPED_TRACE(testing::Message() << before << ", " << store);
      EXPECT_THAT(Ask(fmt::format("DEL d\n{}\nEXPIRE d 99\n{}\nTTL d", before, store)),
                  testing::EndsWith(", -1"));
      EXPECT_EQ(subscriber.Read(), R"(["message" "__keyevent@0__:new" "d"])");
      Pass();
      EXPECT_FALSE(subscriber.HasReply());
      EXPECT_EQ(ExpectSoundCollections(db()).unreachable_bodies, 0u);
    }
  }
}

}  // namespace large_commands_test
}  // namespace beachdb::server_test
