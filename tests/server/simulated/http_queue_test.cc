// The limits on HTTP connections and on the requests that wait for a thread pool.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/server/simulated/file_limit.h"
#include "tests/server/simulated/sim_http.h"

namespace beachdb::server_test::http_queue_test {
namespace {

using service::kMillisecond;

// This limit allows 8 HTTP connections, 4 waiting requests, and 2 waiting requests per host.
constexpr std::size_t kFiles = 64;

// A listener whose connections appear to come from the host that `host` names when they arrive.
struct HostListener final : net::Listener {
  struct HostStream final : net::Stream {
    Result<std::size_t> Read(std::span<char> out) override { return inner->Read(out); }
    Result<std::size_t> Write(std::string_view bytes) override { return inner->Write(bytes); }
    void EndWriting() override { inner->EndWriting(); }
    int descriptor() const override { return inner->descriptor(); }
    std::string peer() const override { return host + ":" + std::to_string(descriptor()); }

    std::unique_ptr<net::Stream> inner;
    std::string host;
  };

  Result<std::unique_ptr<net::Stream>> Accept() override {
    auto stream = std::make_unique<HostStream>();
    stream->inner = *inner->Accept();
    stream->host = host;
    return std::unique_ptr<net::Stream>(stream->inner != nullptr ? std::move(stream) : nullptr);
  }
  int descriptor() const override { return inner->descriptor(); }
  const net::Address& address() const override { return inner->address(); }

  std::unique_ptr<net::Listener> inner;
  std::string host;
};

SIM_TEST(HttpQueueTest, EachHostGetsHalfOfThePlacesAndEveryEndOfARequestFreesOne) {
  const FileLimit limit(*this, kFiles);
  settings.deadline = 50 * kMillisecond;
  auto owned = std::make_unique<HostListener>();
  HostListener& listener = *owned;
  listener.inner = *network.Listen({"sim", 7});
  std::vector<std::unique_ptr<net::Listener>> listeners;
  listeners.push_back(std::move(owned));
  server::ServerSite site(service());
  server::HttpServer http(site, network);
  ASSERT_TRUE(http.Start(std::move(listeners), std::nullopt).ok());
  http.NoteDatabaseOpen();

  // Each letter is a request from that host. It is in upper case if the request must be refused.
  for (const std::string hosts : {"aaAbbBC", "abcdEA", "abaAbC"}) {
    for (const std::string end : {"timeout", "disconnect", "answer", "disconnect and timeout"}) {
      SCOPED_TRACE(hosts + ", " + end);
      log.HoldBarriers();
      std::vector<WireClient> waiting;
      for (const char host : hosts) {
        listener.host = std::string(1, static_cast<char>(host | 0x20));
        WireClient client(*this, 7);
        client.SendGet("/v1/keys/a");
        Pass();
        if (host >= 'a') {
          waiting.push_back(std::move(client));
        } else {
          EXPECT_THAT(client.ReadResponse(), testing::MatchesRegex("503.*too many.*")) << host;
        }
      }
      EXPECT_EQ(WireClient(*this, 7).Get("/ready"), "200 ready\n");
      if (end.starts_with("disconnect")) waiting.clear();
      if (!end.ends_with("timeout")) log.Release();
      for (WireClient& client : waiting)
        EXPECT_THAT(client.ReadResponse(), HasSubstr(end == "answer" ? "no such key" : "deadline"));
      Pass(60);
    }
  }
}

SIM_TEST(HttpQueueTest, OnlyAConnectionBeyondTheLimitReplacesOneAndThatIsTheLeastActive) {
  const FileLimit limit(*this, kFiles);
  SimHttp http(*this);
  std::vector<WireClient> clients;
  const auto use = [&](WireClient& client) {
    Pass();
    return client.Get("/health") == "200 alive\n";
  };
  for (int i = 0; i < 8; ++i) EXPECT_TRUE(use(clients.emplace_back(http.Connect())));
  EXPECT_TRUE(use(clients[0]));
  EXPECT_TRUE(use(clients.emplace_back(http.Connect())));
  for (std::size_t i = 0; i < clients.size(); ++i) EXPECT_EQ(use(clients[i]), i != 1) << i;
}

SIM_TEST(HttpQueueTest, ACancelledJobNeverRunsAndTheOthersKeepTheirOrder) {
  std::string order;
  server::HttpPool pool(network,
                        [&](const server::HttpJobRef& job) { order += job->request.peer; });
  std::vector<server::HttpJobRef> jobs;
  for (const char* peer : {"a:1", "b:1", "a:2", "c:1", "a:3"}) {
    pool.Add(jobs.emplace_back(
        std::make_shared<server::HttpJob>(server::HttpRequest{.peer = peer}, service().memory)));
  }
  pool.Cancel(jobs[0]);
  pool.Cancel(jobs[1]);
  ASSERT_TRUE(pool.Start("pool", 1).ok());
  Pass();
  EXPECT_EQ(order, "a:2c:1a:3");
}

SIM_TEST(HttpQueueTest, AcceptingResumesAfterAFailure) {
  SimHttp http(*this);
  network.FailAccepts(2);
  const std::uint64_t before = world.clock().MonotonicNanos();
  EXPECT_EQ(http.Get("/health"), "200 alive\n");
  EXPECT_THAT((world.clock().MonotonicNanos() - before) / kMillisecond,
              testing::AllOf(testing::Ge(900u), testing::Le(2100u)));
  EXPECT_THAT(logged, HasSubstr("accepting new HTTP connections is paused"));
}

SIM_TEST(HttpQueueTest, BothPortsTogetherLeaveAQuarterOfTheFilesToTheEngine) {
  FileLimit limit(*this, 1024);
  const struct {
    std::uint64_t files, http, main, main_without_http;
  } rows[] = {{16, 4, 1, 1},
              {64, 8, 24, 32},
              {1024, 128, 640, 768},
              {16384, 1024, 11264, 12288},
              {65536, 1024, 20000, 20000}};
  for (const auto& row : rows) {
    SCOPED_TRACE(row.files);
    limit.Set(row.files);
    settings.http_port = 8379;
    EXPECT_EQ(service().HttpConnectionsMax(), row.http);
    EXPECT_EQ(service().ConnectionsMax(), row.main);
    settings.http_port = service::kPortOff;
    EXPECT_EQ(service().ConnectionsMax(), row.main_without_http);
  }
}

}  // namespace
}  // namespace beachdb::server_test::http_queue_test
