// Tests the C++ client with a list of addresses. Two standalone servers stand in for the nodes of a
// cluster, so the data of each server shows which requests reached it.
#include <functional>
#include <optional>
#include <string>

#include "tests/server/simulated/sim_server.h"

namespace beachdb::client_failover_test {
namespace {

constexpr const char* kBoth = "sim:6379,sim:6380";

// Runs a second server, on port 6380, beside the one of SimServer.
struct TwoServers : server_test::SimServer {
  void RunBoth(const std::function<void()>& body) {
    Run([&] {
      StartSecond();
      body();
      second.reset();
    });
  }
  void StartSecond() {
    second.emplace(second_settings,
                   server::ServerContext{world, network, second_log, [](LogLevel, auto) {}, [] {},
                                         [] { return service::ProcessUsage(); }});
    ASSERT_TRUE(second->Start(access).ok());
  }
  Result<Client> Open(const std::string& addresses, ClientOptions options = {}) {
    options.network = &network;
    return Client::Connect(addresses, options);
  }
  std::string AskSecond(const std::string& lines) { return RespClient(network, 6380).Ask(lines); }
  // Runs `body`, and runs `event` on another thread `ms` milliseconds after the start.
  void During(const std::function<void()>& body, std::uint64_t ms,
              const std::function<void()>& event) {
    const auto thread = world.scheduler().Spawn("event", [&] {
      Pass(ms);
      event();
    });
    body();
    world.scheduler().Join(thread);
  }
  std::uint64_t NowMs() { return world.clock().MonotonicNanos() / service::kMillisecond; }

  StandaloneLog second_log{world.clock()};
  service::Settings second_settings{
      .dir = "/second", .bind = "sim", .port = 6380, .memory = 8u << 20, .read_threads = 2};
  std::optional<server::Server> second;
};

#define FAILOVER_TEST(name)                 \
  struct name : TwoServers {                \
    void Body();                            \
  };                                        \
  TEST(ClientFailoverTest, name) {          \
    name test;                              \
    test.RunBoth([&test] { test.Body(); }); \
  }                                         \
  void name::Body()

FAILOVER_TEST(ConnectsToTheFirstNodeThatAnswers) {
  const auto silent = network.Listen({"sim", 2});
  auto client = Open("sim:1,sim:2, sim:6380,sim:6379");
  ASSERT_TRUE(client.ok()) << client.error().ToString();
  ASSERT_TRUE(client->Put("a", "1").ok());
  EXPECT_EQ(Ask("EXISTS a") + AskSecond("EXISTS a"), "01");

  const Error none = Open("sim:1,sim:3").error();
  EXPECT_EQ(none.code(), Code::kBusy);
  EXPECT_EQ(none.message(), "no node is available: connection refused; connection refused");
  for (const char* malformed : {"sim:6379,", ",sim:6379", "sim:6379,sim:port"})
    EXPECT_EQ(Open(malformed).error().code(), Code::kInvalidArgument) << malformed;
  EXPECT_FALSE(Open("/run/a,sim:6379").ok()) << "the path of a socket was split at its comma";
}

FAILOVER_TEST(LogsInAndSelectsTheDatabaseOnTheNextNode) {
  access.users = {{"shop", *service::HashPassword("till", 2), {""}, {""}}};
  server->ReplaceAccess(access);
  second->ReplaceAccess(access);
  EXPECT_THAT(Open(kBoth, {.user = "shop", .password = "wrong"}).error().message(),
              testing::StartsWith("WRONGPASS"));
  const ClientOptions options = {.user = "shop", .password = "till", .database = 3};
  Client client = *Open(kBoth, options);
  ASSERT_TRUE(client.Watch({"a"}).ok());
  server.reset();
  ASSERT_TRUE(client.Put("a", "1").ok());
  EXPECT_EQ(*Open("sim:6380", options)->Get("a"), "1");
  EXPECT_EQ(client.Commit(BatchBuilder().Put("a", "2").batch()).error().code(), Code::kConflict);
}

FAILOVER_TEST(LeavesAStoppingNodeWithoutAnError) {
  Client client = *Open(kBoth);
  constexpr int kWrites = 40;
  const auto count = [&] {
    for (int i = 0; i < kWrites; ++i, Pass()) EXPECT_TRUE(client.Call({"INCR", "n"}).status.ok());
  };
  const std::uint64_t start = NowMs();
  During(count, kWrites / 2, [&] { EXPECT_TRUE(server->Stop().ok()); });
  EXPECT_LT(NowMs() - start, 500u) << "the client waited for the node to close the connection";
  Start();
  const auto counter = [&](const char* node) {
    return *Open(node)->Call({"INCRBY", "n", "0"}).integer;
  };
  EXPECT_GT(counter("sim:6380"), 0);
  EXPECT_EQ(counter("sim:6379") + counter("sim:6380"), kWrites);
}

FAILOVER_TEST(NeverResendsAWriteWithAnUnknownOutcome) {
  Client client = *Open(kBoth);
  log.HoldTurns();
  During([&] { EXPECT_TRUE(Client::IsUnknown(client.Put("a", "1"))); }, 10,
         [&] { Ask("CLIENT KILL USER default"); });
  log.Release();
  Pass();
  EXPECT_EQ(Ask("EXISTS a") + AskSecond("EXISTS a"), "10");
  ASSERT_TRUE(client.Put("b", "1").ok());
  EXPECT_EQ(Ask("EXISTS b") + AskSecond("EXISTS b"), "01");
}

FAILOVER_TEST(RepeatsAReadThatANodeDoesNotAnswer) {
  AskSecond("SET a second");
  Client client = *Open(kBoth, {.deadline_ms = 4000});
  log.HoldBarriers();
  const auto value = client.Get("a");
  ASSERT_TRUE(value.ok()) << value.error().ToString();
  EXPECT_EQ(*value, "second");
}

FAILOVER_TEST(RetriesUntilTheTimeoutWhileAllNodesAreDown) {
  Client client = *Open(kBoth, {.deadline_ms = 3000});
  Client without_retries = *Open(kBoth, {.retries = 0});
  server.reset();
  second.reset();
  const std::uint64_t start = NowMs();
  EXPECT_EQ(without_retries.Put("a", "1").error().code(), Code::kBusy);
  EXPECT_EQ(NowMs(), start);
  EXPECT_EQ(client.Put("a", "1").error().code(), Code::kBusy);
  EXPECT_NEAR(static_cast<double>(NowMs() - start), 3000, 100);
  During([&] { EXPECT_TRUE(client.Put("a", "1").ok()); }, 2000, [&] { StartSecond(); });
}

#undef FAILOVER_TEST

}  // namespace
}  // namespace beachdb::client_failover_test
