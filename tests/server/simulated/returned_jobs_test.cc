// Tests how the jobs of unconfirmed receipts return to their queues.
#include <array>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "tests/server/simulated/collection_checks.h"
#include "tests/server/simulated/receipt_steps.h"
#include "types/receipt.h"

namespace beachdb::server_test::returned_jobs_test {
namespace {

// In these commands, {0} is the queue and {1} is an element. `take` removes the element a.
struct QueueKind {
  const char *add, *take, *read;
  const char* job;  // as `read` shows it
  std::string event;
};

std::array<QueueKind, 4> QueueKinds() {
  return {{{"RPUSH {0} {1}", "LPOP {0}", "LRANGE {0} 0 -1", R"("a")", "lpush"},
           {"LPUSH {0} {1}", "RPOP {0}", "LRANGE {0} 0 -1", R"("a")", "rpush"},
           {"SADD {0} {1}", R"(EVAL "redis.call('SREM', KEYS[1], 'a') return 'a'" 1 {0})",
            "SORT {0} ALPHA", R"("a")", "sadd"},
           {"ZADD {0} 1 {1}", "ZPOPMIN {0}", "ZRANGE {0} 0 -1 WITHSCORES", R"("a" "1")", "zadd"}}};
}

// Makes the server ignore closes, so that each pop of SimServer::Ask stays unconfirmed.
void UseStrictMode(SimServer& sim) {
  sim.settings.job_queues_trust_close = 0;
  UseJobQueues(sim);
}

std::string CommandOn(const std::string& queue, const std::string& form,
                      const std::string& argument = "") {
  return fmt::format(fmt::runtime(form), queue, argument);
}

struct Queue {
  QueueKind kind;
  std::string name;
  std::string history = {};
  std::string expiry_at_pop = {};  // as PEXPIRETIME shows it
  bool has_expired_since_pop = false;
};

// Makes one queue for each combination of a TTL, a remaining element and a change after the pop.
void PopAndChange(SimServer& sim, const QueueKind& kind, std::vector<Queue>& queues) {
  for (const std::string ttl : {"PERSIST {0}", "EXPIRE {0} 5", "EXPIRE {0} 1000"}) {
    for (const char* rest : {"PING", kind.add}) {
      for (const std::string change :
           {"PING", "PERSIST {0}", "EXPIRE {0} 5", "EXPIRE {0} 500", "EXPIRE {0} 2000", "DEL {0}",
            "RENAME {0} moved", "{1}", "DEL {0}\n{1}", "DEL {0}\n{1}\nEXPIRE {0} 500"}) {
        Queue queue{kind, fmt::format("q{}", queues.size())};
        const auto run = [&](const std::string& form, const std::string& argument = "") {
          const std::string lines = CommandOn(queue.name, form, argument);
          queue.history += lines + "\n";
          return sim.Ask(lines);
        };
        run(kind.add, "a");
        run(rest, "b");
        run(ttl);
        queue.expiry_at_pop = run("PEXPIRETIME {0}");
        queue.has_expired_since_pop = ttl == "EXPIRE {0} 5";
        run(kind.take);
        run(change, CommandOn(queue.name, kind.add, "c"));
        queues.push_back(queue);
      }
    }
  }
}

// Returns the queue's expiry time and elements after the return, given its state before it.
std::string ExpectedState(SimServer& sim, const Queue& queue) {
  const std::string expiry = sim.Ask("PEXPIRETIME " + queue.name);
  if (expiry == "-2" && queue.has_expired_since_pop) return "-2, []";
  if (expiry == "-2") return fmt::format("{}, [{}]", queue.expiry_at_pop, queue.kind.job);
  const std::string list = sim.Ask(CommandOn(queue.name, queue.kind.read));
  const std::string others = list.substr(1, list.size() - 2);
  return queue.kind.event == "rpush" ? fmt::format("{}, [{} {}]", expiry, others, queue.kind.job)
                                     : fmt::format("{}, [{} {}]", expiry, queue.kind.job, others);
}

SIM_TEST(ReturnedJobsTest, AnExistingQueueKeepsItsExpiryTimeAndAMissingOneGetsItsOldOne) {
  for (const std::uint64_t inline_elements : {128, 0}) {
    settings.inline_elements = inline_elements;
    UseStrictMode(*this);
    Ask("FLUSHALL");
    std::vector<Queue> queues;
    for (const QueueKind& kind : QueueKinds()) PopAndChange(*this, kind, queues);
    Pass(6000);
    std::vector<std::string> expected;
    expected.reserve(queues.size());
    for (const Queue& queue : queues) expected.push_back(ExpectedState(*this, queue));
    ASSERT_EQ(service().jobs.returned, 0u);
    Pass(kUntilReturnMs);
    auto state = expected.begin();
    for (const Queue& queue : queues) {
      ASSERT_EQ(Ask(CommandOn(queue.name, fmt::format("PEXPIRETIME {{0}}\n{}", queue.kind.read))),
                *state++)
          << queue.history;
    }
    EXPECT_EQ(service().jobs.returned, queues.size());
    EXPECT_EQ(Ask("BEACH.RECEIPTS LIST"), R"(["0" []])");
    ExpectSoundCollections(db());
  }
}

SIM_TEST(ReturnedJobsTest, EachKindOfReturnIsAnnouncedLikeAPushInItsOwnDatabase) {
  UseStrictMode(*this);
  for (const QueueKind& kind : QueueKinds()) {
    SCOPED_TRACE(kind.event);
    Ask("FLUSHALL\nCONFIG SET notify-keyspace-events Elsz\nSELECT 7\n" +
        CommandOn("q", kind.add, "a") + "\n" + CommandOn("q", kind.take));
    RespClient subscriber = Connect(), watcher = Connect(), caching = Connect();
    subscriber.Ask("PSUBSCRIBE *");
    watcher.Ask("SELECT 7\nWATCH q");
    caching.Ask("HELLO 3\nSELECT 7\nCLIENT TRACKING ON\nEXISTS q");
    EXPECT_EQ(subscriber.Read(),
              fmt::format(R"(["pmessage" "*" "__keyevent@7__:{}" "q"])", kind.event));
    EXPECT_EQ(caching.Read(), R"(>["invalidate" ["q"]])");
    EXPECT_EQ(watcher.Ask("MULTI\nEXEC"), "OK, nil");
    EXPECT_FALSE(subscriber.HasReply());
  }
  EXPECT_THAT(logged, HasSubstr("of 1 unconfirmed receipt to 'q' in database 7"));
}

SIM_TEST(ReturnedJobsTest, JobsThatAreTooLargeForOneStepReturnInTheirOrder) {
  UseStrictMode(*this);
  for (const char job : {'a', 'b', 'c', 'd', 'e'})
    Connect().AskWords({"RPUSH", "q", std::string(600'000, job)});
  for (int i = 0; i < 5; ++i) Ask("LPOP q");
  CutPower();
  Pass(kUntilReturnMs);
  std::string order;
  for (const Answer& job : Native().Call({"LRANGE", "q", "0", "-1"}).items)
    order += job.bytes.value_or("?").front();
  EXPECT_EQ(order, "abcde");
}

SIM_TEST(ReturnedJobsTest, ADamagedReceiptHoldsBackNoOtherAndReturnsOnceItIsRepaired) {
  for (const std::uint64_t damaged : {1, 5, 9}) {
    SCOPED_TRACE(damaged);  // It is the first, the second or the third receipt of its run.
    UseStrictMode(*this);
    Ask("DEL q\nRPUSH q a b c\nLPOP q\nLPOP q\nLPOP q");
    const std::string key = types::ReceiptKey(0, damaged);
    const std::string intact = db().Get(key).value().value();
    ASSERT_TRUE(db().Put(key, "junk").ok());
    Pass(kUntilReturnMs + 2000);
    EXPECT_EQ(Ask("LLEN q"), "2");
    ASSERT_TRUE(db().Put(key, intact).ok());
    Pass(3000);
    EXPECT_EQ(Ask("SORT q ALPHA"), R"(["a" "b" "c"])");
  }
}

SIM_TEST(ReturnedJobsTest, AReturnActsLikeAPushEvenAfterTheOptionIsCleared) {
  UseJobQueues(*this);
  RespClient lost = Connect();
  lost.Ask("RPUSH q a b\nLPOP q 2");
  Ask(R"(CONFIG SET job-queues "")");
  CutPower();
  RespClient watcher = Connect();
  RespClient subscriber = Connect();
  watcher.Ask("CONFIG SET notify-keyspace-events El\nWATCH q");
  subscriber.Ask("SUBSCRIBE __keyevent@0__:lpush");
  EXPECT_EQ(Ask("BLPOP q 30"), R"(["q" "a"])");
  EXPECT_EQ(watcher.Ask("MULTI\nEXEC"), "OK, nil");
  EXPECT_THAT(subscriber.Read(), HasSubstr(R"("q"])"));
}

SIM_TEST(ReturnedJobsTest, AReturnRespectsWhatHasHappenedToItsKey) {
  UseJobQueues(*this);
  std::vector<RespClient> lost;
  for (const char* commands :
       {"RPUSH qexpired a\nEXPIRE qexpired 5\nLPOP qexpired",
        "RPUSH qttl a\nEXPIRE qttl 100\nLPOP qttl",
        "RPUSH qnew a\nEXPIRE qnew 5\nLPOP qnew\nRPUSH qnew b",
        "ZADD qz 1 a\nZPOPMIN qz\nZADD qz 7 a", "RPUSH qtype a\nLPOP qtype\nSET qtype 1",
        "SELECT 1\nRPUSH q a\nLPOP q\nFLUSHDB"})
    lost.emplace_back(Connect()).Ask(commands);
  CutPower();
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("EXISTS qexpired\nTTL qttl\nTTL qnew\nLLEN qnew\nZSCORE qz a\nSELECT 1\nEXISTS q"),
            R"(0, 78, -1, 2, "7", OK, 0)");
  EXPECT_GT(service().jobs.failed_returns, 0u);
  EXPECT_THAT(logged, HasSubstr("'qtype': WRONGTYPE"));
  EXPECT_EQ(Ask("DEL qtype\nBLPOP qtype 3"), R"(1, ["qtype" "a"])");
}

SIM_TEST(ReturnedJobsTest, NeitherALongerHoldTimeNorAFailingReturnDelaysOtherReceipts) {
  UseJobQueues(*this);
  RespClient patient = Connect();
  patient.Ask("CONFIG SET job-queues-hold 1h\nRPUSH q2 a\nLPOP q2");
  Pass(2000);
  Ask("CONFIG SET job-queues-hold 10s");
  Pass(2000);
  for (const char* commands : {"SADD q a\nSPOP q", "RPUSH q a b\nLPOP q"}) {
    RespClient lost = Connect();
    lost.Ask(commands);
    ResetConnection(*this, std::move(lost));
  }
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LLEN q\nLLEN q2"), "2, 0");
}

SIM_TEST(ReturnedJobsTest, ThousandsOfReceiptsReturnInTheirOrder) {
  UseJobQueues(*this);
  std::vector<std::string> push = {"RPUSH", "q"};
  std::string pops = "BLPOP none 1";  // The server reads all pops before it answers one.
  for (int i = 0; i < 2500; ++i) {
    push.push_back(std::to_string(i));
    pops += "\nLPOP q";
  }
  RespClient lost = Connect();
  lost.AskWords(push);
  const std::string whole = Ask("LRANGE q 0 -1");
  lost.Send(pops);
  Pass(2000);
  CutPower();
  EXPECT_EQ(Ask("LLEN q"), "0");
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LRANGE q 0 -1"), whole);
}

}  // namespace
}  // namespace beachdb::server_test::returned_jobs_test
