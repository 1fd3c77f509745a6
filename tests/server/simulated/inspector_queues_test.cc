// The inspector's view of the job queues: its figures, its pages, its rights and its bounds.
#include <cstdint>
#include <ctime>
#include <string>
#include <vector>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "tests/server/simulated/inspector_client.h"
#include "tests/support/job_samples.h"
#include "types/receipt.h"

namespace beachdb::server_test::inspector_queues_test {
namespace {

using testing::Not;

constexpr std::uint64_t kReturnWithinMs = 25'000;

void SelectQueues(SimServer& sim, const std::string& entries) {
  sim.settings.job_queues = entries;
  sim.CutPower();
}

// Returns some fields of the queue `key`, separated by spaces.
std::string Figures(const std::string& reply, const std::string& key,
                    const std::vector<std::string>& fields) {
  const std::size_t found = reply.find(R"("key":")" + key + '"');
  if (found == std::string::npos) return "absent";
  const std::size_t begin = reply.rfind('{', found);
  const std::string row = reply.substr(begin, reply.find(R"({"db")", found) - begin);
  std::string figures;
  for (const std::string& field : fields)
    figures += (figures.empty() ? "" : " ") + JsonField(row, field);
  return figures;
}

std::string NamesIn(const std::string& replies) {
  std::string names;
  for (std::size_t at = 0; (at = replies.find(R"({"db")", at)) != std::string::npos; ++at)
    names += JsonField(replies.substr(at), "db") + ":" + JsonField(replies.substr(at), "key") + " ";
  return names;
}

// Lets the time pass to a whole second, and returns that second.
std::int64_t NextSecond(SimServer& sim) {
  sim.Pass(1000 - sim.world.clock().WallMicros() / 1000 % 1000);
  return static_cast<std::int64_t>(sim.world.clock().WallMicros() / 1'000'000);
}

std::string AddRqJob(std::time_t second) {
  return fmt::format("RPUSH rq:queue:a 1 2\nHSET rq:job:1 enqueued_at {:%FT%T}.250000Z",
                     fmt::gmtime(second));
}

SIM_TEST(InspectorQueuesTest, AJobCountsInItsQueueThenInAReceiptAndThenAsReturned) {
  SelectQueues(*this, "q*");
  const auto figures = [&](const std::vector<std::string>& fields) {
    return Figures(InspectorClient(*this)("queues"), "q", fields);
  };
  const std::vector<std::string> counts = {"db",       "type",         "length",
                                           "receipts", "receipt_jobs", "returns"};
  Ask("SELECT 3\nRPUSH q a b c");
  EXPECT_EQ(figures(counts), "3 list 3 0 0 0");
  RespClient first = Connect(), second = Connect();
  first.Ask("SELECT 3\nLPOP q 2");
  Pass(2000);
  second.Ask("SELECT 3\nLPOP q");
  EXPECT_EQ(figures(counts), "3 list 0 2 3 0");
  EXPECT_NEAR(std::stod(figures({"receipt_age_ms"})), 2000, 100);
  EXPECT_THAT(InspectorClient(*this)("queues"),
              HasSubstr(R"("counters":{"open":2,"written":2,"confirmed":0,"returned":0,)"));

  CutPower();
  Ask("SELECT 3\nSET q text");
  EXPECT_EQ(figures({"type", "wrong_type", "receipts"}), "string true 2");
  Ask("SELECT 3\nDEL q");
  EXPECT_EQ(figures({"wrong_type", "return_age_ms"}), "false null");
  Pass(kReturnWithinMs);
  EXPECT_EQ(figures(counts), "3 list 3 0 0 2");
  EXPECT_NEAR(std::stod(figures({"return_age_ms"})), 5000, 2000);
  Ask("SELECT 3\nDEL q");
  EXPECT_EQ(figures(counts), "3 null 0 0 0 2");
}

SIM_TEST(InspectorQueuesTest, WaitingWorkersRevealQueuesWithoutTheOption) {
  RespClient one = Connect(), two = Connect(), sorted = Connect(), reader = Connect();
  one.Send("BRPOP a b b 0");
  two.Send("BRPOP b 0");
  sorted.Send("BZPOPMIN z 0");
  reader.Send("XREAD BLOCK 0 STREAMS log $");
  Pass();
  InspectorClient get(*this);
  const std::string reply = get("queues");
  EXPECT_EQ(JsonField(reply, "state"), "on");
  EXPECT_EQ(NamesIn(reply), "0:a 0:b 0:z ");
  EXPECT_EQ(Figures(reply, "b", {"type", "length", "waiters", "selected"}), "list 0 2 false");
  EXPECT_EQ(Figures(reply, "z", {"type", "waiters"}), "zset 1");
  Ask("LPUSH a job");
  EXPECT_EQ(NamesIn(get("queues")), "0:b 0:z ");
  EXPECT_EQ(Figures(get("queues"), "b", {"waiters"}), "1");
}

SIM_TEST(InspectorQueuesTest, WithoutTheOptionTheFirstElementShowsTheProtection) {
  RespClient client = Connect();
  client.AskWords({"RPUSH", "mail", job_samples::CeleryTask("1"), job_samples::CeleryTask("2")});
  client.AskWords({"RPUSH", "queue:events", job_samples::Message()});
  client.Ask("RPUSH huey.redis.a x\nRPUSH rq:queue:a 1\nRPUSH other x\nLPOP mail");
  client.Ask("QUIT");
  Pass();
  const auto protections = [this] {
    const std::string reply = InspectorClient(*this)("queues");
    std::string all;
    for (const char* key : {"mail", "queue:events", "huey.redis.a", "rq:queue:a", "other"})
      all += Figures(reply, key, {"protection"}) + " ";
    return all + JsonField(reply, "state");
  };
  EXPECT_EQ(protections(), "jobs messages none jobs absent on");
  Ask("CONFIG SET job-queues off");
  EXPECT_EQ(protections(), "none none none none absent off");
}

SIM_TEST(InspectorQueuesTest, AnAgeComesOnlyFromATimeThatTheLibraryHasStored) {
  SelectQueues(*this, "*");
  const std::int64_t now = NextSecond(*this);
  const auto job = [](const auto& time) {
    return fmt::format(R"({{"class":"A","jid":"1","enqueued_at":{}}})", time);
  };
  const std::string past = std::to_string(now - 60);
  const std::vector<std::vector<std::string>> unknown = {
      {"LPUSH", "plain", past},
      {"LPUSH", "foreign", R"({"enqueued_at":)" + past + "}"},
      {"LPUSH", "nested", R"({"class":"A","jid":"1","args":[)" + job(past) + "]}"},
      {"LPUSH", "text", job("\"today\"")},
      {"LPUSH", "small", job(7)},
      {"LPUSH", "huge", job("1e300")},
      {"LPUSH", "deep", std::string(20'000, '[')},
      {"LPUSH", "rq:queue:missing", "3"},
      {"LPUSH", "rq:queue:odd", "4"},
      {"LPUSH", "rq:queue:long", std::string(70'000, 'x')},
      {"SADD", "set", job(past)},
      {"ZADD", "dead", past, job(past)},
      {"ZADD", "never:retry", "inf", job(past)},
      {"ZADD", "other:schedule", past, "task"}};
  RespClient client = Connect();
  for (const std::vector<std::string>& command : unknown) client.AskWords(command);
  client.AskWords({"LPUSH", "queue:s", job(past + ".5"), job(now)});
  client.AskWords({"LPUSH", "queue:ms", job(past + "000")});
  client.AskWords({"ZADD", "retry", past, job(1), std::to_string(now), job(2)});
  client.AskWords({"ZADD", "app:schedule", std::to_string(now + 60), job(1)});
  client.Ask(AddRqJob(now - 60) + "\nHSET rq:job:4 enqueued_at 2026-01-01T00:00:00.+02");

  const std::string reply = InspectorClient(*this)("queues");
  for (const std::vector<std::string>& command : unknown)
    EXPECT_EQ(Figures(reply, command[1], {"oldest_job"}), "null") << command[1];
  const struct {
    const char* key;
    const char* since;
    double age_ms;
  } known[] = {{"queue:s", "enqueued", 59'500},
               {"queue:ms", "enqueued", 60'000},
               {"rq:queue:a", "enqueued", 59'750},
               {"retry", "due", 60'000},
               {"app:schedule", "due", -60'000}};
  for (const auto& [key, since, age_ms] : known) {
    ASSERT_EQ(Figures(reply, key, {"since"}), since) << key;
    EXPECT_NEAR(std::stod(Figures(reply, key, {"age_ms"})), age_ms, 100) << key;
  }
}

SIM_TEST(InspectorQueuesTest, PagesOfAnySizeListEachQueueOnce) {
  SelectQueues(*this, "q*,qa*,*z");
  Ask("RPUSH qa 1\nRPUSH qc 1\nSADD qe 1\nSET qf 1\nRPUSH other 1\nSELECT 15\nZADD az 1 a");
  RespClient holder = Connect(), waiter = Connect(), elsewhere = Connect();
  holder.Ask("LPOP qc");
  waiter.Send("BLPOP \"\" qb qc qd 0");
  elsewhere.Send("SELECT 2\nBLPOP qa 0");
  Pass();
  InspectorClient get(*this);
  for (const std::string bound : {"limit=100", "limit=1", "limit=3", "examine=1", "examine=2"}) {
    const std::string pages = get.AllPages("queues?" + bound);
    EXPECT_EQ(NamesIn(pages), "0: 0:qa 0:qb 0:qc 0:qd 0:qe 2:qa 15:az ") << bound;
    EXPECT_EQ(Figures(pages, "qc", {"waiters", "receipts"}), "1 1") << bound;
    EXPECT_EQ(JsonField(pages, "next") == "null", bound == "limit=100") << bound;
  }
  for (const std::string parameter : {"cursor=1", "cursor=16:a", "cursor=:a", "limit=101"})
    EXPECT_THAT(get("queues?" + parameter), StartsWith("400 ")) << parameter;
}

SIM_TEST(InspectorQueuesTest, TheResultsOfCeleryAreNotExamined) {
  SelectQueues(*this, "celery,key:z*");
  Ask("MSET celery-task-meta-1 x celery-task-meta-2 x z*1 x\nRPUSH celery a\nRPUSH z* a\n"
      R"(RPUSH "celery\x06\x163" a)");
  const std::string reply = InspectorClient(*this)("queues?examine=3");
  EXPECT_EQ(NamesIn(reply), R"(0:celery 0:celery\\x06\\x163 0:z* )");
  EXPECT_EQ(JsonField(reply, "next"), "null");
}

SIM_TEST(InspectorQueuesTest, DeletedReceiptsCountAgainstTheBudget) {
  constexpr std::uint64_t kLast = 5'000'000'000, kDeleted = 60'000;
  const std::string receipt = types::EncodeReceipt({.queue = "q", .elements = {{"job"}}});
  WriteBatch batch;
  ASSERT_TRUE(batch.PutMarked(types::kLastReceiptKey, types::EncodeLastReceipt(kLast), 0).ok());
  ASSERT_TRUE(batch.Put(types::ReceiptKey(0, 1), receipt).ok());
  ASSERT_TRUE(batch.Put(types::ReceiptKey(0, 2), "damaged").ok());
  for (std::uint64_t number = kLast - kDeleted; number < kLast; ++number)
    ASSERT_TRUE(batch.Delete(types::ReceiptKey(0, number)).ok());
  ASSERT_TRUE(batch.Put(types::ReceiptKey(0, kLast), receipt).ok());
  const Snapshot keeps_tombstones = db().GetSnapshot();
  ASSERT_TRUE(db().Write(batch).ok());

  InspectorClient get(*this);
  const std::string bounded = get("queues?examine=500");
  EXPECT_EQ(JsonField(bounded, "receipts_complete"), "false");
  EXPECT_EQ(Figures(bounded, "q", {"receipts"}), "1");
  const std::string complete = get("queues");
  EXPECT_THAT(complete, HasSubstr(R"("receipts_complete":true,"receipts_damaged":1,)"));
  EXPECT_EQ(Figures(complete, "q", {"receipts"}), "2");
}

SIM_TEST(InspectorQueuesTest, TheTableOfReturnsForgetsTheQueueWithTheOldestReturn) {
  service::ReturnsByQueue& returns = service().jobs.returns_by_queue;
  const auto key = [](char c) { return std::string(service::ReturnsByQueue::kBytesMax / 5, c); };
  InspectorClient get(*this);
  std::uint64_t now = 0;
  for (const char c : {'a', 'b', 'c', 'd', 'a'}) returns.Add(key(c), 2, ++now);
  EXPECT_EQ(JsonField(get("queues"), "returns_complete"), "true");
  returns.Add(key('e'), 1, ++now);
  const std::string reply = get("queues");
  EXPECT_EQ(JsonField(reply, "returns_complete"), "false");
  EXPECT_EQ(Figures(reply, key('a'), {"returns"}), "4");
  EXPECT_EQ(Figures(reply, key('b'), {"returns"}), "absent");
  EXPECT_EQ(Occurrences(reply, R"("key":)"), 4);
}

SIM_TEST(InspectorQueuesTest, AUserLearnsNothingOfQueuesThatItMayNotRead) {
  SelectQueues(*this, "rq,secret*");
  const std::string hash = *service::HashPassword("pw", 2);
  access.users = {{.name = "root", .password_hash = hash, .admin = true},
                  {"ops", hash, {"rq:queue:"}, {}}};
  server->ReplaceAccess(access);
  RespClient holder = Connect(), waiter = Connect();
  holder.Ask("AUTH root pw\n" + AddRqJob(NextSecond(*this)) +
             "\nRPUSH secret1 a\nRPUSH secret2 a\nLPOP secret2");
  waiter.Ask("AUTH root pw");
  waiter.Send("BLPOP rq:queue:b secret3 0");
  service().jobs.returns_by_queue.Add("secret4", 1, 0);
  Pass();
  InspectorClient get(*this);
  const std::string all = get("queues", "root:pw");
  EXPECT_EQ(NamesIn(all), "0:rq:queue:a 0:rq:queue:b 0:secret1 0:secret2 0:secret3 0:secret4 ");
  EXPECT_THAT(all, HasSubstr(R"({"job_queues":"rq,secret*","hold_ms":10000,"trust_close":true})"));
  EXPECT_EQ(Figures(all, "rq:queue:a", {"since"}), "enqueued");
  for (const std::string bound : {"limit=100", "limit=1", "examine=1"}) {
    const std::string pages = get.AllPages("queues?" + bound, "ops:pw");
    EXPECT_EQ(NamesIn(pages), "0:rq:queue:a 0:rq:queue:b ");
    EXPECT_THAT(pages, Not(HasSubstr("secret")));
    EXPECT_EQ(Figures(pages, "rq:queue:a", {"oldest_job"}), "null") << "rq:job:1 is not readable";
  }
}

SIM_TEST(InspectorQueuesTest, TheRawRecordsOfReceiptsAreDescribed) {
  SelectQueues(*this, "q*");
  RespClient holder = Connect();
  holder.Ask("SELECT 2\nZADD q 1 a 2 b\nZPOPMIN q 2");
  InspectorClient get(*this);
  EXPECT_THAT(get(R"(value?db=raw&key=\xff\xffq)"),
              HasSubstr(R"(the counter of receipts, whose latest number is 1","type":"string")"));
  EXPECT_THAT(get(R"(value?db=raw&key=\xff\xffq\x02\x00\x00\x00\x00\x00\x00\x00\x01)"),
              HasSubstr("receipt 1, which holds 2 jobs of the zset 'q' in database 2"));
  EXPECT_EQ(Occurrences(get(R"(keys?db=raw&prefix=\xff\xffq)"), R"("type":"string")"), 2);
  EXPECT_EQ(JsonField(get(R"(usage?db=raw&prefix=\xff\xffq)"), "keys"), "2");
  EXPECT_THAT(get("keys"), HasSubstr(R"("items":[])"));
}

}  // namespace
}  // namespace beachdb::server_test::inspector_queues_test
