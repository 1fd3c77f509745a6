// The timeouts, flags and order of requests, mostly in frames of the native protocol.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "net/blocking_stream.h"
#include "protocol/frame.h"
#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::request_order_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)
using testing::ElementsAre;
using testing::IsEmpty;

std::string Frames(const std::vector<protocol::Request>& requests) {
  std::string bytes;
  for (const protocol::Request& request : requests) protocol::AppendRequestFrame(bytes, request);
  return bytes;
}

class FrameClient {
 public:
  FrameClient(SimServer& sim, std::string_view bytes)
      : sim_(sim),
        stream_(
            net::BlockingStream::Connect(sim.network, {"sim", 6379}, nullptr, service::kSecond)) {
    while (!bytes.empty() && stream_->Exchange(bytes, received_, service::kSecond).ok()) {
    }
  }
  // Lets `ms` pass, and returns the IDs of the replies that have arrived since the previous call.
  std::vector<std::uint32_t> IdsAfter(std::uint64_t ms) {
    sim_.Pass(ms);
    for (std::size_t size = SIZE_MAX; std::exchange(size, received_.size()) != received_.size();)
      open_ = stream_->Poll(received_).ok() && open_;
    std::vector<std::uint32_t> ids;
    for (;;) {
      const auto frame = protocol::DecodeFrame(received_, SIZE_MAX);
      if (!frame.ok() || !frame->has_value()) return ids;
      ids.push_back((*frame)->head.id);
      received_.erase(0, (*frame)->size());
    }
  }
  bool open() const { return open_; }

 private:
  SimServer& sim_;
  Result<net::BlockingStream> stream_;
  std::string received_;
  bool open_ = true;
};

SIM_TEST(RequestOrderTest, EachPipelinedRequestHasItsOwnTimeoutWhichStartsWhenItIsNext) {
  settings.deadline = 2 * service::kSecond;
  log.HoldTurns();
  FrameClient client(*this, Frames({{.args = {"INCR", "a"}, .id = 1, .deadline_ms = 100},
                                    {.args = {"INCR", "b"}, .id = 2, .deadline_ms = 1000},
                                    {.args = {"INCR", "c"}, .id = 3, .deadline_ms = 200},
                                    {.args = {"INCR", "d"}, .id = 4}}));
  std::uint32_t id = 0;
  client.IdsAfter(30);
  for (const std::uint64_t timeout_ms : {100, 1000, 200, 2000}) {
    EXPECT_THAT(client.IdsAfter(timeout_ms - 60), IsEmpty());
    EXPECT_THAT(client.IdsAfter(60), ElementsAre(++id));
  }
  log.Release();
  Pass();
  EXPECT_EQ(Ask("KEYS *"), "[\"a\"]") << "only the first write had started";
}

SIM_TEST(RequestOrderTest, ADeadlineOfZeroRestoresTheDefaultOfTheServer) {
  RespClient client = ConnectAfter(*this, "BEACH.DEADLINE 10\nBEACH.DEADLINE 0");
  BlockWrites(*this, client);
  Pass(29'000);
  EXPECT_FALSE(client.HasReply());
  EXPECT_EQ(Brief(client.Read()), "-UNKNOWN");
}

TEST(RequestOrderTest, MaintenanceThatHasStartedTimesOutAsUnknownAndOnlyOnRequest) {
  for (const std::string command :
       {"BEACH.CHECKPOINT /copy", "BEACH.BACKUP /backups", "BEACH.COMPACT", "BEACH.FLUSH"}) {
    for (const bool with_deadline : {true, false}) {
      SCOPED_TRACE(command);
      OnNewServer([&](SimServer& sim) {
        sim.settings.deadline = 100 * service::kMillisecond;
        RespClient client =
            ConnectAfter(sim, with_deadline ? "SET a 1\nBEACH.DEADLINE 100" : "SET a 1");
        sim.fs.Inject({.ops = {FileOp::kCreateDirectory, FileOp::kOpen},
                       .times = 1,
                       .then = [&](const FileCall&) { sim.Pass(1000); }});
        client.Send(command);
        sim.Pass(500);
        EXPECT_EQ(client.HasReply(), with_deadline);
        if (!with_deadline) return;
        EXPECT_EQ(Brief(client.Read()), "-UNKNOWN");
      });
    }
  }
}

SIM_TEST(RequestOrderTest, OnlyAnUnorderedRequestOutsideATransactionIsOvertaken) {
  for (const bool unordered : {false, true}) {
    log.HoldTurns();
    FrameClient single(*this, Frames({{.args = {"INCR", "a"}, .id = 1, .unordered = unordered},
                                      {.args = {"PING"}, .id = 2}}));
    FrameClient transaction(*this, Frames({{.args = {"MULTI"}, .id = 1},
                                           {.args = {"INCR", "b"}, .id = 2, .unordered = unordered},
                                           {.args = {"EXEC"}, .id = 3, .unordered = unordered},
                                           {.args = {"PING"}, .id = 4}}));
    EXPECT_EQ(single.IdsAfter(10).size(), unordered ? 1u : 0u);
    EXPECT_THAT(transaction.IdsAfter(10), ElementsAre(1, 2));
    log.Release();
    EXPECT_THAT(transaction.IdsAfter(10), ElementsAre(3, 4));
    EXPECT_EQ(single.IdsAfter(10).size(), unordered ? 1u : 2u);
  }
}

SIM_TEST(RequestOrderTest, AnUnorderedReadThatWaitsForItsBarrierIsOvertaken) {
  log.HoldBarriers();
  FrameClient client(*this, Frames({{.args = {"GET", "a"}, .id = 1, .unordered = true},
                                    {.args = {"PING"}, .id = 2}}));
  EXPECT_THAT(client.IdsAfter(1), ElementsAre(2));
  log.Release();
  EXPECT_THAT(client.IdsAfter(1), ElementsAre(1));
}

SIM_TEST(RequestOrderTest, AConnectionHasAtMost128UnorderedRequestsInFlight) {
  for (const std::uint32_t count : {127u, 128u}) {
    std::vector<protocol::Request> requests;
    for (std::uint32_t id = 1; id <= count; ++id)
      requests.push_back({.args = {"INCR", "n"}, .id = id, .unordered = true});
    requests.push_back({.args = {"PING"}, .id = 1000});
    log.HoldTurns();
    FrameClient client(*this, Frames(requests));
    EXPECT_EQ(client.IdsAfter(10).size(), count < 128 ? 1u : 0u);
    log.Release();
    Pass(100);
  }
  EXPECT_EQ(Ask("GET n"), "\"255\"");
}

SIM_TEST(RequestOrderTest, TheBufferedFlagAppliesOnlyToItsOwnRequest) {
  Client client = Native();
  EXPECT_TRUE(client.Put("before", "1", Durability::kBuffered).ok());
  EXPECT_TRUE(client.Put("durable", "1").ok());
  EXPECT_TRUE(client.Put("lost", "1", Durability::kBuffered).ok());
  CutPower();
  EXPECT_EQ(Ask("KEYS *"), R"(["before" "durable"])");
}

SIM_TEST(RequestOrderTest, DamageToAnyByteOfAFrameEndsTheConnectionAfterTheEarlierRequests) {
  const std::string before = Frames({{.args = {"PING"}, .id = 1}});
  const std::string write = Frames({{.args = {"INCR", "n"}, .id = 2}});
  for (std::size_t i = 0; i < write.size(); ++i) {
    std::string bytes = before;
    bytes.append(write).append(write)[before.size() + i] ^= 4;
    FrameClient client(*this, bytes);
    EXPECT_THAT(client.IdsAfter(5), ElementsAre(1, 0)) << "byte " << i;
    client.IdsAfter(1);
    EXPECT_FALSE(client.open()) << "byte " << i;
  }
  EXPECT_EQ(Ask("GET n"), "nil");
}

SIM_TEST(RequestOrderTest, AnInvalidCommandKeepsTheConnectionAndItsRequestId) {
  FrameClient client(*this, Frames({{.args = {"NOSUCH"}, .id = 9},
                                    {.args = {"GET"}, .id = 8},
                                    {.args = {"SUBSCRIBE", "c"}, .id = 7},
                                    {.args = {"HELLO", "3"}, .id = 6},
                                    {.args = {"RESET"}, .id = 5},
                                    {.args = {"PING"}, .id = UINT32_MAX}}));
  EXPECT_THAT(client.IdsAfter(5), ElementsAre(9, 8, 7, 6, 5, UINT32_MAX));
  EXPECT_TRUE(client.open());
}

}  // namespace
}  // namespace beachdb::server_test::request_order_test
