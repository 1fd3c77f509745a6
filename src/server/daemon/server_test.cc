// Runs the server with real threads and sockets, so that ThreadSanitizer can check it for races.
#include "daemon/server.h"

#include <filesystem>
#include <thread>

#include <gtest/gtest.h>

#include "daemon/http_routes.h"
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

}  // namespace
}  // namespace beachdb::server::server_test
