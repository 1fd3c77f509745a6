// Tests which commands get receipts, what confirms them, and how their jobs return.
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "service/jobs/job_options.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {
namespace {

constexpr std::uint64_t kUntilReturnMs = 22'000;

void UseJobQueues(SimServer& sim) {
  sim.settings.job_queues = "q*";
  sim.CutPower();
}

// Closes the connection with an unread reply, which resets it.
void ResetConnection(SimServer& sim, RespClient client) {
  for (std::string_view ping = "PING\n"; !ping.empty();)
    ping.remove_prefix(*client.stream().Write(ping));
  sim.Pass();
}

TEST(JobQueuesOptionTest, EachEntrySelectsTheKeysOfItsLibrary) {
  const auto queues =
      service::JobQueues::Parse("celery, celery:mail,sidekiq,huey,rq,resque,key:a*,b:*");
  ASSERT_TRUE(queues.ok());
  for (const char* key :
       {"celery", "celery\006\0263", "mail", "queue:default", "schedule", "retry", "huey.redis.x",
        "huey.schedule.x", "rq:queue:x", "resque:queue:x", "a*", "b:1"})
    EXPECT_TRUE(queues->Matches(key)) << key;
  for (const char* key : {"", "celery-task-meta-1", "mails", "queues", "dead", "rq:job:1", "ab"})
    EXPECT_FALSE(queues->Matches(key)) << key;
  for (const char* text : {"sidekick", "jobs", "key:", "celery:", "rq,,huey"})
    EXPECT_FALSE(service::JobQueues::Parse(text).ok()) << text;
}

// ---- which commands get receipts ----------------------------------------------------------------

constexpr const char* kFillQueues =
    "FLUSHALL\nRPUSH ql a b c\nZADD qz 1 a 2.5 b inf c\nSADD qs 1 2 3\nRPUSH other a";
constexpr const char* kReadQueues =
    "LRANGE ql 0 -1\nZRANGE qz 0 -1 WITHSCORES\nSMEMBERS qs\nLLEN other";

std::string InScript(const std::string& body) {
  return "EVAL \"local r = redis.call " + body + "\" 3 ql qz qs";
}

SIM_TEST(ReceiptsTest, AllThatACommandHasTakenReturnsAfterAPowerCut) {
  UseJobQueues(*this);
  const std::vector<std::string> commands = {
      "LPOP ql",
      "RPOP ql 2",
      "LPOP ql 9",
      "LPOP ql\nLPOP ql\nRPOP ql",
      "BLPOP none ql 0",
      "BRPOP ql 0",
      "LMPOP 1 ql LEFT COUNT 2",
      "BLMPOP 0 1 ql RIGHT",
      "ZPOPMIN qz",
      "ZPOPMAX qz 9",
      "BZPOPMIN qz 0",
      "BZPOPMAX qz 0",
      "ZMPOP 1 qz MAX COUNT 2",
      "BZMPOP 0 1 qz MIN",
      "SPOP qs",
      "SPOP qs 2",
      "SPOP qs 9",
      InScript("return {r('LPOP', 'ql'), {r('LPOP', 'ql')}}"),
      InScript("r('LTRIM', 'ql', 2, -1) return {'a', 'b'}"),
      InScript("r('LTRIM', 'ql', 0, 0) return {'b', 'c'}"),
      InScript("r('LTRIM', 'ql', 9, -1) return {'a', 'b', 'c'}"),
      InScript("r('DEL', 'none') r('ZREM', 'qz', 'b', 'none') return 'b'"),
      InScript("r('ZREMRANGEBYSCORE', 'qz', 0, 3) return {'b', 'a'}"),
      InScript("r('ZREMRANGEBYRANK', 'qz', 0, -1) return {'a', 'b', 'c'}"),
      InScript("r('SREM', 'qs', 2, 7) return '2'")};
  for (const std::uint64_t inline_elements : {128, 0}) {
    settings.inline_elements = inline_elements;
    const std::string select = inline_elements == 0 ? "SELECT 15\n" : "";
    for (const std::string& command : commands) {
      SCOPED_TRACE(select + command);
      Ask(select + kFillQueues);
      const std::string whole = Ask(select + kReadQueues);
      RespClient worker = Connect();
      worker.Ask(select + command);
      CutPower();
      EXPECT_NE(Ask(select + kReadQueues), whole);
      Pass(kUntilReturnMs);
      CutPower();
      EXPECT_EQ(Ask(select + kReadQueues), whole);
    }
  }
}

SIM_TEST(ReceiptsTest, MovesTransactionsAndCleanupsGetNoReceipt) {
  UseJobQueues(*this);
  const std::vector<std::string> commands = {
      "BLPOP other 0",
      "LMOVE ql other LEFT LEFT",
      "MULTI\nLPOP ql\nEXEC",
      "LTRIM ql 1 -1",
      "ZREM qz a",
      "MULTI\n" + InScript("return r('LPOP', 'ql')") + "\nEXEC",
      InScript("r('LPOP', 'ql') return 'another'"),
      InScript("return r('LPOP', 'ql', 2)[1]"),
      InScript("return {err = r('LPOP', 'ql')}"),
      InScript("r('INCR', 'n') return r('LPOP', 'ql')"),
      InScript("r('SADD', 'taken', r('LPOP', 'ql')) return 'a'"),
      InScript("return {r('LPOP', 'ql'), r('RPOP', 'ql')}"),
      InScript("return {r('LPOP', 'ql'), r('SPOP', 'qs')}"),
      InScript("r('LTRIM', 'ql', 1, 1) return {'a', 'c'}")};
  for (const std::string& command : commands) {
    Ask(kFillQueues);
    const std::string whole = Ask(kReadQueues);
    Ask(command);
    EXPECT_NE(Ask(kReadQueues), whole) << command;
    ASSERT_EQ(service().jobs.written + service().jobs.omitted, 0u) << command;
  }
  EXPECT_THAT(logged, HasSubstr("the key 'other', which gets no receipts"));
}

SIM_TEST(ReceiptsTest, APopBeyondTheLimitSucceedsAndIsCounted) {
  UseJobQueues(*this);
  std::vector<std::string> push(1003, "x");
  push[0] = "RPUSH";
  push[1] = "q";
  Client client = Native();
  for (int i = 0; i < 100; ++i) Connect().AskWords(push);
  EXPECT_EQ(client.Call({"LPOP", "q", "100001"}).items.size(), 100'001u);
  EXPECT_EQ(service().jobs.omitted, 1u);
  EXPECT_THAT(logged, HasSubstr("jobs of 'q' were taken without a receipt"));
}

SIM_TEST(ReceiptsTest, APopThatRunsAgainHasOneTicket) {
  UseJobQueues(*this);
  Ask("RPUSH q a b");
  FailBatches();
  RespClient worker = Connect();
  EXPECT_EQ(worker.Ask("LPOP q"), R"("a")");
  EXPECT_EQ(failed_batches, 1u);
  EXPECT_EQ(service().jobs.open, 1u);
}

// ---- confirming ---------------------------------------------------------------------------------

SIM_TEST(ReceiptsTest, OnlyTheNextRequestOfTheSameKindOrQuitConfirms) {
  UseJobQueues(*this);
  const std::string script = InScript("return r('LPOP', 'ql')");
  const struct {
    std::string takes, next;
    bool confirms;
  } kCases[] = {{"LPOP ql", "LPOP ql", true},
                {"LPOP ql", "BRPOP none q2 0.01", true},
                {"LPOP ql", "QUIT", true},
                {"LPOP ql", "LPOP other", false},
                {"LPOP ql", "GET a\nSET a 1\nLLEN ql", false},
                {"LPOP ql", "MULTI\nLPOP ql\nEXEC", false},
                {"LPOP ql", script, false},
                {script, script, true},
                {script, "QUIT", true},
                {script, "LPOP ql", false},
                {script, "EVAL return 1 q2", false}};
  for (const auto& [takes, next, confirms] : kCases) {
    Ask("FLUSHALL\nRPUSH ql a");
    RespClient worker = Connect();
    EXPECT_EQ(worker.Ask(takes), R"("a")");
    worker.Ask(next);
    Pass();
    CutPower();
    Pass(kUntilReturnMs);
    EXPECT_EQ(Ask("LLEN ql"), confirms ? "0" : "1") << takes << ", then " << next;
  }
}

SIM_TEST(ReceiptsTest, APopThatWasReadBeforeTheReplyConfirmsNothing) {
  UseJobQueues(*this);
  RespClient worker = Connect();
  worker.Send("BLPOP q 0");
  Pass();
  worker.Send("BLPOP q2 1\nCLIENT ID\nLPOP q");
  Pass();
  Ask("RPUSH q a");
  Pass();
  worker.Send("PING").Read(5);
  ResetConnection(*this, std::move(worker));
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LLEN q"), "1");
}

SIM_TEST(ReceiptsTest, TheHoldTimeConfirmsOnlyAReplyThatHasArrivedInFull) {
  UseJobQueues(*this);
  settings.idle_timeout = 2 * service::kSecond;
  Connect().AskWords({"RPUSH", "q", "small", std::string(1u << 20, 'x')});
  RespClient busy = Connect();
  RespClient stuck = Connect();
  EXPECT_EQ(busy.Ask("LPOP q"), R"("small")");
  stuck.Send("LPOP q");
  Pass(9900);
  EXPECT_EQ(service().jobs.confirmed, 0u);
  Pass(8000);
  EXPECT_EQ(service().jobs.confirmed, 1u);
  EXPECT_EQ(Ask("LLEN q"), "0");
  Pass(3000);
  EXPECT_EQ(Ask("LLEN q\nLPOS q small"), "1, nil");
  stuck.Read();
  Pass(1100);
  EXPECT_EQ(service().jobs.late, 1u);
}

SIM_TEST(ReceiptsTest, ACloseConfirmsOnlyIfItIsCleanAndTrusted) {
  UseJobQueues(*this);
  Ask("RPUSH q clean reset unread");
  EXPECT_EQ(Ask("LPOP q"), R"("clean")");
  RespClient reset = Connect();
  reset.Ask("LPOP q");
  ResetConnection(*this, std::move(reset));
  {
    RespClient unread = Connect();  // It acts like redis-py after a timeout.
    log.HoldTurns();
    unread.Send("LPOP q");
    log.Release();
    Pass();
    unread.stream().EndWriting();
    Pass(500);
  }
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("SORT q ALPHA"), R"(["reset" "unread"])");
  Pass();
  EXPECT_EQ(service().metrics.connections, 0u);

  settings.job_queues_trust_close = 0;
  CutPower();
  Ask("LPOP q");
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LLEN q"), "2");
}

SIM_TEST(ReceiptsTest, ACloseConfirmsAJobOfRqOnlyIfItWasStarted) {
  Ask("CONFIG SET job-queues rq\nRPUSH rq:queue:a first started second dropped");
  for (const bool starts_last : {true, false}) {
    RespClient worker = Connect();
    for (const bool starts : {true, starts_last}) {
      worker.Ask("BLPOP rq:queue:a 1");
      worker.Ask(starts ? "MULTI\nZADD rq:wip:a 1 job\nEXEC" : "HGETALL rq:job:dropped");
    }
  }
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LRANGE rq:queue:a 0 -1"), R"(["dropped"])");
}

SIM_TEST(ReceiptsTest, AClientThatGivesUpOnALaterRequestConfirmsNothing) {
  UseJobQueues(*this);
  Ask("RPUSH q a");
  for (const std::uint64_t patience_ms : {2000, 15'000}) {
    log.HoldBarriers();
    std::optional worker(Connect());
    EXPECT_EQ(worker->Ask("LPOP q"), R"("a")");
    worker->Send("GET revoked");
    Pass(patience_ms);
    worker.reset();
    Pass(kUntilReturnMs);
    log.Release();
    EXPECT_EQ(Ask("LLEN q"), "1") << patience_ms;
  }
}

SIM_TEST(ReceiptsTest, ARefusedRequestMakesTheConnectionsJobReturn) {
  UseJobQueues(*this);
  Ask("RPUSH q a b");
  settings.deadline = 100 * service::kMillisecond;
  RespClient worker = Connect();
  Client native = Native();
  worker.Ask("LPOP q");
  EXPECT_EQ(native.Call({"LPOP", "q"}).bytes, "b");
  log.HoldBarriers();
  EXPECT_THAT(worker.Ask("GET revoked"), StartsWith("-LOADING TRYAGAIN the deadline"));
  EXPECT_EQ(worker.Ask("LPOP q"), "nil");
  EXPECT_EQ(native.Call({"GET", "revoked"}).status.error().code(), Code::kBusy);
  log.Release();
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LLEN q"), "2");
}

SIM_TEST(ReceiptsTest, AFailedWriteOnAnotherConnectionOverridesACloseAndASchedulersNextScript) {
  UseJobQueues(*this);
  Ask("RPUSH ql a\nZADD qz 1 a");
  settings.deadline = 100 * service::kMillisecond;
  const std::string script = InScript("return r('ZPOPMIN', 'qz')");
  std::optional worker(Connect());
  RespClient scheduler = Connect();
  worker->Ask("LPOP ql");
  scheduler.Ask(script);
  log.HoldTurns();
  EXPECT_EQ(Ask("RPUSH q2 a\nPING"), "(closed)") << "the outcome is unknown";
  log.Release();
  worker.reset();
  EXPECT_EQ(scheduler.Ask(script), "[]");
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("EXISTS ql qz"), "2");
}

SIM_TEST(ReceiptsTest, AValueThatLooksLikeARefusalIsNotOne) {
  UseJobQueues(*this);
  RespClient worker = Connect();
  const std::string job =
      "\r\n-TRYAGAIN a\r\n-UNKNOWN the write may or may not have been applied: ";
  worker.AskWords({"RPUSH", "q", job});
  EXPECT_EQ(worker.Ask("LPOP q"), '"' + job + '"');
  EXPECT_EQ(service().jobs.open, 1u);
}

SIM_TEST(ReceiptsTest, APopWithoutAReplyIsFinal) {
  UseJobQueues(*this);
  Ask("RPUSH q a");
  RespClient client = Connect();
  client.Send("CLIENT REPLY OFF\nLPOP q");
  Pass();
  CutPower();
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LLEN q"), "0");
}

SIM_TEST(ReceiptsTest, AConfirmationOutlastsAPauseAStallAndADiskError) {
  UseJobQueues(*this);
  Ask("RPUSH q a b c");
  RespClient worker = Connect();
  worker.Ask("LPOP q");
  Ask("CLIENT PAUSE 30000 WRITE");
  Pass(31'000);
  worker.Ask("LPOP q");
  log.HoldTurns();
  Pass(60'000);
  log.Release();
  worker.Ask("LPOP q");
  Pass();
  FailBatches(2);
  worker.Ask("QUIT");
  Pass(kUntilReturnMs);
  EXPECT_EQ(failed_batches, 2u);
  EXPECT_EQ(service().jobs.confirmed, 3u);
  EXPECT_EQ(service().jobs.returned, 0u);
}

SIM_TEST(ReceiptsTest, TheTicketsOfAConnectionStayWithinItsWindow) {
  UseJobQueues(*this);
  settings.connection_window = 64u << 10;
  const std::string key(8000, 'q');
  RespClient client = Connect();
  for (int i = 0; i < 20; ++i) {
    // A script on another key confirms nothing.
    client.AskWords({"RPUSH", key + std::to_string(i), "a"});
    EXPECT_EQ(client.AskWords(
                  {"EVAL", "return redis.call('LPOP', KEYS[1])", "1", key + std::to_string(i)}),
              R"("a")");
    EXPECT_LE(service().jobs.open, 5u);
  }
  Pass(kUntilReturnMs);
  EXPECT_EQ(service().jobs.confirmed, 20u);
}

SIM_TEST(ReceiptsTest, AGracefulStopConfirmsAllReceiptsBeforeDockerWouldKillIt) {
  UseJobQueues(*this);
  Ask("RPUSH ql a b c d");
  const std::string script = InScript("return r('LPOP', 'ql')");
  RespClient busy = Connect();
  RespClient quick = Connect();
  RespClient scheduler = Connect();
  busy.Ask("LPOP ql");
  quick.Ask("LPOP ql");
  scheduler.Ask(script);
  const std::uint64_t began = world.clock().MonotonicNanos();
  const auto stop = world.scheduler().Spawn("stop", [this] { EXPECT_TRUE(server->Stop().ok()); });
  Pass(100);
  EXPECT_EQ(quick.Ask("BLPOP ql 1"), "nil");
  EXPECT_EQ(scheduler.Ask(script), RespClient::kClosed);
  world.scheduler().Join(stop);
  EXPECT_LT(world.clock().MonotonicNanos() - began, 7 * service::kSecond);
  CutPower();
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LRANGE ql 0 -1"), R"(["d"])");
}

SIM_TEST(ReceiptsTest, AGracefulStopLetsASchedulerPassItsJobOnAndKeepsItsSharedConnectionOpen) {
  UseJobQueues(*this);
  Ask("ZADD qz 1 a");
  RespClient scheduler = Connect();
  scheduler.Ask(InScript("return r('ZPOPMIN', 'qz')"));
  scheduler.Send("BLPOP ql 60");
  Pass();
  const auto stop = world.scheduler().Spawn("stop", [this] { EXPECT_TRUE(server->Stop().ok()); });
  EXPECT_EQ(scheduler.Read(), "nil");
  EXPECT_EQ(scheduler.AskWords({"EVAL", "return redis.call('RPUSH', KEYS[1], 'a')", "1", "ql"}),
            "1");
  world.scheduler().Join(stop);
  CutPower();
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LLEN ql\nZCARD qz"), "1, 0");
}

SIM_TEST(ReceiptsTest, AStallOfTheServerDoesNotCountAsHoldTime) {
  UseJobQueues(*this);
  Ask("RPUSH q a");
  std::optional worker(Connect());
  worker->Ask("LPOP q");
  next_log_line_ms = 12'000;
  RespClient admin = Connect();
  admin.Send("CONFIG SET slow-request 1h");  // The reactor logs the change.
  Pass();
  worker->Send("GET revoked");
  Pass(5000);
  worker.reset();
  Pass(kUntilReturnMs + 12'000);
  EXPECT_EQ(Ask("LLEN q"), "1");
}

// ---- returning ----------------------------------------------------------------------------------

SIM_TEST(ReceiptsTest, AReturnActsLikeAPushEvenAfterTheOptionIsCleared) {
  UseJobQueues(*this);
  RespClient lost = Connect();
  lost.Ask("RPUSH q a b\nLPOP q 2");
  settings.job_queues = "";
  CutPower();
  RespClient watcher = Connect();
  RespClient subscriber = Connect();
  watcher.Ask("CONFIG SET notify-keyspace-events El\nWATCH q");
  subscriber.Ask("SUBSCRIBE __keyevent@0__:lpush");
  EXPECT_EQ(Ask("BLPOP q 30"), R"(["q" "a"])");
  EXPECT_EQ(watcher.Ask("MULTI\nEXEC"), "OK, nil");
  EXPECT_THAT(subscriber.Read(), HasSubstr(R"("q"])"));
}

SIM_TEST(ReceiptsTest, AReturnRespectsWhatHasHappenedToItsKey) {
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

SIM_TEST(ReceiptsTest, NeitherALongerHoldTimeNorAFailingReturnDelaysOtherReceipts) {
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

SIM_TEST(ReceiptsTest, ThousandsOfReceiptsReturnInTheirOrder) {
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
}  // namespace beachdb::server_test
