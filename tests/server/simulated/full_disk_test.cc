// Tests that workers can drain a full disk, and that a backlog of jobs leaves them space to do so.
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "service/write/low_space.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test::full_disk_test {
namespace {

constexpr const char* kFill =
    "FLUSHALL\nRPUSH ql a b c d\nZADD qz 0 a 0 b 0 c 1 d\nSADD qs a b c\nHSET h a 1 b 2\n"
    "XADD x 1 f v\nXADD x 2 f v\nXADD x 3 f v\nXGROUP CREATE x g 0\n"
    "XREADGROUP GROUP g c COUNT 2 STREAMS x >\nEXPIRE ql 9999\nJSON.SET j $ [[1,2,3],4,5,6]";
constexpr const char* kRead =
    "LRANGE ql 0 -1\nZRANGE qz 0 -1\nSCARD qs\nHMGET h a b\nXLEN x\nXINFO GROUPS x\nEXISTS to\n"
    "JSON.GET j";
constexpr const char* kScheduler = R"(EVAL "redis.call('ZREM', 'qz', 'a') return 'a'" 1 qz)";

// Makes the engine accept only deletions, although the disk reports free space, as with a quota.
void ExhaustQuota(SimServer& sim) {
  sim.CutPower();
  sim.fs.Inject({.ops = {FileOp::kAllocate}, .name = "RESERVE", .code = Code::kNoSpace});
  sim.Ask("DEL nothing\nBEACH.DELRANGE y z\nBEACH.FLUSH\nBEACH.DELRANGE y z");
  ASSERT_THAT(sim.Ask("SET new 1"), HasSubstr("TRYAGAIN no space"));
}

void GuardQueues(SimServer& sim) {
  sim.settings.job_queues = "q*";
  sim.CutPower();
}

SIM_TEST(FullDiskTest, EachRemovalHasItsUsualEffect) {
  const std::vector<std::string> removals = {
      "LPOP ql\nRPOP ql\nLMPOP 1 ql LEFT",
      "BLPOP ql 0\nBRPOP ql 0\nBLMPOP 0 1 ql LEFT",
      "LMOVE ql to LEFT LEFT\nRPOPLPUSH ql to\nBLMOVE ql ql LEFT RIGHT 0\nBRPOPLPUSH ql to 0",
      "LREM ql 0 b\nLTRIM ql 1 -1\nHDEL h a\nSREM qs a\nSMOVE qs to b",
      "ZPOPMIN qz\nZPOPMAX qz\nZMPOP 1 qz MIN\nHGETDEL h FIELDS 1 a",
      "BZPOPMIN qz 0\nBZPOPMAX qz 0\nBZMPOP 0 1 qz MIN",
      "ZREMRANGEBYSCORE qz 1 1\nZREMRANGEBYLEX qz [a [a\nZREMRANGEBYRANK qz 0 0",
      "XACK x g 1\nXDEL x 1\nXACKDEL x g IDS 1 2\nXREADGROUP GROUP g d STREAMS x >",
      "XCLAIM x g d 0 1\nXAUTOCLAIM x g e 0 0\nXGROUP DELCONSUMER x g e",
      "XNACK x g FAIL IDS 1 1\nXPENDING x g",
      "XREADGROUP GROUP g d CLAIM 999999 STREAMS x >",
      "XDELEX x IDS 1 2\nXTRIM x MAXLEN 1\nXGROUP DESTROY x g",
      "JSON.ARRPOP j\nJSON.ARRTRIM j [0] 1 1\nJSON.CLEAR j [1]\nJSON.DEL j [2]\nJSON.FORGET j [0]",
      "MULTI\nLPOP ql\nZREM qz b\nDEL h\nEXEC",
      R"lua(EVAL "redis.call('SPOP', 'qs') return redis.call('LPOP', 'ql')" 0)lua"};
  for (const std::uint64_t inline_elements : {128u, 0u}) {
    settings.inline_elements = inline_elements;
    for (const std::string& removal : removals) {
      Ask(kFill);
      const std::string usual = Ask(removal + "\n" + kRead);
      ASSERT_THAT(usual, testing::Not(HasSubstr("-ERR")));
      Ask(std::string(kFill) + "\nSCRIPT FLUSH");
      ExhaustQuota(*this);
      EXPECT_EQ(Ask(removal + "\n" + kRead), usual) << removal;
      fs.Heal();
    }
  }
}

SIM_TEST(FullDiskTest, ARepeatedMessageStillGetsItsId) {
  const std::string id = Ask("XADD x IDMP p 1 * f v");
  ExhaustQuota(*this);
  EXPECT_EQ(Ask("XADD x IDMP p 1 * f v"), id);
  EXPECT_THAT(Ask("XADD x IDMP p 2 * f v"), HasSubstr("-TRYAGAIN no space"));
}

SIM_TEST(FullDiskTest, ARemovalAdmitsNoNewDataBesideIt) {
  Ask(kFill);
  ExhaustQuota(*this);
  const std::string before = Ask(kRead);
  for (const char* write :
       {"MULTI\nLPOP ql\nSET to 1\nEXEC", "XGROUP CREATE x h 0", "SCRIPT LOAD return",
        "EVAL return 0", R"lua(EVAL "redis.call('LPOP', 'ql') redis.call('RPUSH', 'to', 1)" 0)lua"})
    EXPECT_THAT(Ask(write), HasSubstr("-TRYAGAIN no space")) << write;
  EXPECT_EQ(Ask(kRead), before);
  EXPECT_THAT(Ask("LPOP ql\nSET to 1"), StartsWith(R"("a", -TRYAGAIN no space)"));
  EXPECT_THAT(Ask("LPOP ql\nINFO engine"), HasSubstr("the disk is full"));
}

SIM_TEST(FullDiskTest, EvictionGoesOn) {
  Ask(kFill);
  ExhaustQuota(*this);
  ASSERT_EQ(Ask("CONFIG SET maxmemory 1 maxmemory-policy allkeys-lru maxmemory-databases 0"), "OK");
  Pass(100);
  EXPECT_EQ(Ask("DBSIZE"), "0");
}

SIM_TEST(FullDiskTest, TheSweeperRemovesExpiredFields) {
  Ask("HSET h kept 1\nHSETEX h PX 3000 FIELDS 1 a 1");
  ExhaustQuota(*this);
  RespClient subscriber = Connect();
  subscriber.Ask("CONFIG SET notify-keyspace-events Eh\nSUBSCRIBE __keyevent@0__:hexpired");
  Pass(6000);
  EXPECT_TRUE(subscriber.HasReply());
}

SIM_TEST(FullDiskTest, ReceiptsAreWrittenConfirmedAndReturnedButASchedulerIsRefused) {
  GuardQueues(*this);
  Ask(kFill);
  ExhaustQuota(*this);
  EXPECT_THAT(Ask(kScheduler), HasSubstr("kept for the workers"));
  RespClient worker = Connect();
  EXPECT_EQ(worker.Ask("LPOP ql"), R"("a")");
  Pass(100);
  EXPECT_EQ(worker.Ask("LPOP ql"), R"("b")");
  Pass(1000);
  ExhaustQuota(*this);  // The restart loses the worker's connection.
  Pass(25'000);
  EXPECT_EQ(Ask("LRANGE ql 0 -1\nZCARD qz"), R"(["b" "c" "d"], 4)");
}

// Resque exits if it cannot record its job, so its restarts would otherwise lose the whole queue.
SIM_TEST(FullDiskTest, ACloseAfterARefusedRecordConfirmsNoJob) {
  const std::string job = R"({"class":"Send","args":[]})";
  Connect().AskWords({"RPUSH", "resque:queue:mail", job});
  ExhaustQuota(*this);
  Pass(2000);
  {
    RespClient worker = Connect();
    EXPECT_EQ(worker.Ask("LPOP resque:queue:mail"), '"' + job + '"');
    const std::string record = R"({"queue":"mail","payload":)" + job + "}";
    EXPECT_THAT(worker.AskWords({"SET", "resque:worker:w", record}), HasSubstr("no space"));
  }
  Pass(25'000);
  EXPECT_EQ(Ask("LLEN resque:queue:mail"), "1");
}

SIM_TEST(FullDiskTest, WhatExceedsTheReserveMakesNoPopFail) {
  GuardQueues(*this);
  const std::string job(900'000, 'j');
  for (int i = 0; i < 3; ++i) Connect().AskWords({"RPUSH", "ql", job});
  Ask("RPUSH qsmall a b c\nBEACH.FLUSH");
  ExhaustQuota(*this);
  Pass(2000);
  fs.LimitSpace(500'000);
  EXPECT_TRUE(Ask("LPOP ql") == '"' + job + '"');
  EXPECT_EQ(service().jobs.omitted, 1u);
  EXPECT_THAT(logged, HasSubstr("does not fit into the reserve"));
  EXPECT_EQ(Ask("LPOP qsmall"), R"("a")");
  EXPECT_EQ(service().jobs.written, 1u);
  EXPECT_THAT(Ask("LPOP qsmall\nLMOVE ql to LEFT LEFT"),
              StartsWith(R"("b", -LOADING TRYAGAIN no space)"));
  EXPECT_EQ(Ask("LLEN ql\nDEL ql"), "2, 1");
}

SIM_TEST(FullDiskTest, FromTwiceTheLowSpaceMarkOnlyNewJobsAreRefused) {
  const std::uint64_t mark = service::LowSpaceMark(settings);
  Ask(kFill);
  fs.LimitSpace(2 * mark - mark / 10);
  EXPECT_EQ(Ask("RPUSH ql e"), "5") << "the element is no job";
  GuardQueues(*this);
  fs.LimitSpace(2 * mark - mark / 10);
  Pass(200);
  const std::string before = Ask(kRead);
  for (const char* push :
       {"LPUSH ql x", "RPUSH qnew x", "LPUSHX ql x", "RPUSHX ql x", "LINSERT ql AFTER a x",
        "SELECT 3\nLPUSH ql x", kScheduler, "MULTI\nSET to 1\nLPUSH ql x\nEXEC",
        R"lua(EVAL "redis.pcall('LPUSH', 'ql', 'x')" 0)lua"})
    EXPECT_THAT(Ask(push), HasSubstr("TRYAGAIN no space: the disk is almost full")) << push;
  EXPECT_EQ(Ask(kRead), before);
  EXPECT_EQ(Ask("RPUSH other x\nHSET unacked a 1\nZADD qz 5 retry\nLMOVE ql qb LEFT LEFT"),
            R"(1, 1, 1, "a")");
  EXPECT_EQ(Ask(R"lua(EVAL "return redis.call('LPOP', 'ql')" 1 ql)lua"), R"("b")");

  fs.LimitSpace(2 * mark + mark / 10);
  Pass(200);
  EXPECT_EQ(Ask(std::string("LPUSH qnew x\n") + kScheduler), R"(1, "a")");
}

// Each form has the command `{}` at another position of a pipeline or a transaction.
constexpr const char* kRequestForms[] = {"{}",
                                         "GET a\n{}\nGET a",
                                         "MULTI\n{}\nEXEC",
                                         "MULTI\n{}\nGET a\nEXEC",
                                         "MULTI\nGET a\n{}\nEXEC",
                                         "MULTI\nSET a 1\n{}\nSET b 1\nEXEC",
                                         "MULTI\nSET a 1\nSET b 1\n{}\nEXEC",
                                         "MULTI\nGET a\nEXEC\nMULTI\n{}\nEXEC\nGET a"};
constexpr const char* kFillOneJobEach = "FLUSHALL\nRPUSH qnext a\nRPUSH qclose a\nZADD qz 0 a";
constexpr const char* kCountReturnedJobs = "LLEN qnext\nLLEN qclose\nZCARD qz";

// Three clients hold a job each. They confirm with the next pop, a close and the next script.
SIM_TEST(FullDiskTest, ARefusedPushInAnyFormOfRequestReturnsTheJobsThatItMayPassOn) {
  GuardQueues(*this);
  const std::uint64_t mark = service::LowSpaceMark(settings);
  const std::string script = R"lua(EVAL "return redis.call('ZPOPMIN', 'qz')" 1 qz)lua";
  for (const char* form : kRequestForms) {
    for (const bool is_refused : {false, true}) {
      const std::string request = fmt::format(fmt::runtime(form), "LPUSH qstage2 a");
      SCOPED_TRACE(request);
      Ask(kFillOneJobEach);
      RespClient worker = Connect();
      std::optional closer(Connect());
      RespClient scheduler = Connect();
      worker.Ask("INCR pops\nLPOP qnext");  // After this write, a refusal leaves it connected.
      closer->Ask("LPOP qclose");
      scheduler.Ask(script);
      if (is_refused) fs.LimitSpace(2 * mark - mark / 10);
      Pass(200);
      ASSERT_EQ(worker.Ask(request).find("TRYAGAIN no space") != std::string::npos, is_refused);
      fs.Heal();
      Pass(200);
      EXPECT_EQ(worker.Ask("LPOP qnext"), "nil");
      closer.reset();
      EXPECT_EQ(scheduler.Ask(script), "[]");
      Pass(25'000);
      EXPECT_EQ(Ask(kCountReturnedJobs), is_refused ? "1, 0, 1" : "0, 0, 0");
    }
  }
}

SIM_TEST(FullDiskTest, ARefusedScriptCountsAsAPushIfAnyOfItsKeysIsAJobQueue) {
  GuardQueues(*this);
  const std::uint64_t mark = service::LowSpaceMark(settings);
  const std::string take = R"lua(EVAL "return redis.call('ZPOPMIN', 'qz')" 1 qz)lua";
  const std::string push =
      R"lua(EVAL "for _, key in ipairs(KEYS) do redis.call('LPUSH', key, 'a') end" 3 )lua";
  for (const char* keys : {"qready a b", "a qready b", "a b qready"}) {
    SCOPED_TRACE(keys);
    Ask(kFillOneJobEach);
    RespClient scheduler = Connect();
    scheduler.Ask(take);
    fs.LimitSpace(2 * mark - mark / 10);
    Pass(200);
    ASSERT_THAT(Connect().Ask(push + keys), HasSubstr("TRYAGAIN no space"));
    fs.Heal();
    Pass(200);
    EXPECT_EQ(scheduler.Ask(take), "[]");
    Pass(25'000);
    EXPECT_EQ(Ask("ZCARD qz"), "1");
  }
}

// Jobs that kept returning could never drain the disk, so the next pop must still confirm.
SIM_TEST(FullDiskTest, AnotherRefusedWriteInAnyFormOfRequestReturnsNoJob) {
  for (const char* form : kRequestForms) {
    const std::string request = fmt::format(fmt::runtime(form), "LPUSH results a");
    SCOPED_TRACE(request);
    GuardQueues(*this);
    Ask(kFillOneJobEach);
    Ask("DEL qz");
    ExhaustQuota(*this);
    RespClient worker = Connect();
    std::optional closer(Connect());
    worker.Ask("LPOP qnext");
    closer->Ask("LPOP qclose");
    ASSERT_THAT(worker.Ask(request), HasSubstr("TRYAGAIN no space"));
    EXPECT_EQ(worker.Ask("LPOP qnext"), "nil");
    closer.reset();
    Pass(25'000);
    EXPECT_EQ(Ask(kCountReturnedJobs), "0, 0, 0");
  }
}

// This change also sets a feature bit, for which the engine needs new files.
SIM_TEST(FullDiskTest, TheFirstChangeOfTheUsersSucceeds) {
  Ask(kFill);
  ExhaustQuota(*this);
  EXPECT_EQ(Ask("CONFIG SET requirepass root"), "OK");
  CutPower();
  EXPECT_THAT(Ask("LLEN ql"), HasSubstr("NOAUTH"));
}

}  // namespace
}  // namespace beachdb::server_test::full_disk_test
