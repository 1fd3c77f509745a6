// Tests the signals that replace TRYAGAIN and UNKNOWN in a database with job queues.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "base/random.h"
#include "service/jobs/repeats.h"
#include "service/write/low_space.h"
#include "tests/server/simulated/receipt_steps.h"

namespace beachdb::server_test::signals_test {
namespace {

constexpr std::uint64_t kSilenceMs = service::RecentWrites::kSilenceNanos / service::kMillisecond;

const std::string kPushJob = R"(RPUSH q '{"class":"A","args":[]}')";

// Lets a worker take a job from the key q, on a server without options.
void TakeFirstJob(SimServer& sim) { sim.Ask(kPushJob + "\nLPOP q\nQUIT"); }

// Returns the reply to a read that misses its deadline.
std::string AskTooLate(SimServer& sim, RespClient& client, const std::string& read) {
  sim.settings.deadline = 100 * service::kMillisecond;
  sim.log.HoldBarriers();
  std::string reply = client.Ask(read);
  sim.log.Release();
  return reply;
}

// Returns the first reply to writes that miss their deadline after they have begun.
std::string AskWithUnknownOutcome(SimServer& sim, const std::string& lines) {
  sim.settings.deadline = 100 * service::kMillisecond;
  sim.log.HoldTurns();
  std::string reply = sim.Connect().Send(lines).Read();
  sim.log.Release();
  sim.Pass();
  return reply;
}

// Makes the server refuse the pushes to job queues, and accept all other writes.
void RefusePushes(SimServer& sim) {
  // Without an option, the data must also be larger than the free space.
  sim.settings.raft_log_size = 0;
  const std::uint64_t mark = service::LowSpaceMark(sim.settings);
  Random random(1);
  std::string incompressible(2 * mark, '\0');
  for (char& byte : incompressible) byte = static_cast<char>(random.Uniform(256));
  ASSERT_TRUE(sim.db().Put("filler", incompressible).ok());
  ASSERT_TRUE(sim.db().Flush().ok());
  sim.fs.LimitSpace(mark * 19 / 10);
  sim.Pass(200);
}

// Sends the lines in two pieces, and reads the replies as redis-py does. Returns whether that
// client would now send all the lines again.
bool GetsSignal(SimServer& sim, std::string_view lines, std::size_t split) {
  RespClient client = sim.Connect();
  client.SendBytes(lines.substr(0, split));
  sim.Pass(200);
  client.SendBytes(lines.substr(split));
  sim.Pass(50);
  for (auto left = std::ranges::count(lines, '\n'); left > 0; --left) {
    const std::string reply = client.Read();
    if (reply == RespClient::kClosed || reply.starts_with("-LOADING")) return true;
  }
  return false;
}

SIM_TEST(SignalsTest, APipelineThatIsSplitAtAnyByteGetsASignalOnlyIfItHasAppliedNoWrite) {
  TakeFirstJob(*this);
  RefusePushes(*this);
  const std::string push = kPushJob + "\n";
  int signals = 0;
  // Each write adds an element to the list n, or takes a message or a token from another list.
  for (const std::string& lines :
       {"RPUSH n 1\n" + push, push + "RPUSH n 1\n", "RPUSH n 1\nGET a\n" + push,
        push + "GET a\nRPUSH n 1\n", "MULTI\nRPUSH n 1\nEXEC\n" + push,
        push + "MULTI\nRPUSH n 1\nEXEC\n", fmt::format("GET a\n{0}{0}RPUSH n 1\n", push),
        "BLPOP tokens 1\n" + push, "LPOP messages\n" + push, push + "LPOP messages\n"}) {
    for (std::size_t split = 0; split < lines.size(); ++split) {
      Ask("DEL n tokens messages\nRPUSH tokens 1\nRPUSH messages {}");
      const bool is_sent_again = GetsSignal(*this, lines, split);
      signals += is_sent_again ? 1 : 0;
      ASSERT_EQ(Ask("EXISTS n\nEXISTS tokens messages") == "0, 2", is_sent_again)
          << lines << "split at " << split;
    }
  }
  EXPECT_GT(signals, 0);
}

SIM_TEST(SignalsTest, OnlyADatabaseThatHasHadAJobGivesSignalsEvenAfterARestart) {
  const auto late_read = [this](int database) {
    RespClient client = Connect();
    client.Ask("SELECT " + std::to_string(database));
    return AskTooLate(*this, client, "GET a");
  };
  Ask("RPUSH l {} token\nBLPOP l 1\nBLPOP l 1");
  EXPECT_THAT(late_read(0), StartsWith("-TRYAGAIN"));
  TakeFirstJob(*this);
  for (int start = 0; start < 2; ++start, CutPower()) {
    EXPECT_THAT(late_read(0), StartsWith("-LOADING TRYAGAIN"));
    EXPECT_THAT(late_read(1), StartsWith("-TRYAGAIN"));
  }
  EXPECT_EQ(Ask("CONFIG SET job-queues off"), "OK");
  EXPECT_THAT(late_read(0), StartsWith("-TRYAGAIN"));
}

SIM_TEST(SignalsTest, AWorkerGetsSignalsBeforeItsFirstJob) {
  int database = 0;
  for (const char* const first :
       {"SADD _kombu.binding.mail a", "MULTI\nHSET rq:worker:a state idle\nEXEC",
        "BLPOP app:rq:queue:a 0.1",
        "BRPOP m m\x06\x16"
        "3 m\x06\x16"
        "6 m\x06\x16"
        "9 0.1"}) {
    RespClient worker = Connect();
    worker.Ask("SELECT " + std::to_string(++database));
    worker.Ask(first);
    EXPECT_THAT(AskTooLate(*this, worker, "GET a"), StartsWith("-LOADING TRYAGAIN")) << first;
  }
  RespClient refused_at_once = Connect();
  EXPECT_THAT(AskTooLate(*this, refused_at_once, "LLEN celery"), StartsWith("-LOADING"));
}

SIM_TEST(SignalsTest, OnlyReadsPopsOfJobsAndTheRecordsOfLibrariesAreSafeToRepeat) {
  TakeFirstJob(*this);
  Ask(kPushJob + "\n" + kPushJob + "\n" + kPushJob + "\nRPUSH other a b");
  RefusePushes(*this);
  const auto signals_after = [this](const std::string& lines) {
    return GetsSignal(*this, lines + "\n" + kPushJob + "\n", lines.size() + 1);
  };
  for (const char* safe :
       {"GET a", "WATCH a", "SCRIPT LOAD return", "LPOP q", "BRPOP q other 0.1", "ZPOPMIN empty",
        "MULTI\nZADD unacked_index 1 tag\nHSET unacked tag job\nEXEC", "HDEL app_unacked tag",
        "SET unacked_mutex a NX", "SADD _kombu.binding.celery a", "DEL celeryev.1 a.celery.pidbox",
        "EVAL return 1 _kombu.binding_deadlines", "PUBLISH /0.celeryev/worker a",
        "SETEX celery-task-meta-1 60 a", "ZADD rq:wip:default 1 a", "HINCRBY rq:worker:a done 1"})
    EXPECT_TRUE(signals_after(safe)) << safe;
  for (const char* unsafe :
       {"SET a 1", "DEL a", "LPOP other", "BRPOP other q 0.1", "MULTI\nLPOP empty\nEXEC",
        "LMOVE q q2 LEFT LEFT", "HINCRBY rq:quota a 1", "PUBLISH news a", "EVAL return 0",
        "EVAL return 1 q", "FLUSHALL", "INCR unacked_count", "RPUSH rq:log a", "DEL rq:job:a a",
        "BEACH.FLUSH", "MULTI\nHSET unacked tag job\nINCR n\nEXEC"})
    EXPECT_FALSE(signals_after(unsafe)) << unsafe;
}

SIM_TEST(SignalsTest, APushToAJobQueueIsSafeToRepeatOnlyAfterWatch) {
  for (const std::string watch : {"WATCH unacked", "PING"}) {
    RespClient client = Connect();
    client.Ask(watch);
    client.Ask("MULTI\nHDEL unacked tag\nRPUSH q job\nEXEC");
    EXPECT_THAT(AskTooLate(*this, client, "GET a"),
                StartsWith(watch == "PING" ? "-TRYAGAIN" : "-LOADING"));
  }
}

SIM_TEST(SignalsTest, AWriteIsRecentUntilTheClientHasBeenSilentForLongEnough) {
  UseJobQueues(*this);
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
  TakeFirstJob(*this);
  settings.deadline = 100 * service::kMillisecond;
  log.HoldBarriers();
  RespClient client = Connect();
  client.Send("GET a\nGET b\nGET c");
  for (int i = 0; i < 3; ++i) EXPECT_THAT(client.Read(), StartsWith("-LOADING TRYAGAIN the"));
  EXPECT_EQ(client.Read(), RespClient::kClosed);
}

SIM_TEST(SignalsTest, AnUnknownOutcomeClosesTheConnectionOnlyIfTheWritesAreSafeToRepeat) {
  TakeFirstJob(*this);
  Ask(kPushJob + "\n" + kPushJob + "\nRPUSH rq:queue:a 1\nRPUSH tokens a b");
  for (const char* safe : {"LPOP q", "LPOP rq:queue:a", "HSET unacked tag job",
                           "ZADD rq:wip:default 1 a", "SET resque:worker:a 1"})
    EXPECT_EQ(AskWithUnknownOutcome(*this, safe), RespClient::kClosed) << safe;
  for (const char* unsafe :
       {"INCR n", "RPUSH q a", "LPOP q\nINCR n", "LPOP tokens", "LMPOP 2 tokens q LEFT"})
    EXPECT_THAT(AskWithUnknownOutcome(*this, unsafe), StartsWith("-UNKNOWN")) << unsafe;
}

}  // namespace
}  // namespace beachdb::server_test::signals_test
