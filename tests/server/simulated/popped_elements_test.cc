// Tests what happens to jobs, messages and opaque elements on a server without job-queues.
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "service/write/low_space.h"
#include "tests/server/simulated/receipt_steps.h"
#include "tests/support/job_samples.h"

namespace beachdb::server_test::popped_elements_test {
namespace {

using namespace job_samples;  // NOLINT(*-using-namespace)

constexpr std::uint64_t kUntilMessageReturnsMs = 10'000;
constexpr const char* kNoReceipts = R"(["0" []])";

struct RecordedJob {
  std::string queue;
  std::string job;
  Words record;
  bool close_confirms = false;
};

std::vector<RecordedJob> RecordedJobs() {
  const std::string large = ResqueJob(std::string(20'000, '1'));
  return {
      {"mail", CeleryTask("t1"), CeleryRecord("t1")},
      {"app:mail", CeleryTask("t2", std::string(20'000, 'x')), CeleryRecord("t2", "app:unacked")},
      {"rq:queue:a", "id", RqRecord("id")},
      {"app:rq:queue:a", "old:id", RqRecord("old:id", "app:")},
      {"resque:queue:mail", ResqueJob(), ResqueRecord(ResqueJob()), true},
      {"app:queue:mail", large, ResqueRecord(large, "app:"), true}};
}

RespClient Take(SimServer& sim, const std::string& queue, const std::string& element,
                const std::string& database = "0") {
  RespClient worker = sim.Connect();
  worker.Ask("SELECT " + database);
  EXPECT_EQ(worker.AskWords({"RPUSH", queue, element}), "1");
  EXPECT_TRUE(worker.AskWords({"BLPOP", queue, "1"}).ends_with('"' + element + "\"]"));
  return worker;
}

// Resets the connection while the sequencer commits its request, so that the reply cannot leave.
void LoseReply(SimServer& sim, const std::string& request, const std::string& before = "PING") {
  std::optional client(sim.Connect());
  client->Ask(before);
  for (std::string_view ping = "PING\n"; !ping.empty();)
    ping.remove_prefix(*client->stream().Write(ping));
  sim.Pass();
  sim.log.HoldTurns();
  const std::string line = request + "\n";
  for (std::string_view rest = line; !rest.empty();)
    rest.remove_prefix(*client->stream().Write(rest));
  sim.Pass();
  client.reset();
  sim.Pass();
  sim.log.Release();
  sim.Pass(100);
}

// ---- jobs ---------------------------------------------------------------------------------------

SIM_TEST(PoppedElementsTest, AnUnconfirmedJobReturnsUnlessReceiptsAreOff) {
  std::vector<RecordedJob> jobs = RecordedJobs();
  jobs.push_back({"queue:default", SidekiqJob()});
  for (const std::string option : {"\"\"", "celery:*", "off"}) {
    ASSERT_EQ(Ask("FLUSHALL\nCONFIG SET job-queues " + option), "OK, OK");
    for (const RecordedJob& each : jobs) ResetConnection(*this, Take(*this, each.queue, each.job));
    ResetConnection(*this, Take(*this, "messages", Message()));
    ResetConnection(*this, Take(*this, "tokens", "0"));
    Pass(kUntilMessageReturnsMs);
    EXPECT_EQ(Ask("DBSIZE"), "0") << option;
    Pass(kUntilReturnMs);
    EXPECT_EQ(Ask("DBSIZE"), std::to_string(option == "off" ? 0 : jobs.size())) << option;
  }
}

SIM_TEST(PoppedElementsTest, ARecordEndsTheReceiptInItsOwnBatchAlsoAfterARestart) {
  for (const RecordedJob& each : RecordedJobs()) {
    for (const bool restarts : {false, true}) {
      SCOPED_TRACE(each.queue + (restarts ? " after a restart" : ""));
      const RespClient worker = Take(*this, each.queue, each.job, "5");
      if (restarts) CutPower();
      RespClient recorder = Connect();
      recorder.AskWords(each.record);  // It is in another database.
      EXPECT_NE(Ask("BEACH.RECEIPTS LIST"), kNoReceipts);
      recorder.Ask(restarts ? "SELECT 5" : "SELECT 5\nMULTI");
      if (!restarts) {
        recorder.AskWords(each.record);
        FailBatches();
      }
      EXPECT_THAT(restarts ? recorder.AskWords(each.record) : recorder.Ask("EXEC"),
                  testing::Not(StartsWith("-")));
      CutPower();
      EXPECT_EQ(Ask("BEACH.RECEIPTS LIST"), kNoReceipts);
      EXPECT_TRUE(service().jobs.HasHadJobs(5));
      EXPECT_FALSE(service().jobs.HasHadJobs(4));
    }
  }
}

SIM_TEST(PoppedElementsTest, OtherWritesEndNoReceipt) {
  std::vector<RespClient> workers;
  workers.push_back(Take(*this, "mail", CeleryTask("t")));
  workers.push_back(Take(*this, "rq:queue:a", "id"));
  for (int i = 0; i < 2; ++i) workers.push_back(Take(*this, "resque:queue:mail", ResqueJob()));
  Ask("SET text:unacked 1");
  for (const Words& write :
       std::vector<Words>{CeleryRecord("another"),
                          CeleryRecord("t", "results"),
                          CeleryRecord("t", "text:unacked"),
                          {"ZADD", "rq:wip:a", "1", "id:before-the-fork"},
                          {"HSET", "rq:job:id", "status", "queued", "started", "status"},
                          RqRecord("id", "app:"),
                          ResqueRecord(ResqueJob())}) {  // Two jobs are equal.
    Connect().AskWords(write);
    ASSERT_EQ(service().jobs.confirmed, 0u) << write[1];
  }
}

SIM_TEST(PoppedElementsTest, AConfirmationAfterARecordIsNotLate) {
  RespClient worker = Take(*this, "mail", CeleryTask("t"));
  Connect().AskWords(CeleryRecord("t"));
  worker.Ask("LPOP mail");
  Pass(100);
  EXPECT_EQ(service().jobs.confirmed, 1u);
  EXPECT_EQ(service().jobs.late + service().jobs.open, 0u);
}

SIM_TEST(PoppedElementsTest, ACloseConfirmsNoJobThatItsLibraryWouldHaveRecorded) {
  for (const RecordedJob& each : RecordedJobs()) Take(*this, each.queue, each.job);
  Pass(kUntilReturnMs);
  for (const RecordedJob& each : RecordedJobs())
    EXPECT_EQ(Ask("LLEN " + each.queue), each.close_confirms ? "0" : "1") << each.queue;
}

// An operator drops or moves jobs with redis-cli, which sends no QUIT.
SIM_TEST(PoppedElementsTest, ACloseConfirmsAPopThatDoesNotBlockAndLeavesTheWorkersProtected) {
  for (const RecordedJob& each : RecordedJobs()) {
    Connect().AskWords({"RPUSH", each.queue, each.job});
    Ask("RPOP " + each.queue);
  }
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("DBSIZE"), "0");
  Take(*this, "mail", CeleryTask("t"));
  Ask("RPUSH rq:queue:a id\nLMOVE rq:queue:a rq:queue:a:intermediate LEFT RIGHT");
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LLEN mail\nLLEN rq:queue:a"), "1, 1");
}

SIM_TEST(PoppedElementsTest, ACloseConfirmsTheTasksOfAQueueWhileItsWorkersRecordNothing) {
  const auto close_confirms = [this] {
    Take(*this, "mail", CeleryTask("closed"));
    Pass(kUntilReturnMs);
    return Ask("DEL mail") == "0";
  };
  const auto work = [this](const std::optional<Words>& record) {
    RespClient worker = Take(*this, "mail", CeleryTask("t"));
    if (record) worker.AskWords(*record);
    worker.Ask("LPOP mail");
    Pass();
  };
  work(std::nullopt);
  EXPECT_TRUE(close_confirms());
  work(CeleryRecord("t"));
  EXPECT_FALSE(close_confirms());
  work(std::nullopt);
  EXPECT_FALSE(close_confirms()) << "one task may have waited unread for the hold time";
}

SIM_TEST(PoppedElementsTest, AWorkerThatAlternatesBetweenQueuesConfirmsWithEachPop) {
  RespClient worker = Connect();
  for (const char* queue : {"a", "b"})
    worker.AskWords({"RPUSH", queue, SidekiqJob("1"), SidekiqJob("2")});
  for (const char* pop : {"LPOP a", "LPOP b", "LPOP a", "LPOP b"}) worker.Ask(pop);
  EXPECT_EQ(service().jobs.open, 1u);
}

SIM_TEST(PoppedElementsTest, AJobThatRqHasMovedReturnsFromItsIntermediateQueue) {
  Ask("RPUSH rq:queue:a started lost next");
  const std::string move = "BLMOVE rq:queue:a rq:queue:a:intermediate LEFT RIGHT 1";
  Ask(move + "\nHSET rq:job:started status started");
  Ask(move);
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LRANGE rq:queue:a 0 -1\nLRANGE rq:queue:a:intermediate 0 -1"),
            R"(["lost" "next"], ["started"])");
}

SIM_TEST(PoppedElementsTest, ANearlyFullDiskRefusesOnlyJobsAndOnlyIfTheDatabaseFillsIt) {
  settings.write_buffer = 256u << 10;
  CutPower();
  fs.LimitSpace(3u << 20);
  Pass(200);
  EXPECT_EQ(Connect().AskWords({"RPUSH", "mail", CeleryTask("t")}), "1");
  fs.Heal();
  Random random(1);
  for (int i = 0; i < 8; ++i) {
    std::string noise(500'000, 0);
    for (char& c : noise) c = static_cast<char>(random.Uniform(256));
    Connect().AskWords({"SET", std::to_string(i), noise});
  }
  Ask("BEACH.FLUSH");
  Pass(5000);
  fs.LimitSpace(3u << 20);
  Pass(200);
  EXPECT_THAT(Connect().AskWords({"RPUSH", "mail", CeleryTask("t")}),
              HasSubstr("kept for the workers"));
  EXPECT_EQ(Connect().AskWords({"RPUSH", "mail", Message()}), "2");
  EXPECT_THAT(Connect().AskWords({"LPUSH", "queue:a", SidekiqJob()}), HasSubstr("kept for the"));
  EXPECT_EQ(Connect().AskWords({"RPUSH", "queue:a", SidekiqJob()}), "1")
      << "a stopping Sidekiq hands its unfinished jobs back, and has no other copy of them";
}

// ---- messages -----------------------------------------------------------------------------------

SIM_TEST(PoppedElementsTest, AMessageReturnsSoonIfItsReplyMayNotHaveLeft) {
  for (const bool crashes : {false, true}) {
    Ask("DEL q");
    Connect().AskWords({"RPUSH", "q", Message("lost"), Message("next")});
    if (crashes) {
      Connect().Ask("LPOP q");
      CutPower();
    } else {
      LoseReply(*this, "LPOP q");
    }
    EXPECT_EQ(Ask("LLEN q"), "1");
    Pass(kUntilMessageReturnsMs);
    EXPECT_EQ(Ask("LLEN q\nLINDEX q 0"), "2, \"" + Message("lost") + '"');
  }
}

SIM_TEST(PoppedElementsTest, AMessageWhoseReplyHasLeftNeverReturns) {
  settings.job_queues_trust_close = 0;
  CutPower();
  ResetConnection(*this, Take(*this, "reset", Message()));
  Take(*this, "closed", Message());
  RespClient early = Connect();  // It closes its side before the reply.
  early.AskWords({"RPUSH", "early", Message()});
  log.HoldTurns();
  early.Send("LPOP early");
  Pass();
  early.stream().EndWriting();
  Pass();
  log.Release();
  early.Read();
  EXPECT_EQ(early.Read(), RespClient::kClosed);
  const RespClient idle = Take(*this, "idle", Message());
  Pass(20);
  CutPower();
  const RespClient last = Take(*this, "stop", Message());
  EXPECT_TRUE(server->Stop().ok());
  CutPower();
  EXPECT_EQ(Ask("BEACH.RECEIPTS LIST\nDBSIZE"), kNoReceipts + std::string(", 0"));
}

SIM_TEST(PoppedElementsTest, AMessageWaitsForASlowClientAndReturnsOnlyIfThatFails) {
  const std::string large = Message(std::string(1u << 20, 'x'));
  for (const bool reads : {true, false}) {
    std::optional slow(Connect());
    slow->AskWords({"RPUSH", "q", large});
    slow->Send("LPOP q");
    Pass(2 * kUntilReturnMs);
    EXPECT_EQ(Ask("LLEN q"), "0");
    if (reads) slow->Read();
    slow.reset();
    Pass(kUntilMessageReturnsMs);
    EXPECT_EQ(Ask("LLEN q"), reads ? "0" : "1");
  }
}

SIM_TEST(PoppedElementsTest, TheConfirmationsOfMessagesShareTheTurnsOfThePops) {
  constexpr std::uint64_t kPops = 100;
  RespClient worker = Connect();
  for (std::uint64_t i = 0; i < kPops; ++i) worker.AskWords({"RPUSH", "q", Message()});
  const std::uint64_t before = service().metrics.turns;
  for (std::uint64_t i = 0; i < kPops; ++i) worker.Ask("BLPOP q 1");
  Pass(20);
  EXPECT_EQ(service().jobs.confirmed, kPops);
  EXPECT_LE(service().metrics.turns - before, kPops + kPops / 10);
}

SIM_TEST(PoppedElementsTest, AJobOfAKeyThatIsNoLongerSelectedKeepsItsHoldTime) {
  Ask("CONFIG SET job-queues key:q");
  Pass(2000);
  const RespClient worker = Take(*this, "q", Message());
  Ask(R"(CONFIG SET job-queues "")");
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LLEN q"), "0");
}

// ---- opaque elements ----------------------------------------------------------------------------

SIM_TEST(PoppedElementsTest, AnOpaqueElementOfABlockingPopReturnsIfItsReplyCannotLeave) {
  const std::string read = "SELECT 2\nLRANGE l 0 -1\nZRANGE z 0 -1 WITHSCORES";
  Ask("SELECT 2\nRPUSH l a b c\nZADD z -inf a 2.5 b 1e300 c");
  const std::string whole = Ask(read);
  for (const std::string hello : {"HELLO 2", "HELLO 3"}) {
    for (const char* pop : {"BLPOP none l 0", "BRPOP l 0", "BLMPOP 0 1 l RIGHT COUNT 2",
                            "BLMPOP 0 1 l LEFT COUNT 9", "SET k 1\nBLPOP l 0\nBLPOP l 0",
                            "BZPOPMIN z 0", "BZPOPMAX z 0", "BZMPOP 0 1 z MAX COUNT 3"}) {
      LoseReply(*this, pop, hello + "\nSELECT 2");
      EXPECT_EQ(Ask(read), whole) << hello << ", " << pop;
    }
  }
  EXPECT_EQ(service().jobs.written, 0u);
  LoseReply(*this, "LPOP l", "SELECT 2");
  Ask("CONFIG SET job-queues off");
  LoseReply(*this, "BLPOP l 0", "SELECT 2");
  EXPECT_EQ(Ask("SELECT 2\nLLEN l"), "OK, 1");
}

SIM_TEST(PoppedElementsTest, AnOpaqueElementReturnsAfterAKillADeadlineOrAPartOfItsReply) {
  Connect().AskWords({"RPUSH", "q", std::string(1u << 20, 'x')});
  settings.deadline = 100 * service::kMillisecond;
  for (const std::string failure : {"kill", "deadline", "part"}) {
    std::optional client(Connect());
    const std::string id = client->Ask("CLIENT ID");
    if (failure != "part") log.HoldTurns();
    client->Send("BLPOP q 0.1");
    Pass(failure == "deadline" ? 1000 : 10);
    if (failure == "kill") Ask("CLIENT KILL ID " + id);
    if (failure == "part") client.reset();
    Pass();
    log.Release();
    Pass(100);
    EXPECT_EQ(Ask("LLEN q"), "1") << failure;
  }
}

SIM_TEST(PoppedElementsTest, NoElementReturnsTwiceOrAfterItsReplyHasLeft) {
  Connect().AskWords({"RPUSH", "jobs", SidekiqJob()});
  LoseReply(*this, "BLPOP jobs 0");
  Connect().AskWords({"RPUSH", "tokens", "0", Message(), "1"});
  Connect().AskWords({"SET", "large", std::string(1u << 20, 'x')});
  {
    RespClient holder = Connect();  // The token's reply leaves, but the next one does not.
    holder.Send("BLPOP tokens 0\nGET large");
    Pass(10);
  }
  Ask("LPOP tokens 2");
  CutPower();
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LLEN jobs\nLLEN tokens"), "1, 0");
}

}  // namespace
}  // namespace beachdb::server_test::popped_elements_test
