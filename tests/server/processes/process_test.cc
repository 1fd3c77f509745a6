// Tests the real beachd process over the loopback interface.
#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <optional>
#include <thread>
#include <utility>

#include <gtest/gtest.h>

#include "daemon/log_writer.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/counter_history.h"
#include "tests/support/paths.h"

namespace beachdb::process_test {
namespace {

class ProcessTest : public testing::Test {
 protected:
  ProcessTest() {
    std::filesystem::remove_all(directory_);
    ::getrlimit(RLIMIT_NOFILE, &files_);
    files_.rlim_cur = files_.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &files_);
  }
  ~ProcessTest() override {
    if (pid_ != 0) {
      EXPECT_EQ(End(SIGTERM), 0) << "a sanitizer's finding ends it otherwise";
    }
    std::filesystem::remove_all(directory_);
  }

  // Starts beachd. The test stops reading the log once the server is ready, so every later log line
  // raises SIGPIPE in the server.
  void Start() {
    const std::string program = BinDir() + "/beachd";
    int log[2];
    ASSERT_EQ(::pipe2(log, O_CLOEXEC), 0);
    if ((pid_ = ::fork()) == 0) {
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      ::dup2(log[1], STDERR_FILENO);
      ::setrlimit(RLIMIT_NOFILE, &files_);
      ::execl(program.c_str(), "beachd", "--dir", directory_.c_str(), "--bind=127.0.0.1",
              "--port=0", "--http-port=off", "--reactors=2", "--write-buffer=64kb", nullptr);
      ::_exit(127);
    }
    ::close(log[1]);
    std::string said;
    for (char c = 0; !said.ends_with("http-port") && ::read(log[0], &c, 1) == 1;) said += c;
    ::close(log[0]);
    ASSERT_TRUE(said.ends_with("http-port")) << said;
    port_ = std::stoi(said.substr(said.find(" port=") + 6));
  }
  int End(int signal) {
    int status = 0;
    ::kill(pid_, signal);
    ::waitpid(std::exchange(pid_, 0), &status, 0);
    return status;
  }
  RespClient Connect() const { return {net::PosixNetwork(), port_}; }
  std::uint64_t Figure(const std::string& name) const {
    const std::string info = Connect().Ask("INFO");
    return std::stoull(info.substr(info.find("\n" + name + ":") + name.size() + 2));
  }

  // Sends `signal` to the server while four clients are running commands, and returns its exit
  // status.
  int EndUnderLoad(int signal, Random& random) {
    std::vector<std::jthread> clients;
    for (int i = 0; i < 4; ++i) {
      RespClient client = Connect();
      EXPECT_EQ(client.Ask("PING"), "PONG");
      clients.emplace_back(
          [this, own = Random(random.Next()), connected = std::move(client)]() mutable {
            history_.Drive(connected, own, INT32_MAX);
          });
    }
    RespClient filler = Connect();  // These writes fill WAL files and cause flushes.
    for (std::uint64_t i = 1 + random.Uniform(12); i > 0; --i)
      filler.Ask("SET filler " + std::string(20'000, 'x'));
    return End(signal);
  }
  std::string Judge() {
    Start();
    RespClient last = Connect();
    return history_.Judge(last);
  }

  const std::string directory_ = testing::TempDir() + "beachd_" + std::to_string(::getpid());
  rlimit files_{};
  pid_t pid_ = 0;
  std::uint64_t port_ = 0;
  CounterHistory history_;
};

TEST_F(ProcessTest, AHundredKillsLoseNothingAcknowledged) {
  CampaignSeeds kills(100);
  SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(kills.first()));
  while (const auto seed = kills.Next()) {
    Random random(*seed);
    ASSERT_NO_FATAL_FAILURE(Start());
    ASSERT_EQ(EndUnderLoad(SIGKILL, random), SIGKILL);
  }
  EXPECT_EQ(Judge(), "");
  std::printf("PROOF server_kills kills=%lu answered=%lu unknown=%lu\n", kills.given(),
              history_.answered(), history_.unknown());
}

TEST_F(ProcessTest, AStopUnderLoadEndsWellAndLosesNothing) {
  Random random(1);
  Start();
  EXPECT_EQ(EndUnderLoad(SIGTERM, random), 0);
  EXPECT_EQ(Judge(), "");
}

TEST_F(ProcessTest, EachOfAThousandClientsKnowsWhatAKillHasLeftOpen) {
  if (files_.rlim_max < 2100) GTEST_SKIP() << "needs 2,100 descriptors";
  constexpr int kClients = 1000, kWrites = 3;
  Start();
  std::vector<RespClient> clients;
  for (int i = 0; i < kClients; ++i) clients.push_back(Connect());
  for (int i = 0; i < kWrites * kClients; ++i) {
    if (i == kClients) {
      for (RespClient& client : clients) ASSERT_EQ(client.Read(), "1");
    }
    clients[i % kClients].Send("INCR c" + std::to_string(i % kClients));
  }
  End(SIGKILL);
  Start();
  RespClient reader = Connect();
  for (int i = 0; i < kClients; ++i) {
    int acknowledged = 1;
    while (clients[i].Read() == std::to_string(acknowledged + 1)) ++acknowledged;
    const int there = std::stoi(reader.Ask("GET c" + std::to_string(i)).substr(1));
    ASSERT_TRUE(acknowledged <= there && there <= kWrites)
        << i << ": " << acknowledged << ", " << there;
  }
}

TEST_F(ProcessTest, TenThousandIdleConnectionsCostLittleAndDroppedOnesNothing) {
  if (files_.rlim_max < 15'000) GTEST_SKIP() << "needs 15,000 descriptors";
  Start();
  for (int i = 0; i < 1000; ++i) Connect().Send("SET a 1\nCOMMAND");
  std::vector<std::unique_ptr<net::Stream>> idle;
  while (idle.size() < 10'000) {
    idle.push_back(
        *net::PosixNetwork().Connect({"127.0.0.1", static_cast<std::uint16_t>(port_)}, UINT64_MAX));
    // Wait for the server to empty its accept queue.
    if (idle.size() % 100 == 0) Connect().Ask("PING");
  }
  for (int looks = 0; Figure("connected_clients") != 10'001; ++looks) ASSERT_LT(looks, 10'000);
  EXPECT_EQ(Connect().Ask("INCR n"), "1");
  // That is the size of the connections themselves, without any buffer.
  EXPECT_LT(Figure("client_memory"), 10'000 * 1200u);
}

TEST_F(ProcessTest, ClientsCannotTakeTheDescriptorsOfTheEngine) {
  files_ = {80, 80};
  Start();
  std::vector<RespClient> clients;
  for (int i = 0; i < 100; ++i) clients.push_back(Connect());
  EXPECT_EQ(clients.back().Read(), "-ERR max number of clients reached");
  EXPECT_EQ(clients.front().Ask("SET a 1\nBEACH.COMPACT\nGET a"), "OK, OK, \"1\"");
}

TEST_F(ProcessTest, MemoryReturnsToTheSystemAfterLargeValues) {
#if defined(BEACHDB_SANITIZED)
  GTEST_SKIP() << "the sanitizer replaces the allocator";
#endif
  Start();
  RespClient client = Connect();
  for (int i = 0; i < 24; ++i) {
    const std::string key = "large" + std::to_string(i);
    ASSERT_EQ(client.AskWords({"SET", key, std::string(8'000'000, 'x')}), "OK");
    ASSERT_EQ(client.Ask("BEACH.FLUSH\nSTRLEN " + key), "OK, 8000000");
  }
  ASSERT_EQ(client.Ask("FLUSHALL\nBEACH.COMPACT"), "OK, OK");
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  while (Figure("used_memory_rss") > Figure("used_memory") + (24u << 20))
    ASSERT_LT(std::chrono::steady_clock::now(), deadline) << Figure("used_memory_rss");
}

TEST(LogWriterTest, HiddenDataStaysHiddenWhateverItContains) {
  service::Settings settings;
  EXPECT_EQ(server::TextForLog(settings, "the key 'a' is bad"), "the key 'a' is bad");
  settings.hide_user_data_from_log = 1;
  const std::pair<const char*, const char*> rows[] = {
      {"the key 'a' is bad", "the key (hidden) is bad"},
      {"the key 'a' b 'c': why", "the key (hidden): why"},
      {"'a\"' comes after \"b'\", so", "(hidden), so"},
      {"Redis's file has the field `a`", "Redis's file has the field (hidden)"},
      {"run `beach verify` for 'a' now", "run `beach verify` for (hidden) now"},
      {"from 'a' to 'trunca...", "from (hidden)"},
      {"from ' trunca...", "from (hidden)"},
      {"Redis's files: run `beach verify`", "Redis's files: run `beach verify`"},
  };
  for (const auto& [message, shown] : rows) EXPECT_EQ(server::TextForLog(settings, message), shown);
}

TEST(LogWriterTest, AFullPipeBlocksNoCallerAndEveryLineIsWrittenOrCounted) {
  int ends[2];
  ASSERT_EQ(::pipe2(ends, O_CLOEXEC), 0);
  const service::Settings settings;
  constexpr int kLines = 3000;
  std::optional<server::LogWriter> writer(std::in_place, settings, ends[1]);
  for (int i = 0; i < kLines; ++i) writer->Log(LogLevel::kInfo, std::string(1000, 'x'));
  FILE* const log = ::fdopen(ends[0], "r");
  int written = 0, dropped = 0;
  for (char line[2000];
       written + dropped < kLines && std::fgets(line, sizeof line, log) != nullptr;) {
    const char* warning = std::strstr(line, " warning ");
    warning != nullptr ? dropped += std::stoi(warning + 9) : ++written;
  }
  EXPECT_GT(dropped, 0);
  EXPECT_EQ(written + dropped, kLines);
  writer.reset();
  std::fclose(log);
  ::close(ends[1]);
}

}  // namespace
}  // namespace beachdb::process_test
