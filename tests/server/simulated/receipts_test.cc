// Tests which commands get receipts, and what confirms them.
#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "service/jobs/job_options.h"
#include "tests/server/simulated/receipt_steps.h"

namespace beachdb::server_test {
namespace {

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
  for (const char* text : {"sidekick", "jobs", "key:", "celery:", "rq,,huey", "off,rq"})
    EXPECT_FALSE(service::JobQueues::Parse(text).ok()) << text;
}

TEST(JobQueuesOptionTest, ANameIsLiteralAndAnEntryWithAWildcardIsAPattern) {
  const struct {
    const char *text, *selected, *other;
  } kCases[] = {{"key:a?", "a?", "ab"},
                {"key:[ab]", "[ab]", "a"},
                {"key:a\\b", "a\\b", "ab"},
                {"key:a:b", "a:b", "b"},
                {" key:a , rq ", "a", "a "},
                {"a?", "ab", "abc"},
                {"[ab]", "b", "[ab]"},
                {"celery:*", "celery:mail", "mail"},
                {"celery:a", "a\006\0269", "celery"}};
  for (const auto& [text, selected, other] : kCases) {
    const auto queues = service::JobQueues::Parse(text);
    ASSERT_TRUE(queues.ok()) << text;
    EXPECT_TRUE(queues->Matches(selected)) << text;
    EXPECT_FALSE(queues->Matches(other)) << text;
  }
  EXPECT_TRUE(service::JobQueues::Parse(std::string(4095, 'q') + "*").ok());
  EXPECT_FALSE(service::JobQueues::Parse(std::string(4096, 'q') + "*").ok());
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
      InScript("return {r('RPOP', 'ql'), r('RPOP', 'ql', 2)}"),
      InScript("return {r('ZPOPMIN', 'qz'), r('ZPOPMAX', 'qz')}"),
      InScript("r('PUBLISH', 'news', 1) r('LPOP', 'none') return r('LPOP', 'ql')"),
      InScript("redis.pcall('INCR', 'ql') return r('LPOP', 'ql')"),
      InScript("r('SREM', 'qs', 2, 7) return '2'")};
  for (const std::uint64_t inline_elements : {128, 0}) {
    settings.inline_elements = inline_elements;
    const std::string select = inline_elements == 0 ? "SELECT 15\n" : "";
    for (const std::string& command : commands) {
      SCOPED_TRACE(select + command);
      Ask(select + kFillQueues);
      const std::string whole = Ask(select + kReadQueues);
      RespClient worker = Connect();
      // If the network delayed a pop until the previous one had its reply, it would confirm that.
      const std::string lines = select + command;
      log.HoldTurns();
      worker.Send(lines);
      Pass();
      log.Release();
      worker.Read(1 + static_cast<int>(std::ranges::count(lines, '\n')));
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
      InScript("return {r('LPOP', 'ql'), r('LPOP', 'other')}"),
      InScript("return {r('LPOP', 'other'), r('LPOP', 'ql')}"),
      InScript("return {r('LPOP', 'ql'), r('EXPIRE', 'ql', 999)}"),
      InScript("return {r('LPOP', 'ql'), r('RPUSH', 'ql', 'a')}"),
      InScript("r('LPOP', 'ql', 2) return {'a', 'a'}"),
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
                {"LPOP ql", "ZMPOP 2 none qz MIN", true},
                {"LPOP ql", "SPOP qs", true},
                {"LPOP ql", "CONFIG SET job-queues key:other\nLPOP ql", true},
                {"LPOP ql", "QUIT", true},
                {"LPOP ql", "LPOP", false},
                {"LPOP ql", "RESET", false},
                {"LPOP ql", "LPOP other", false},
                {"LPOP ql", "GET a\nSET a 1\nLLEN ql", false},
                {"LPOP ql", "MULTI\nLPOP ql\nEXEC", false},
                {"LPOP ql", script, false},
                {script, script, true},
                {script, "QUIT", true},
                {script, "EVAL return 2 other ql", true},
                {script, "LPOP ql", false},
                {script, "EVAL_RO return 1 ql", false},
                {script, "SELECT 1\n" + script, false},
                {script, "MULTI\n" + script + "\nEXEC", false},
                {script, "EVAL return 1 q2", false}};
  for (const std::string select : {"SELECT 0\n", "SELECT 15\n"}) {
    for (const auto& [takes, next, confirms] : kCases) {
      RespClient worker = Connect();
      worker.Ask(select + "CONFIG SET job-queues q*\nFLUSHALL\nRPUSH ql a");
      EXPECT_EQ(worker.Ask(takes), R"("a")");
      worker.Ask(next);
      Pass();
      CutPower();
      Pass(kUntilReturnMs);
      EXPECT_EQ(Ask(select + "LLEN ql"), confirms ? "OK, 0" : "OK, 1")
          << select << takes << ", then " << next;
    }
  }
}

SIM_TEST(ReceiptsTest, QuitTheHoldTimeAndACloseEachConfirmAllReceiptsOfTheConnectionOnce) {
  constexpr std::uint64_t kPops = 600;  // One BEACH.CONFIRM cannot take them all.
  std::string lines = "PING";
  for (const std::string select : {"\nSELECT 0", "\nSELECT 9"}) {
    lines += select + "\nRPUSH ql a\n" + InScript("return r('LPOP', 'ql')");
    for (std::uint64_t i = 0; i < kPops; ++i) lines += "\nRPUSH q a\nLPOP q";
  }
  for (const std::string event : {"quit", "hold", "close"}) {
    SCOPED_TRACE(event);
    UseJobQueues(*this);
    std::optional worker(Connect());
    worker->Ask(lines);
    ASSERT_GT(service().jobs.open, kPops);
    if (event == "quit") worker->Ask("QUIT");
    if (event != "hold") worker.reset();
    Pass(kUntilReturnMs);
    EXPECT_EQ(service().jobs.confirmed, 2 * (kPops + 1));
    EXPECT_EQ(service().jobs.returned + service().jobs.late + service().jobs.open, 0u);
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
  Ask("RPUSH q clean reset unread early");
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
  {
    RespClient early = Connect();  // It closes its side before the reply, and then reads that.
    log.HoldTurns();
    early.Send("LPOP q");
    Pass();
    early.stream().EndWriting();
    Pass();
    log.Release();
    EXPECT_EQ(early.Read(), R"("early")");
  }
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("SORT q ALPHA"), R"(["early" "reset" "unread"])");
  Pass();
  EXPECT_EQ(service().metrics.connections, 0u);

  settings.job_queues_trust_close = 0;
  CutPower();
  Ask("LPOP q");
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LLEN q"), "3");
}

SIM_TEST(ReceiptsTest, ACloseLeavesOnlyTheJobThatRqHasNotStarted) {
  Ask("CONFIG SET job-queues rq\nRPUSH rq:queue:a first started second dropped");
  for (const auto& jobs : {std::array{"first", "started"}, std::array{"second", "dropped"}}) {
    RespClient worker = Connect();
    for (const std::string job : jobs) {
      worker.Ask("BLPOP rq:queue:a 1");
      worker.Ask(job != "dropped" ? "MULTI\nHSET rq:job:" + job + " status started\nEXEC"
                                  : "HGETALL rq:job:x");
    }
  }
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LRANGE rq:queue:a 0 -1"), R"(["dropped"])");
}

SIM_TEST(ReceiptsTest, OnlyItsStatusStartsAJobOfRqAndALaterResetDoesNotMatter) {
  const struct {
    const char *request, *trusts_close;
    bool confirms;
  } kCases[] = {{"HSET rq:job:job status started", "yes", true},
                {"hset rq:job:job status started", "yes", true},
                {"HSET rq:job:job status started", "no", true},
                {"ZADD rq:wip:a 1 job", "yes", false},
                {"HSET rq:job:job status queued", "yes", false}};
  for (const auto& [request, trusts_close, confirms] : kCases) {
    for (const bool resets : {false, true}) {
      Ask(std::string("CONFIG SET job-queues rq job-queues-trust-close ") + trusts_close);
      {
        RespClient worker = Connect();
        worker.Ask("RPUSH rq:queue:a job\nLPOP rq:queue:a");
        worker.Ask(request);
        for (std::string_view ping = resets ? "PING\n" : ""; !ping.empty();)
          ping.remove_prefix(*worker.stream().Write(ping));
        Pass();
        worker.stream().EndWriting();
        Pass(100);
      }
      Pass(kUntilReturnMs);
      EXPECT_EQ(Ask("DEL rq:queue:a"), confirms ? "0" : "1")
          << request << ", trust: " << trusts_close << ", reset: " << resets;
    }
  }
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
  worker.Ask("INCR pops\nLPOP q");  // After this write, a refusal leaves the connection open.
  EXPECT_EQ(native.Call({"LPOP", "q"}).bytes, "b");
  log.HoldBarriers();
  EXPECT_THAT(worker.Ask("GET revoked"), StartsWith("-TRYAGAIN the deadline"));
  EXPECT_EQ(worker.Ask("LPOP q"), "nil");
  EXPECT_EQ(native.Call({"GET", "revoked"}).status.error().code(), Code::kBusy);
  log.Release();
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LLEN q"), "2");
}

SIM_TEST(ReceiptsTest, AFailedPushOnAnotherConnectionOverridesASchedulersNextScriptButNoClose) {
  UseJobQueues(*this);
  Ask("RPUSH ql a\nZADD qz 1 a");
  settings.deadline = 100 * service::kMillisecond;
  const std::string script = InScript("return r('ZPOPMIN', 'qz')");
  std::optional worker(Connect());
  RespClient scheduler = Connect();
  worker->Ask("LPOP ql");
  scheduler.Ask(script);
  log.HoldTurns();
  EXPECT_THAT(Ask("RPUSH q2 a"), StartsWith("-UNKNOWN"));
  log.Release();
  worker.reset();
  EXPECT_EQ(scheduler.Ask(script), "[]");
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("EXISTS ql\nEXISTS qz"), "0, 1");
}

SIM_TEST(ReceiptsTest, OnlyAFailedPushToAJobQueueOverridesTheNextRequestAndOnlyOfAScheduler) {
  UseJobQueues(*this);
  settings.deadline = 100 * service::kMillisecond;
  const std::string scheduler = InScript("return r('ZPOPMIN', 'qz')");
  for (const std::string failed : {"RPUSH q2 a", "RPUSH other a", "LPOP q3"}) {
    for (const std::string& takes :
         {scheduler, InScript("return r('LPOP', 'ql')"), std::string("ZPOPMIN qz")}) {
      Ask("FLUSHALL\nRPUSH ql a\nZADD qz 1 a");
      RespClient worker = Connect();
      worker.Ask(takes);
      log.HoldTurns();
      EXPECT_THAT(Ask(failed), StartsWith(failed == "LPOP q3" ? RespClient::kClosed : "-UNKNOWN"));
      log.Release();
      worker.Ask(takes);
      Pass(kUntilReturnMs);
      EXPECT_EQ(Ask("EXISTS ql qz"), takes == scheduler && failed == "RPUSH q2 a" ? "2" : "1")
          << takes << ", then " << failed;
    }
  }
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
  EXPECT_EQ(quick.Ask("BLPOP ql 1"), RespClient::kClosed) << "the list is not empty";
  EXPECT_LT(world.clock().MonotonicNanos() - began, 3 * service::kSecond);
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

}  // namespace
}  // namespace beachdb::server_test
