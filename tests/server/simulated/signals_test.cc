// Tests the signals that replace TRYAGAIN and UNKNOWN on a server with job queues.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "service/jobs/repeats.h"
#include "service/write/low_space.h"
#include "tests/server/simulated/receipt_steps.h"

namespace beachdb::server_test::signals_test {
namespace {

constexpr std::uint64_t kSilenceMs = service::RecentWrites::kSilenceNanos / service::kMillisecond;

// Makes the server refuse the pushes to job queues, and accept all other writes.
void RefusePushes(SimServer& sim) {
  UseJobQueues(sim);
  sim.fs.LimitSpace(service::LowSpaceMark(sim.settings) * 19 / 10);
  sim.Pass(200);
}

// Sends the lines in two pieces, and reads the replies as redis-py does. Returns whether that
// client would now send all the lines again.
bool GetsSignal(SimServer& sim, std::string_view lines, std::size_t split) {
  RespClient client = sim.Connect();
  client.SendBytes(lines.substr(0, split));
  sim.Pass(1000);
  client.SendBytes(lines.substr(split));
  sim.Pass(50);
  for (auto left = std::ranges::count(lines, '\n'); left > 0; --left) {
    const std::string reply = client.Read();
    if (reply == RespClient::kClosed || reply.starts_with("-LOADING")) return true;
  }
  return false;
}

SIM_TEST(SignalsTest, APipelineThatIsSplitAtAnyByteGetsASignalOnlyIfItHasAppliedNoWrite) {
  RefusePushes(*this);
  for (const std::string_view lines :
       {"INCR n\nRPUSH q a\n", "RPUSH q a\nINCR n\n", "INCR n\nGET a\nRPUSH q a\n",
        "RPUSH q a\nGET a\nINCR n\n", "MULTI\nINCR n\nEXEC\nRPUSH q a\n",
        "RPUSH q a\nMULTI\nINCR n\nEXEC\n", "GET a\nRPUSH q a\nRPUSH q b\nINCR n\n"}) {
    for (std::size_t split = 0; split < lines.size(); ++split) {
      Ask("DEL n");
      const bool is_sent_again = GetsSignal(*this, lines, split);
      ASSERT_EQ(Ask("GET n"), is_sent_again ? "nil" : R"("1")") << lines << "split at " << split;
    }
  }
}

SIM_TEST(SignalsTest, OnlyReadsPopsOfJobsAndTheRecordsOfLibrariesAreSafeToRepeat) {
  RefusePushes(*this);
  const auto signals_after = [this](const std::string& lines) {
    return GetsSignal(*this, lines + "\nRPUSH q a\n", lines.size() + 1);
  };
  for (const char* safe :
       {"GET a", "WATCH a", "SCRIPT LOAD return", "LPOP q", "BRPOP q q2 0.1", "ZPOPMIN qz",
        "MULTI\nZADD unacked_index 1 tag\nHSET unacked tag job\nEXEC", "HDEL app_unacked tag",
        "SET unacked_mutex a NX", "SADD _kombu.binding.celery a", "DEL celeryev.1 a.celery.pidbox",
        "EVAL return 1 _kombu.binding_deadlines", "PUBLISH /0.celeryev/worker a",
        "SETEX celery-task-meta-1 60 a", "ZADD rq:wip:default 1 a", "HINCRBY rq:worker:a done 1"})
    EXPECT_TRUE(signals_after(safe)) << safe;
  for (const char* unsafe :
       {"SET a 1", "DEL a", "LPOP other", "BRPOP q other 0.1", "MULTI\nLPOP q\nEXEC",
        "LMOVE q q2 LEFT LEFT", "PUBLISH news a", "EVAL return 0", "EVAL return 1 q", "FLUSHALL",
        "INCR unacked_count", "RPUSH rq:queue:default a", "DEL rq:job:a a", "BEACH.FLUSH",
        "MULTI\nHSET unacked tag job\nINCR n\nEXEC"})
    EXPECT_FALSE(signals_after(unsafe)) << unsafe;
}

SIM_TEST(SignalsTest, APushToAJobQueueIsSafeToRepeatOnlyAfterWatch) {
  UseJobQueues(*this);
  settings.deadline = 100 * service::kMillisecond;
  for (const std::string watch : {"WATCH unacked", "PING"}) {
    RespClient client = Connect();
    client.Ask(watch);
    client.Ask("MULTI\nHDEL unacked tag\nRPUSH q job\nEXEC");
    log.HoldBarriers();
    EXPECT_THAT(client.Ask("GET a"), StartsWith(watch == "PING" ? "-TRYAGAIN" : "-LOADING"));
    log.Release();
  }
}

SIM_TEST(SignalsTest, AWriteIsRecentUntilTheClientHasBeenSilentForLongEnough) {
  RefusePushes(*this);
  RespClient client = Connect();
  client.Ask("INCR n");
  client.Ask("BLPOP q 60");
  client.SendBytes("RPUSH q");
  Pass(kSilenceMs + 100);
  EXPECT_THAT(client.Ask(" a"), StartsWith("-TRYAGAIN")) << "the client was never silent";
  Pass(kSilenceMs / 2 + 100);
  EXPECT_THAT(client.Ask("RPUSH q a"), StartsWith("-TRYAGAIN"));
  Pass(kSilenceMs / 2 + 100);
  EXPECT_THAT(client.Ask("RPUSH q a"), StartsWith("-LOADING TRYAGAIN"));
  EXPECT_EQ(client.Read(), RespClient::kClosed);
}

SIM_TEST(SignalsTest, AWriteFromBeforeTheOptionWasSetCounts) {
  fs.LimitSpace(service::LowSpaceMark(settings) * 19 / 10);
  RespClient client = Connect();
  client.Ask("INCR n");
  Ask("CONFIG SET job-queues q*");
  Pass(200);
  EXPECT_THAT(client.Ask("RPUSH q a"), StartsWith("-TRYAGAIN no space"));
}

SIM_TEST(SignalsTest, EachRefusalOfAPipelineGetsThePrefixThatLibrariesKnow) {
  UseJobQueues(*this);
  settings.deadline = 100 * service::kMillisecond;
  log.HoldBarriers();
  RespClient client = Connect();
  client.Send("GET a\nGET b\nGET c");
  for (int i = 0; i < 3; ++i) EXPECT_THAT(client.Read(), StartsWith("-LOADING TRYAGAIN the"));
  EXPECT_EQ(client.Read(), RespClient::kClosed);
}

SIM_TEST(SignalsTest, AnUnknownOutcomeClosesTheConnectionOnlyIfTheWritesAreSafeToRepeat) {
  UseJobQueues(*this);
  settings.deadline = 100 * service::kMillisecond;
  const auto first_reply = [this](const std::string& lines) {
    log.HoldTurns();
    std::string reply = Connect().Send(lines).Read();
    log.Release();
    Pass();
    return reply;
  };
  Ask("RPUSH q a b c");
  for (const char* safe : {"LPOP q", "HSET unacked tag job", "ZADD rq:wip:default 1 a"})
    EXPECT_EQ(first_reply(safe), RespClient::kClosed) << safe;
  for (const char* unsafe : {"INCR n", "RPUSH q a", "LPOP q\nINCR n"})
    EXPECT_THAT(first_reply(unsafe), StartsWith("-UNKNOWN")) << unsafe;
}

}  // namespace
}  // namespace beachdb::server_test::signals_test
