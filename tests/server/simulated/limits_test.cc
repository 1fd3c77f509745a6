// Each documented limit accepts a request at the limit, rejects one beyond it, and is given back.
#include <array>
#include <cstddef>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::limits_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)
using testing::Not;

SIM_TEST(LimitsTest, EverySizeIsAcceptedAtItsLimitAndRejectedOneByteBeyond) {
  settings.max_value_size = 2000;
  struct Row {
    std::size_t limit;
    std::vector<std::string> words;  // "@" stands for a string of the size under test
    const char* setup = "PING";
  };
  const Row rows[] = {{65536, {"SET", "@", "1"}},
                      {65536, {"MGET", "a", "@"}},
                      {65532, {"SET", "@", "1"}, "SELECT 15"},
                      {65532, {"SET", "@", "1"}, "MULTI\nSELECT 1"},
                      {65536, {"RENAME", "a", "@"}, "SET a 1"},
                      {65532, {"COPY", "a", "@", "DB", "1"}, "SET a 1"},
                      {2000, {"SET", "a", "@"}},
                      {2000, {"GETSET", "a", "@"}},
                      {2000, {"SETEX", "a", "100", "@"}},
                      {2000, {"MSET", "a", "1", "b", "@"}},
                      {1997, {"APPEND", "a", "@"}, "SET a 123"},
                      {1990, {"SETRANGE", "a", "10", "@"}, "DEL a"},
                      {4096, {"KEYS", "@"}},
                      {4096, {"SCAN", "0", "MATCH", "@"}},
                      {1024, {"PUBLISH", "@", "x"}},
                      {1024, {"SUBSCRIBE", "@"}},
                      {1024, {"PSUBSCRIBE", "@"}},
                      {2047, {"CONFIG", "GET", "@"}}};
  for (const Row& row : rows) {
    for (const std::size_t size : {row.limit + 1, row.limit}) {
      std::vector<std::string> words = row.words;
      for (std::string& word : words) {
        if (word == "@") word.assign(size, 'x');
      }
      const std::string reply = Brief(ConnectAfter(*this, row.setup).AskWords(words));
      EXPECT_EQ(reply == "-ERR", size > row.limit) << words[0] << " with " << size << " bytes";
    }
  }
}

SIM_TEST(LimitsTest, NoCommandReachesTheReservedKeysOfDatabaseZero) {
  const std::string key = R"("\xff\xffd\x02k")";
  ConnectAfter(*this, "SET a 0\nSELECT 2\nSET k theirs\nSELECT 1\nSET a 1\nSET " + key + " 1");
  for (const std::string& line :
       {"GET " + key, "SET " + key + " x", "DEL " + key, "MSET a 1 " + key + " x",
        "RENAME a " + key, "COPY a " + key + " REPLACE", "WATCH " + key, "BEACH.HISTORY " + key,
        "BEACH.EXPLAIN GET " + key, "SELECT 1\nCOPY a " + key + " DB 0 REPLACE",
        "SELECT 1\nMOVE " + key + " 0"}) {
    EXPECT_THAT(Ask(line), HasSubstr("-ERR")) << line;
  }
  EXPECT_FALSE(Native().Write(BatchBuilder().Delete("\xff\xff\x64\x02k").batch()).ok());
  EXPECT_EQ(Ask("KEYS *\nBEACH.COUNT\nBEACH.DELRANGE a ''\nFLUSHDB\nSELECT 2\nGET k"),
            R"(["a"], 1, OK, OK, OK, "theirs")");
}

SIM_TEST(LimitsTest, ARequestInEitherRespFormIsLimitedAndMoreSoBeforeTheLogin) {
  settings.max_request_size = 20'000;
  SetShopRights(*this, {}, {});
  for (const bool logged_in : {true, false}) {
    const std::size_t limit = logged_in ? 20'000 : 16'384;
    for (const std::size_t size : {limit, limit + 1}) {
      for (const std::string& request : {RespRequest({"EXISTS", std::string(size - 26, 'k')}),
                                         "EXISTS " + std::string(size - 9, 'k') + "\r\n"}) {
        ASSERT_EQ(request.size(), size);
        RespClient client = logged_in ? ConnectAfter(*this, "AUTH root") : Connect();
        const char* const served = logged_in ? "0, PONG" : "-NOAUTH, -NOAUTH";
        EXPECT_EQ(ReadBrief(client.SendBytes(request + "PING\n"), 2),
                  size > limit ? "-ERR, (closed)" : served)
            << request.substr(0, 6) << " with " << size << " bytes";
      }
    }
  }
  EXPECT_EQ(Brief(Connect().SendBytes(std::string(17'000, 'x')).Read()), "-ERR");
}

SIM_TEST(LimitsTest, TheSizeLimitsOfATransactionApplyToTheSumOfItsCommands) {
  KeepStringsWhole();
  settings.max_request_size = 20'000;
  RespClient client = ConnectAfter(*this, "SETRANGE source 6999 x");
  client.Ask(
      "SETRANGE large 27999 x");  // A transaction may write four times the size of a request.
  const std::string literal = "SET k{} " + std::string(7000, 'x');
  for (const std::string& member :
       std::vector<std::string>{"SETRANGE k{} 27999 x", "COPY large k{}", "GET source", literal}) {
    for (const int count : {3, 2}) {
      std::string lines = "MULTI\nSET marker 1\n";
      for (int i = 0; i < count; ++i) lines += fmt::format(fmt::runtime(member), i) + "\n";
      client.Ask(lines + "EXEC");
      EXPECT_EQ(client.Ask("DEL marker"), count == 2 ? "1" : "0") << member.substr(0, 20);
      client.Ask("DEL k0 k1 k2");
    }
  }
}

SIM_TEST(LimitsTest, EveryWayToCloseOneOf64ScansAllowsAnother) {
  RespClient client = ConnectAfter(*this, "SET a 1");
  for (int i = 1; i <= 64; ++i) ASSERT_EQ(client.Ask("BEACH.OPEN a b"), std::to_string(i));
  EXPECT_EQ(Ask("BEACH.OPEN a b"), "1") << "the limit is per connection";
  for (const char* close : {"BEACH.CLOSE 1", "BEACH.NEXT 2 5\nBEACH.NEXT 2 5", "RESET"}) {
    EXPECT_THAT(client.Ask("BEACH.OPEN a b"), StartsWith("-")) << close;
    client.Ask(close);
    EXPECT_THAT(client.Ask("BEACH.OPEN a b"), Not(StartsWith("-"))) << close;
  }
}

SIM_TEST(LimitsTest, EveryWayToUnsubscribeGivesBackTheAllowanceForPatterns) {
  const auto pattern = [](char name, std::size_t size) {
    return name + ("*" + std::string(size, 'x'));
  };
  for (const std::string& release :
       std::vector<std::string>{"PUNSUBSCRIBE " + pattern('a', 1000), "PUNSUBSCRIBE", "RESET"}) {
    RespClient client = Connect();
    for (const char name : {'a', 'b', 'c', 'd', 'a'})
      client.Ask("PSUBSCRIBE " + pattern(name, 1000));
    EXPECT_EQ(AskBrief(client, "PSUBSCRIBE " + pattern('e', 97)), "-ERR");
    EXPECT_THAT(client.Ask("PSUBSCRIBE " + pattern('e', 96)), testing::EndsWith(" 5]"));
    client.Ask("PUNSUBSCRIBE " + pattern('z', 1000));  // The client does not have this pattern.
    EXPECT_EQ(AskBrief(client, "PSUBSCRIBE f*x"), "-ERR");
    client.Send(release).Read(release == "PUNSUBSCRIBE" ? 5 : 1);
    EXPECT_THAT(client.Ask("PSUBSCRIBE " + pattern('g', 1000)), StartsWith("[\"psubscribe\""));
  }
}

// Sends `command` with new names until the server rejects it, and returns how often it succeeded.
int Hoard(RespClient& client, const std::string& command) {
  const std::size_t padding = command == "SUBSCRIBE {}" ? 1000 : 4000;
  for (int count = 0; count < 100; ++count) {
    const std::string name = std::to_string(count) + std::string(padding, 'x');
    const std::string reply = client.Ask(fmt::format(fmt::runtime(command), name));
    if (!reply.starts_with('-')) continue;
    EXPECT_THAT(reply, HasSubstr("client-memory"));
    return count;
  }
  return 100;
}

SIM_TEST(LimitsTest, OneConnectionRetainsAQuarterOfClientMemoryAndAllTogetherHalf) {
  settings.client_memory = 512u << 10;
  for (const std::string command : {"WATCH {}", "SUBSCRIBE {}", "BEACH.OPEN {} z"}) {
    SCOPED_TRACE(command);
    std::vector<RespClient> clients;
    std::vector<int> counts;
    for (int i = 0; i < 3; ++i) {
      counts.push_back(Hoard(clients.emplace_back(Connect()), command));
      Pass(2500);  // An idle connection gives its buffers back.
    }
    EXPECT_GT(counts[0], 10);
    EXPECT_LE(counts[0] * (command == "SUBSCRIBE {}" ? 2000 : 4000), 128 << 10);
    EXPECT_NEAR(counts[1], counts[0], 1);
    EXPECT_LE(counts[2], counts[0] / 8 + 1) << "only the first 16 KiB are always granted";
    for (RespClient& client : clients) client.Ask("RESET");
    Pass(2500);
    EXPECT_EQ(Hoard(clients[2], command), counts[0]);
    clients.clear();
    Pass();
  }
}

SIM_TEST(LimitsTest, ASubscribeThatMemoryRefusesReportsExactlyTheSubscriptionsThatItMade) {
  settings.client_memory = 1;
  std::vector<std::string> words = {"SUBSCRIBE"};
  for (int i = 100; i < 900; ++i) words.push_back("c" + std::to_string(i));
  RespClient client = Connect();
  int confirmed = 0;
  std::string reply = client.AskWords(words);
  for (; reply.starts_with("[\"subscribe\""); reply = client.Read()) ++confirmed;
  EXPECT_EQ(Brief(reply), "-ERR");
  RespClient observer = Connect();
  EXPECT_EQ(InfoField(observer, "pubsub_channels"), std::to_string(confirmed));
}

SIM_TEST(LimitsTest, AnUnsubscribeWhoseReplyExceedsTheFreeMemoryIsStillAnsweredInFull) {
  RespClient client = Connect();
  for (int i = 0; i < 30; ++i) client.Ask(fmt::format("SUBSCRIBE {:01000}", i));
  settings.client_memory = 1;
  client.Send("UNSUBSCRIBE");
  for (int left = 29; left >= 0; --left)
    ASSERT_THAT(client.Read(), testing::EndsWith(fmt::format("\" {}]", left)));
  EXPECT_EQ(client.Ask("PING"), "PONG");
}

SIM_TEST(LimitsTest, ASlowReaderIsDroppedOnlyWhenMemoryIsScarce) {
  settings.stall_timeout = 3 * service::kSecond;
  RespClient observer = ConnectAfter(*this, "SETRANGE large 900000 x"), slow = Connect();
  slow.Send("GET large");
  const auto read_slowly = [&] {
    std::array<char, 1000> bytes{};
    for (int i = 0; i < 12; ++i) {
      Pass(500);
      static_cast<void>(slow.stream().Read(bytes));
    }
  };
  read_slowly();
  EXPECT_EQ(InfoField(observer, "connected_clients"), "2");
  settings.client_memory = 1u << 20;
  read_slowly();
  EXPECT_EQ(InfoField(observer, "connected_clients"), "1");
}

SIM_TEST(LimitsTest, ASlowSenderThatMakesProgressIsNotDropped) {
  settings.stall_timeout = 3 * service::kSecond;
  const std::string request = RespRequest({"SET", "a", std::string(5000, 'x')});
  RespClient client = Connect();
  for (std::size_t sent = 0; sent < request.size(); sent += 1000) {
    client.SendBytes(request.substr(sent, 1000));
    Pass(2000);
  }
  EXPECT_EQ(client.Read(), "OK");
}

SIM_TEST(LimitsTest, AClosedConnectionFreesItsPlace) {
  settings.max_connections = 2;
  RespClient first = ConnectAfter(*this, "PING"), second = ConnectAfter(*this, "PING");
  EXPECT_THAT(Brief(Ask("PING")), testing::AnyOf("-ERR", "(closed)"));
  EXPECT_EQ(second.Send("QUIT\nSET a 1").Read(2), "OK, (closed)");
  Pass(3000);
  EXPECT_EQ(Ask("GET a"), "nil");
}

}  // namespace
}  // namespace beachdb::server_test::limits_test
