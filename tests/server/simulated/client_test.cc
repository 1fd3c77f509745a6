// Tests the native protocol and the C++ client in beachdb/client.h.
#include "protocol/frame.h"
#include "protocol/reply.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {
namespace {

// Runs `body` while a mock server on sim:7 accepts one connection. Whenever bytes arrive, the mock
// passes its unconsumed input to `answer`, and sends the result to the client.
void WithMockPeer(SimServer& sim, const std::function<std::string(std::string&)>& answer,
                  const std::function<void()>& body) {
  const auto listener = sim.network.Listen({"sim", 7});
  bool done = false;
  const auto peer = sim.world.scheduler().Spawn("mock", [&] {
    std::unique_ptr<net::Stream> stream;
    for (std::string received, unsent; !done; sim.Pass()) {
      if (stream == nullptr) stream = *(*listener)->Accept();
      if (stream == nullptr) continue;
      char piece[256];
      const Result<std::size_t> got = stream->Read(piece);
      if (!got.ok()) return;
      if (*got > 0) unsent += answer(received.append(piece, *got));
      const Result<std::size_t> sent = stream->Write(unsent);
      if (!sent.ok()) return;
      unsent.erase(0, *sent);
    }
  });
  body();
  done = true;
  sim.world.scheduler().Join(peer);
}

SIM_TEST(ClientTest, NamesARedisOrAnHttpServerAtOnce) {
  const std::pair<std::string, const char*> peers[] = {
      {"-ERR unknown command\r\n", "Redis"},
      {"-NOAUTH Authentication required.\r\n", "Redis"},
      {"-DENIED Redis is running in protected mode" + std::string(900, '.'), "Redis"},
      {"HTTP/1.1 400 Bad Request\r\n", "HTTP server"}};
  for (const auto& peer : peers) {
    // The mock imitates Redis, which searches for a line ending only up to the first zero byte.
    const auto answer = [&peer](std::string& received) {
      const std::size_t end = received.find('\n');
      if (end >= received.find('\0')) return std::string();
      received.erase(0, end + 1);
      return peer.first;
    };
    for (const char* password : {"", "secret"}) {
      WithMockPeer(*this, answer, [&] {
        const std::uint64_t before = world.clock().MonotonicNanos();
        const auto client = Client::Connect("sim:7", {.password = password, .network = &network});
        ASSERT_FALSE(client.ok());
        EXPECT_EQ(client.error().code(), Code::kNotSupported);
        EXPECT_THAT(client.error().message(), HasSubstr(peer.second));
        EXPECT_LT(world.clock().MonotonicNanos() - before, service::kSecond);
      });
    }
  }
}

SIM_TEST(ClientTest, AFullServerIsBusyAndIsNotTakenForARedis) {
  const Client first = Native();
  settings.max_connections = 1;
  for (int i = 0; i < 20; ++i) {
    const auto second = Client::Connect("sim", {.network = &network});
    ASSERT_FALSE(second.ok());
    EXPECT_EQ(second.error().code(), Code::kBusy) << second.error().ToString();
  }
}

SIM_TEST(ClientTest, CommitReportsWhatBecameOfTheBatchWhenMultiIsRefused) {
  const auto answer = [](std::string& received) {
    std::string out;
    protocol::Request request;
    while (const std::size_t size = *protocol::ParseRequestFrame(received, 1000, request)) {
      protocol::Reply reply(out, protocol::Dialect::kNative);
      reply.Begin();
      const bool refused = request.args[0] == "MULTI" || request.args[0] == "EXEC";
      refused ? reply.Failure(Error(Code::kBusy, "refused")) : reply.Ok();
      reply.End(request.id);
      received.erase(0, size);
    }
    return out;
  };
  WithMockPeer(*this, answer, [&] {
    auto client = Client::Connect("sim:7", {.network = &network});
    ASSERT_TRUE(client.ok());
    EXPECT_TRUE(client->Commit(BatchBuilder().Put("a", "1").batch()).ok());
  });
}

SIM_TEST(ClientTest, ACommitAfterALostConnectionEndsTheWatchOnTheNewOne) {
  Client client = Native();
  const WriteBatch batch = BatchBuilder().Put("c", "mine").batch();
  ASSERT_TRUE(client.Watch({"a"}).ok());
  Ask("CLIENT KILL USER default");
  Pass();
  ASSERT_TRUE(client.Watch({"b"}).ok());
  EXPECT_EQ(client.Commit(batch).error().code(), Code::kConflict);
  Ask("SET b theirs");
  ASSERT_TRUE(client.Watch({"c"}).ok());
  EXPECT_TRUE(client.Commit(batch).ok());
}

SIM_TEST(ClientTest, DoesWhatTheLibraryDoes) {
  Client client = Native({.database = 3});
  const WriteBatch insert =
      BatchBuilder().RequireAbsent("a").PutExpiring("a", "1", 4'000'000'000).Put("b", "2").batch();
  ASSERT_TRUE(client.Write(insert).ok());
  EXPECT_EQ(client.Write(insert).ToString(), "conflict: key 'a' has a value");
  ASSERT_TRUE(client.Put("c", "").ok() && client.Put("d", "4").ok() && client.Delete("d").ok() &&
              client.DeleteRange("b", "c").ok());
  EXPECT_THAT(*client.MultiGet({"a", "b", "c", "d"}),
              testing::ElementsAre("1", std::nullopt, "", std::nullopt));
  EXPECT_EQ(client.Scan().expires_at_ms(), 4'000'000'000'000u);
  EXPECT_EQ(db().GetStats().snapshots, 0u);
  EXPECT_EQ(Ask("DBSIZE"), "0");
  settings.max_request_size = 16u << 10;
  EXPECT_EQ(client.Put("a", std::string(200'000, 'x')).error().code(), Code::kInvalidArgument);
  EXPECT_EQ(*client.Get("a"), "1") << "on a new connection, in the same database";
}

SIM_TEST(ClientTest, APipelineSharesSyncsAndAScanShowsOneState) {
  Client client = Native();
  std::vector<std::string> keys;
  std::vector<Client::Words> requests;
  for (int i = 1000; i < 3000; ++i) keys.push_back(std::to_string(i));
  for (const std::string& key : keys) requests.push_back({"INCRBY", key, key});
  EXPECT_EQ(client.Pipeline(requests).back().integer, 2999);
  EXPECT_LT(db().GetStats().wal_syncs, 20u);
  ClientScan scan = client.Scan({.lower = "1500", .prefix = "1", .reverse = true});
  ASSERT_TRUE(client.Call({"FLUSHDB"}).status.ok());
  int next = 1999;
  for (; scan.Valid(); scan.Next()) ASSERT_EQ(scan.value(), std::to_string(next--));
  EXPECT_TRUE(scan.status().ok());
  EXPECT_EQ(next, 1499);
}

SIM_TEST(ClientTest, ATransactionConflictsWithAWriteAndWithALostConnection) {
  Client client = Native();
  const WriteBatch batch = BatchBuilder().Put("a", "mine").batch();
  for (const char* between : {"SET a theirs", "CLIENT KILL USER default"}) {
    ASSERT_TRUE(client.Watch({"a"}).ok());
    Ask(between);
    Pass();
    EXPECT_EQ(*client.Get("a"), "theirs");
    EXPECT_EQ(client.Commit(batch).error().code(), Code::kConflict) << between;
  }
  ASSERT_TRUE(client.Watch({"a"}).ok() && client.Commit(batch).ok());
  CutPower();
  EXPECT_EQ(client.Call({"APPEND", "a", "!"}).integer, 5) << "it had not been sent, so it is safe";
}

SIM_TEST(ClientTest, OverABadNetworkReadsAreRepeatedAndWritesNever) {
  Client client = Native({.retries = 30});
  network.BreakOneIn(12);
  int before = 0;
  int applied_unknown = 0;
  for (int i = 0; i < 200; ++i) {
    const Status status = client.Call({"INCR", "n"}).status;
    Pass();
    const int now = std::stoi(client.Get("n")->value_or("0"));
    ASSERT_TRUE(now == before + 1 || (now == before && Client::IsUnknown(status)))
        << status.ToString();
    if (std::exchange(before, now) < now && Client::IsUnknown(status)) ++applied_unknown;
  }
  EXPECT_GT(applied_unknown, 0);
}

SIM_TEST(ClientTest, AnUnorderedRequestIsOvertakenAndHasItsOwnDeadline) {
  auto stream = net::BlockingStream::Connect(network, {"sim", 6379}, nullptr, service::kSecond);
  std::string bytes, received;
  protocol::AppendRequestFrame(
      bytes, {.args = {"SET", "a", "1"}, .id = 7, .deadline_ms = 20, .unordered = true});
  protocol::AppendRequestFrame(bytes, {.args = {"GET", "a"}, .id = 8});
  log.HoldTurns();
  for (std::string_view unsent = bytes; !received.ends_with("in progress");) {
    ASSERT_TRUE(stream->Exchange(unsent, received, 30 * service::kMillisecond).ok());
  }
  const protocol::Frame first = **protocol::DecodeFrame(received, 1000);
  EXPECT_EQ(first.head.id, 8u);
  EXPECT_EQ((*protocol::DecodeFrame(received.substr(first.size()), 1000))->head.id, 7u);
}

SIM_TEST(ClientTest, WithoutADeadlineItStillGivesUpOnWhoNeverGreets) {
  const auto silent = network.Listen({"sim", 7});
  const std::uint64_t before = world.clock().MonotonicNanos();
  const Result<Client> client =
      Client::Connect("sim:7", {.deadline_ms = 0, .retries = 0, .network = &network});
  ASSERT_FALSE(client.ok());
  EXPECT_THAT(client.error().ToString(), StartsWith("busy: no answer from sim:7"));
  EXPECT_EQ((world.clock().MonotonicNanos() - before) / service::kSecond, 11u);
}

SIM_TEST(ClientTest, AMalformedPayloadGetsAnErrorWithId0AndNothingBehindItRuns) {
  for (const char* payload : {"", "\x05PING"}) {
    std::string malformed = std::string(protocol::kFrameHeaderSize, '\0') + payload;
    protocol::SealFrame(malformed, 0, {.id = 2});
    std::string bytes, received;
    protocol::AppendRequestFrame(bytes, {.args = {"INCR", "before"}, .id = 1});
    protocol::AppendRequestFrame(bytes += malformed, {.args = {"INCR", "behind"}, .id = 3});
    auto stream = net::BlockingStream::Connect(network, {"sim", 6379}, nullptr, service::kSecond);
    Status open;
    for (std::string_view unsent = bytes; open.ok();)
      open = stream->Exchange(unsent, received, service::kSecond);
    EXPECT_EQ(open.error().code(), Code::kShutDown);
    received.erase(0, (*protocol::DecodeFrame(received, 1000))->size());
    EXPECT_EQ((*protocol::DecodeFrame(received, 1000))->head.id, 0u);
    EXPECT_THAT(received, testing::EndsWith("an argument is cut short"));
  }
  EXPECT_EQ(Ask("MGET before behind"), "[\"2\" nil]");
}

}  // namespace
}  // namespace beachdb::server_test
