// Runs the server with real threads and sockets, so that ThreadSanitizer can check it for races.
#include "daemon/server.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <thread>

#include <gtest/gtest.h>

#include "base/coding.h"
#include "beachdb/backup.h"
#include "daemon/http_routes.h"
#include "server_base/clock_records.h"
#include "server_base/standalone_log.h"
#include "tests/support/counter_history.h"
#include "tests/support/scratch.h"

namespace beachdb::server::server_test {
namespace {

TEST(ServerTest, ClientsOfEveryKindAtOnceSeeOneOrder) {
  service::Settings settings{
      .dir = ScratchDirectory("beachd_threads_" + std::to_string(::getpid())),
      .bind = "127.0.0.1",
      .port = 0,
      .reactors = 2,
      .slow_request = 0};
  StandaloneLog log(SystemClock());
  net::Network& network = net::PosixNetwork();
  Server server(
      settings,
      {SystemEnvironment(), network, log, {}, [] {}, [] { return service::ProcessUsage(); }});
  ASSERT_TRUE(server.Start({}).ok());
  CounterHistory history;
  std::vector<std::jthread> threads;
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    threads.emplace_back([&, random = Random(seed)]() mutable {
      RespClient client(network, settings.port);
      if (random.OneIn(2)) client.Ask("BEACH.DEADLINE 1");
      for (int i = 0; i < 30; ++i) history.Drive(client, random, 10);
    });
  }
  for (const char* lines : {"WATCH n0\nMULTI\nSELECT 1\nSET x 1 PX 1\nPUBLISH tide low\nINFO\nEXEC",
                            "AUTH default x\nSUBSCRIBE tide",
                            "BEACH.OPEN a z\nSCAN 0 COUNT 1\nCLIENT LIST\nLATENCY DOCTOR",
                            "CONFIG SET deadline 1m\nBEACH.COMPACT"}) {
    threads.emplace_back([&, lines] {
      for (int i = 0; i < 30; ++i) {
        RespClient client(network, settings.port);
        EXPECT_EQ((", " + client.Ask(lines)).find(", -"), std::string::npos) << lines;
        client.Send(lines);  // The client disconnects without reading the replies.
        server.ReplaceAccess({});
        EXPECT_EQ(Respond(server.service(), {"GET", i % 2 == 0 ? "/metrics" : "/v1/range"}).status,
                  200u);
      }
    });
  }
  threads.clear();
  RespClient last(network, settings.port);
  EXPECT_EQ(history.Judge(last), "");
  EXPECT_EQ(server.Stop().ToString(), "ok");
  std::filesystem::remove_all(settings.dir);
}

// Returns the TTL, in seconds, that a server in `directory` reports for the key `lease`.
std::int64_t ServedTtl(const std::string& directory) {
  service::Settings settings{.dir = directory, .bind = "127.0.0.1", .port = 0, .reactors = 1};
  StandaloneLog log(SystemClock());
  net::Network& network = net::PosixNetwork();
  Server server(
      settings,
      {SystemEnvironment(), network, log, {}, [] {}, [] { return service::ProcessUsage(); }});
  const Status started = server.Start({});
  EXPECT_EQ(started.ToString(), "ok");
  if (!started.ok()) return 0;
  const std::string reply = RespClient(network, settings.port).Ask("TTL lease");
  EXPECT_EQ(server.Stop().ToString(), "ok");
  return std::stoll(reply.substr(reply.find_first_of("-0123456789")));
}

TEST(ServerTest, ACopyKeepsTheTtlsOfAServerWhoseClockDiffered) {
  constexpr std::int64_t kTtl = 1800;  // seconds
  for (const std::int64_t lead : {-3600, 3600}) {
    SCOPED_TRACE(lead);
    const std::string root = ScratchDirectory("beachd_copies_" + std::to_string(::getpid()));
    {
      const std::uint64_t now_ms =
          SystemClock().WallMicros() / 1000 + static_cast<std::uint64_t>(lead * 1000);
      Db db = Db::Open(root + "/original", {.log = [](LogLevel, std::string_view) {}}).value();
      std::string record;
      PutFixed64(record, static_cast<std::uint64_t>(lead * 1000));
      ASSERT_TRUE(db.SetClockMs([now_ms] { return now_ms; }).ok());
      ASSERT_TRUE(db.Put(kClockLeadKey, record).ok());
      ASSERT_TRUE(db.PutExpiringMs("lease", "held", now_ms + kTtl * 1000).ok());
      ASSERT_TRUE(db.Checkpoint(root + "/checkpoint").ok());
      ASSERT_TRUE(CreateBackup(db, root + "/repository").ok());
    }
    ASSERT_TRUE(RestoreBackup(root + "/repository", 0, root + "/restored").ok());
    // The second start on the checkpoint must not convert it again.
    for (const char* copy : {"/checkpoint", "/checkpoint", "/restored"}) {
      EXPECT_LE(std::abs(ServedTtl(root + copy) - kTtl), 300) << copy;
    }
    // A restart of the original resets its clock, and shortens no TTL.
    EXPECT_GE(ServedTtl(root + "/original"), kTtl + std::max<std::int64_t>(lead, 0) - 300);
    std::filesystem::remove_all(root);
  }
}

}  // namespace
}  // namespace beachdb::server::server_test
