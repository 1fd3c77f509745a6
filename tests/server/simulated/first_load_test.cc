// Tests what clients see while a server loads Redis's files, and the ends of append-only files.
#include <fmt/format.h>

#include "commands/table.h"
#include "predecessor/torn_end.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test::first_load_test {
namespace {

const std::string kLoading = "-LOADING Redis is loading the dataset in memory";

struct FirstStart : SimServer {
  // Starts the server beside an append-only file, and runs `after` if that succeeds. `during` runs
  // once while the server stores the file. Returns the error of the start, or "ok".
  std::string Load(
      const std::string& commands, const std::function<void()>& after = [] {},
      std::function<void()> during = {}) {
    EXPECT_TRUE(disk.CreateDirectory("/redis").ok());
    EXPECT_TRUE(disk.WriteFileSynced("/redis/appendonly.aof", commands).ok());
    settings.redis_dir = "/redis";
    bool stops = false;
    server::ServerContext context{
        world,
        network,
        log,
        [this](LogLevel, std::string_view line) { logged.append(line) += '\n'; },
        [&] { stops = true; },
        [] { return service::ProcessUsage(); }};
    context.should_stop = [&] {
      if (during && !service().load.is_running) Pass(2000);  // Clients wait for a short load.
      if (during && service().load.loaded_bytes > 0) std::exchange(during, nullptr)();
      return stops;
    };
    Status started;
    world.Run([&] {
      started = server.emplace(settings, context).Start(access);
      if (started.ok()) after();
      server.reset();
    });
    return started.ok() ? "ok" : started.ToString();
  }
};

std::string Set(const std::string& key, const std::string& value = "1") {
  return RespRequest({"SET", key, value});
}

TEST(FirstLoadTest, AConnectionGetsLoadingAndThenTheData) {
  FirstStart start;
  start.access.users = {
      {.name = "default", .password_hash = *service::HashPassword("root", 2), .admin = true},
      {"shop", *service::HashPassword("till", 2), {"price:"}, {"shop:"}}};
  const std::string commands = RespRequest({"SELECT", "1"}) + Set("a");
  std::optional<RespClient> client;
  const auto during = [&] {
    client.emplace(start.network, start.settings.port);
    EXPECT_THAT(client->Ask("PING"), StartsWith("-NOAUTH"));
    EXPECT_THAT(client->Ask("INFO"), StartsWith("-NOAUTH"));
    EXPECT_THAT(client->Ask("AUTH wrong"), StartsWith("-WRONGPASS"));
    EXPECT_THAT(start.Ask("AUTH shop till\nSHUTDOWN"), StartsWith("OK, -NOPERM"));
    EXPECT_THAT(start.Ask("HELLO 3 AUTH default root"), HasSubstr("standalone"));
    EXPECT_EQ(client->Ask("AUTH root\nSELECT 1\nCLIENT SETNAME early"), "OK, OK, OK");
    for (const char* line : {"PING", "GET a", "SET b 1", "DBSIZE", "SAVE", "SYNC", "BLPOP q 0",
                             "CONFIG SET maxmemory 1gb", "CONFIG GET maxmemory"})
      EXPECT_EQ(client->Ask(line), kLoading) << line;
    const std::string info = client->Ask("INFO");
    for (const std::string& field : {std::string("loading:1"), std::string("loaded_perc:100.00"),
                                     fmt::format("loading_total_bytes:{}", commands.size())})
      EXPECT_THAT(info, HasSubstr(field));
  };
  const auto after = [&] {
    EXPECT_EQ(client->Ask("PING\nINCR a\nEXISTS b\nCLIENT GETNAME"), R"(PONG, 2, 0, "early")");
    EXPECT_THAT(client->Ask("INFO persistence"), testing::Not(HasSubstr("loading:1")));
    client.reset();
  };
  EXPECT_EQ(start.Load(commands, after, during), "ok");
}

TEST(FirstLoadTest, EveryCommandIsAnsweredDuringTheLoad) {
  FirstStart start;
  const auto during = [&] {
    for (const service::CommandSpec& spec : service::BuiltinCommands().all()) {
      if (spec.name == "shutdown") continue;
      std::vector<std::string> words(std::abs(spec.arity), "1");
      words[0] = spec.name;
      const std::string reply = start.Connect().SendBytes(RespRequest(words)).Read();
      EXPECT_NE(reply, RespClient::kSilent) << spec.name;
      if (spec.route == service::Route::kWrite || spec.NeedsBarrier()) {
        EXPECT_THAT(reply, StartsWith("-")) << spec.name;
      }
    }
  };
  const auto after = [&] { EXPECT_EQ(start.Ask("KEYS *"), R"(["a"])"); };
  EXPECT_EQ(start.Load(Set("a"), after, during), "ok");
}

TEST(FirstLoadTest, NoTransactionRunsWithoutItsRefusedParts) {
  FirstStart start;
  std::optional<RespClient> queuing, watching;
  const auto during = [&] {
    EXPECT_EQ(queuing.emplace(start.network, start.settings.port).Ask("MULTI\nINCR a"),
              "OK, " + kLoading);
    EXPECT_EQ(watching.emplace(start.network, start.settings.port).Ask("WATCH a"), kLoading);
  };
  const auto after = [&] {
    EXPECT_THAT(queuing->Ask("INCR a\nEXEC"), StartsWith("QUEUED, -EXECABORT"));
    EXPECT_THAT(watching->Ask("MULTI\nINCR a\nEXEC"), StartsWith("OK, QUEUED, "));
    EXPECT_EQ(start.Ask("GET a"), R"("1")");
    queuing.reset();
    watching.reset();
  };
  EXPECT_EQ(start.Load(Set("a"), after, during), "ok");
}

TEST(FirstLoadTest, OnlyLargeFilesGetLoadingFromTheStart) {
  for (const std::size_t size : {1u << 20, 2u << 20}) {
    FirstStart start;
    const auto after = [&] { EXPECT_EQ(start.service().load.began_micros != 0, size > 1u << 20); };
    EXPECT_EQ(start.Load(Set("a", std::string(size, 'x')), after), "ok");
  }
}

TEST(FirstLoadTest, ShutdownEndsTheLoad) {
  FirstStart start;
  const auto during = [&] { EXPECT_EQ(start.Ask("SHUTDOWN SAVE"), RespClient::kClosed); };
  EXPECT_THAT(start.Load(
                  Set("a"), [] {}, during),
              HasSubstr("the server was stopped"));
  EXPECT_EQ(start.disk.Contents("/redis/appendonly.aof"), Set("a"));
  EXPECT_FALSE(start.disk.Has("/redis/dump.rdb"));
}

TEST(FirstLoadTest, ADamagedEndIsDroppedOnlyBelowTheLimit) {
  const std::string multi = RespRequest({"MULTI"}) + Set("b");
  const std::string long_value = "*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$900\r\n" + std::string(100, 'x');
  const struct {
    std::string open_transaction;
    std::string damage;
  } kCases[] = {{"", std::string(100, '\0')},
                {multi, std::string(100, '\0')},
                {"", "xx\r\n" + Set("b")},
                {"", long_value + "\r\n" + Set("c")}};
  for (const auto& c : kCases) {
    const std::string file = Set("a") + c.open_transaction + c.damage;
    for (const std::size_t limit : {std::size_t{0}, c.damage.size()}) {
      FirstStart start;
      start.settings.aof_load_corrupt_tail_max_size = limit;
      EXPECT_THAT(start.Load(file),
                  HasSubstr(fmt::format("corrupt-tail-max-size {}", c.damage.size() + 1)));
    }
    FirstStart start;
    start.settings.aof_load_corrupt_tail_max_size = c.damage.size() + 1;
    start.settings.aof_load_truncated = 0;
    EXPECT_EQ(start.Load(file, [&] { EXPECT_EQ(start.Ask("KEYS *"), R"(["a"])"); }), "ok");
    EXPECT_THAT(start.logged, HasSubstr("the load drops the last"));
  }
}

bool IsDamage(std::string_view incomplete) {
  return predecessor::EndsWithCompleteCommands(incomplete, [](std::string_view name) {
    return service::BuiltinCommands().Find(name) != nullptr;
  });
}

TEST(TornEndTest, CompleteCommandsAfterATearProveDamage) {
  const std::string torn =
      Set("k", "*1\r\n$4\r\nPING\r\n*2\r\n$3\r\nDEL\r\n$8000\r\n" + std::string(9000, '*'));
  const std::string last = "#TS:1\r\n" + Set("b");
  for (const std::size_t size : {50, 62, 63, 100, 1000}) {
    const std::string damaged = torn.substr(0, size) + Set("a");
    for (std::size_t more = 0; more <= last.size(); ++more) {
      EXPECT_TRUE(IsDamage(damaged + last.substr(0, more))) << size << " " << more;
      EXPECT_TRUE(IsDamage(damaged + last.substr(0, more) + std::string(20, '\0')));
    }
  }
}

TEST(TornEndTest, AValueWithCommandsMayBeTornAtAnyByte) {
  const std::string reply = RespRequest({"whelk", "conch"});
  for (const std::string& value : {Set("a") + Set("b") + Set("c"), Set("a") + " and text",
                                   fmt::format("cached: {0}{0}", reply)}) {
    const std::string command = RespRequest({"HSET", "k", "first", value, "second", value});
    for (std::size_t size = 0; size < command.size(); ++size)
      EXPECT_FALSE(IsDamage(command.substr(0, size))) << value << " at " << size;
  }
}

// Each word looks like the start of a command, which has all later words as its arguments.
TEST(TornEndTest, TheSearchGivesUpOnCommandsThatShareTheirWords) {
  std::string incomplete = "*2\r\n$3\r\nDEL\r\n$99999999\r\n";
  for (int i = 0; i < 100; ++i) incomplete += "$7\r\n*999999\r\n$3\r\nDEL\r\n";
  EXPECT_FALSE(IsDamage(incomplete));
  for (int i = 0; i < 100'000; ++i) incomplete += "$7\r\n*999999\r\n$3\r\nDEL\r\n";
  EXPECT_TRUE(IsDamage(incomplete));
}

SIM_TEST(FirstLoadTest, AStandaloneServerCannotBeToldToRequireAReplica) {
  EXPECT_THAT(Ask("CONFIG SET min-slaves-to-write 2"), HasSubstr("a second copy"));
  EXPECT_EQ(Ask("CONFIG SET min-replicas-to-write 0 aof-load-corrupt-tail-max-size 9"), "OK");
}

}  // namespace
}  // namespace beachdb::server_test::first_load_test
