// Tests that the memory charged to a client is released, and that one client cannot use up the
// memory of the others.
#include <fmt/format.h>

#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {
namespace memory_test {

SIM_TEST(MemoryTest, EverythingIsGivenBackWhetherTheConnectionStaysOrLeaves) {
  const std::string name(1000, 'n');
  Ask("SETRANGE large 2000000 x");
  const std::pair<std::string, std::string> cycles[] = {
      {"WATCH " + name, "UNWATCH"},
      {"WATCH " + name + "\nMULTI\nGET large", "EXEC"},
      {"MULTI\nSET " + name + " 1", "DISCARD"},
      {"SUBSCRIBE " + name, "UNSUBSCRIBE"},
      {"PSUBSCRIBE " + name, "RESET"},
      {"BEACH.OPEN " + name + " z", "BEACH.CLOSE 1"}};
  for (const auto& [acquire, release] : cycles) {
    SCOPED_TRACE(release);
    {
      RespClient client = Connect();
      client.Ask("PING");
      Pass(3000);
      const std::uint64_t at_rest = service().memory.used();
      client.Ask(acquire);
      Pass(3000);
      EXPECT_GT(service().memory.used(), at_rest + name.size());
      client.Ask(release);
      Pass(3000);
      EXPECT_EQ(service().memory.used(), at_rest);
      client.Send(acquire + "\nGET large");
    }
    Pass(3000);
    EXPECT_EQ(service().memory.used() + service().metrics.connections + db().GetStats().snapshots,
              0u);
  }
}

SIM_TEST(MemoryTest, IdleConnectionsCannotHoldAllOfIt) {
  settings.client_memory = 1u << 20;
  Ask("SETRANGE page 20000 x");
  std::vector<RespClient> hoarders;
  for (int i = 0; i < 6; ++i) {
    RespClient& hoarder = hoarders.emplace_back(Connect());
    int keys = 0;
    while (hoarder.Ask(fmt::format("WATCH {:08000}", keys)) == "OK") ++keys;
    EXPECT_LE(keys, 32);
  }
  EXPECT_EQ(Ask("GET page").size(), 20'003u);
}

SIM_TEST(MemoryTest, ATransactionMayFillTheShareOfItsConnection) {
  settings.client_memory = 2u << 20;  // A connection may retain 512 KiB of this.
  RespClient client = Connect();
  // A queued INCR takes about 100 bytes, so this queues about 10 KB.
  const auto queue_100_commands = [&] {
    std::string lines = "INCR n";
    for (int i = 1; i < 100; ++i) lines += "\nINCR n";
    return client.Ask(lines);
  };
  client.Ask("MULTI");
  for (int i = 0; i < 44; ++i)
    ASSERT_THAT(queue_100_commands(), testing::Not(HasSubstr("client-memory"))) << "batch " << i;
  EXPECT_THAT(client.Ask("EXEC"), testing::EndsWith(" 4399 4400]"));
  EXPECT_EQ(service().memory.refusals(), 0u);

  // The limit still applies: it is reached at 98% of the share or more, and is counted once.
  client.Ask("MULTI");
  int batches = 0;
  while (batches < 60 && queue_100_commands().find("-ERR") == std::string::npos) ++batches;
  EXPECT_THAT(batches, testing::AllOf(testing::Ge(51), testing::Le(52)));
  EXPECT_EQ(service().memory.refusals(), 1u);
  EXPECT_THAT(client.Ask("EXEC"), StartsWith("-EXECABORT"));
}

SIM_TEST(MemoryTest, WithoutFreeMemorySmallRequestsAreServedAndSelectHolds) {
  settings.client_memory = 1;
  RespClient client = Connect();
  for (const std::size_t size : {12'000, 14'000})
    EXPECT_EQ(client.AskWords({"SET", "a", std::string(size, 'x')}), "OK");
  std::string lines = "PING";
  for (int i = 0; i < 300; ++i) lines += "\nSELECT 1\nINCR n\nSELECT 2";
  EXPECT_THAT(client.Ask(lines), testing::Not(HasSubstr("client-memory")));
  EXPECT_EQ(Ask("SELECT 1\nGET n"), "OK, \"300\"");
}

SIM_TEST(MemoryTest, ARequestOfUpToAQuarterOfTheMemoryDoesNotCloseItsConnection) {
  settings.client_memory = 2u << 20;
  for (std::size_t size = 320u << 10; size <= 512u << 10; size += 16u << 10) {
    RespClient client = Connect();
    EXPECT_THAT(client.AskWords({"PUBLISH", "c", std::string(size, 'x')}),
                testing::AnyOf("0", HasSubstr("client-memory")));
    EXPECT_EQ(client.Ask("PING"), "PONG") << "after a message of " << size << " bytes";
    Pass();
  }
}

SIM_TEST(MemoryTest, OnlyARequestThatAnIdleServerAcceptsIsToldToTryAgain) {
  Ask("SETRANGE small 100000 x\nSETRANGE large 1500000 x");
  settings.client_memory = 2u << 20;
  const auto write = [](int count) -> std::vector<std::string> {
    return {"EVAL", "for i = 1, ARGV[1] do redis.call('SET', i, string.rep('x', 10000)) end", "0",
            std::to_string(count)};
  };
  const std::pair<std::vector<std::string>, std::vector<std::string>> requests[] = {
      {{"GET", "small"}, {"GET", "large"}},
      {{"SET", "a", std::string(100'000, 'x')}, {"SET", "a", std::string(550'000, 'x')}},
      {write(440), write(900)}};
  for (const auto& [fitting, too_large] : requests) {
    SCOPED_TRACE(fitting[0]);
    Pass(3000);
    EXPECT_THAT(Connect().AskWords(too_large), testing::MatchesRegex("-ERR.*client-memory.*"));
    service::Charge others(service().memory);
    others.Set(settings.client_memory);
    EXPECT_THAT(Connect().AskWords(fitting), StartsWith("-TRYAGAIN"));
    others.Set(0);
    EXPECT_THAT(Connect().AskWords(fitting), testing::Not(StartsWith("-")));
  }
}

SIM_TEST(MemoryTest, ACommandThatNeedsSeveralBuffersOrGrowsInStepsIsNotToldToTryAgainInVain) {
  ASSERT_EQ(Ask("SETRANGE large 6000000 x\nBITOP NOT plain large"), "6000001, 6000001");
  Pass(3000);
  settings.client_memory = 2u << 20;
  service::Charge idle_clients(service().memory);
  idle_clients.Set(50'000);
  const auto error_of = [&](const char* command) {
    Pass();
    const std::string reply = Connect().Ask(command);
    return reply.starts_with('-') ? reply : "";
  };
  const auto too_large = testing::MatchesRegex("-ERR.*client-memory.*");
  EXPECT_THAT(error_of("SETBIT plain 0 0"), too_large);
  for (int size = 400'000; size < 2'400'000; size += 250'000) {
    Ask(fmt::format("SETRANGE k {} x", size));
    for (const char* command : {"GET k", "DUMP k"})
      EXPECT_THAT(error_of(command), testing::AnyOf("", too_large)) << command << " " << size;
  }
}

SIM_TEST(MemoryTest, SubscribersShareALargeMessage) {
  std::vector<RespClient> subscribers;
  for (int i = 0; i < 10; ++i) subscribers.emplace_back(Connect()).Ask("SUBSCRIBE c");
  const std::string text(300'000, 'x');
  EXPECT_EQ(Connect().AskWords({"PUBLISH", "c", text}), "10");
  Pass();
  EXPECT_LT(service().memory.used(), 2 * text.size());
  for (RespClient& subscriber : subscribers)
    EXPECT_EQ(subscriber.Read(), R"(["message" "c" ")" + text + "\"]");
  EXPECT_THAT(Connect().Send("HELLO 3\nSUBSCRIBE own\nPUBLISH own hi\nPING").Read(5),
              testing::EndsWith("\"hi\"], 1, PONG"));
}

SIM_TEST(MemoryTest, TextRepliesAndRequestsHaveALimitThatIsCounted) {
  settings.max_request_size = 1024;
  EXPECT_THAT(Ask("HELLO 3\nINFO"), HasSubstr("-ERR the reply would have more"));
  EXPECT_THAT(Connect().AskWords({"SET", "k", std::string(3000, 'x')}),
              StartsWith("-ERR Protocol"));
  EXPECT_EQ(service().metrics.too_large, 2u);
}

SIM_TEST(MemoryTest, ADrippingRequestIsDropped) {
  RespClient client = Connect();
  client.SendBytes("*2\r\n$4\r\nECHO\r\n$90000\r\n" + std::string(80'000, 'x'));
  for (int i = 0; i < 8; ++i) {
    Pass(10'000);
    client.SendBytes("x");
  }
  EXPECT_EQ(service().metrics.dropped_stalled, 1u);
}

SIM_TEST(MemoryTest, WritesThatHaveArrivedRunAlthoughTheirClientHasLeft) {
  RespClient first = Connect();
  log.HoldTurns();
  first.Send("DEL nothing");
  Pass();
  {
    RespClient script = Connect();
    script.Send("PING\nSET a 1\nKEYS *\nSET b 1");
    Pass();
  }
  Pass();
  log.Release();
  Pass();
  EXPECT_EQ(Ask("EXISTS a b"), "2");
}

SIM_TEST(MemoryTest, ACursorCanBeRepeatedWhenTheTableIsFull) {
  settings.client_memory = 1u << 20;
  RespClient client = Connect();
  client.Ask("MSET a 1 b 2 c 3");
  std::string next;
  for (int i = 0; i < 150; ++i) {
    const std::string reply = client.Ask("SCAN 0 COUNT 1");
    next = "SCAN " + reply.substr(2, reply.find('"', 2) - 2) + " COUNT 1";
    client.Ask(next);
  }
  EXPECT_THAT(client.Ask(next), testing::EndsWith("[\"b\"]]"));
}

SIM_TEST(MemoryTest, LoginsAreCountedPastTheirDeadlineAndGetTheirOwnTimeout) {
  access.users = {
      {.name = "default", .password_hash = *service::HashPassword("pw", 2), .admin = true}};
  server->ReplaceAccess(access);
  RespClient client = Connect();
  client.Ask("AUTH pw");
  Pass(100'000);
  client.Ask("RESET");
  Pass(50'000);
  EXPECT_EQ(client.Ask("AUTH pw"), "OK");
  service::FailedLogins failures;
  for (int i = 0; i < 10; ++i) VerifyPassword(service(), {"default", "guess"}, failures);
  EXPECT_EQ(VerifyPassword(service(), {"default", "pw"}, failures), nullptr);
  EXPECT_EQ(service().metrics.logins_failed, 10u);
}

}  // namespace memory_test
}  // namespace beachdb::server_test
