// Tests what the C++ client sends, and how it reacts to each reply, against a scripted server.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "protocol/answer.h"
#include "protocol/frame.h"
#include "protocol/reply.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test::client_link_test {
namespace {

using protocol::Reply;
using protocol::Request;
using service::kMillisecond;
using testing::ElementsAre;

// A server on sim:7 that accepts the client's greeting, and lets `script` answer other requests.
class ScriptedServer {
 public:
  enum class Then : std::uint8_t { kSend, kClose, kStaySilent, kSendWrongId, kSendDamaged };
  using enum Then;

  explicit ScriptedServer(SimServer& sim)
      : sim_(sim), thread_(*sim.network.Start("script", [this] { Run(); })) {}
  ~ScriptedServer() {
    done_ = true;
    poller_->Wake();
  }

  Client Connect(ClientOptions options = {}) {
    options.network = &sim_.network;
    requests.clear();
    times_ms.clear();
    return *Client::Connect("sim:7", options);
  }

  std::function<Then(const Request&, Reply&)> script;
  std::vector<std::string> requests;  // the name of each command, and "~" if it was buffered
  std::vector<std::uint64_t> times_ms;

 private:
  void Run() {
    EXPECT_TRUE(poller_->Watch(listener_->descriptor(), 0, {.read = true}).ok());
    for (; !done_; poller_->Wait(1000 * service::kSecond)) {
      if (std::unique_ptr<net::Stream> next = *listener_->Accept()) {
        stream_ = std::move(next);
        received_.clear();
        EXPECT_TRUE(poller_->Watch(stream_->descriptor(), 1, {.read = true}).ok());
      }
      if (stream_ != nullptr && !Serve()) stream_.reset();
    }
  }
  // Answers the requests that have arrived. Returns false if the connection has ended.
  bool Serve() {
    char piece[256];
    const Result<std::size_t> got = stream_->Read(piece);
    if (!got.ok()) return false;
    received_.append(piece, *got);
    Request request;
    while (const std::size_t size = *protocol::ParseRequestFrame(received_, 1000, request)) {
      std::string out;
      Reply reply(out, protocol::Dialect::kNative);
      reply.Begin();
      Then then = kSend;
      if (request.args[0] == "ECHO" || request.args[0] == "SELECT") {
        reply.Ok();
      } else {
        requests.push_back(std::string(request.args[0]) + (request.buffered ? "~" : ""));
        times_ms.push_back(sim_.world.clock().MonotonicNanos() / kMillisecond);
        then = script(request, reply);
      }
      if (then == kClose) return false;
      reply.End(request.id + (then == kSendWrongId ? 1 : 0));
      if (then == kSendDamaged) out.back() ^= 1;
      received_.erase(0, size);
      while (then != kStaySilent && !out.empty()) {
        const Result<std::size_t> sent = stream_->Write(out);
        if (!sent.ok()) return false;
        out.erase(0, *sent);
      }
    }
    return true;
  }

  SimServer& sim_;
  const std::unique_ptr<net::Listener> listener_ = *sim_.network.Listen({"sim", 7});
  const std::unique_ptr<net::Poller> poller_ = *sim_.network.NewPoller();
  std::unique_ptr<net::Stream> stream_;
  std::string received_;
  bool done_ = false;
  const std::unique_ptr<net::Thread> thread_;
};
using enum ScriptedServer::Then;

SIM_TEST(ClientLinkTest, OnlyARefusalIsRetriedAndTheDelayDoublesUpToALimit) {
  ScriptedServer peer(*this);
  for (const Code code : {Code::kInvalidArgument, Code::kCorruption, Code::kIoError, Code::kNoSpace,
                          Code::kConflict, Code::kNotSupported, Code::kShutDown, Code::kBusy}) {
    SCOPED_TRACE(CodeName(code));
    peer.script = [code](const Request&, Reply& reply) {
      reply.Failure(Error(code, "no"));
      return kSend;
    };
    Client client = peer.Connect({.retries = 2});
    EXPECT_EQ(client.Get("a").error().code(), code);
    EXPECT_EQ(client.Put("a", "1").error().code(), code);
    const Client::Words ping = {"PING"};
    EXPECT_EQ(client.Pipeline({&ping, 1}).at(0).status.error().code(), code);
    EXPECT_EQ(peer.requests.size(), code == Code::kBusy ? 3u + 3u + 1u : 3u);
  }
  EXPECT_EQ(peer.Connect({.retries = 8}).Put("a", "1").ToString(), "busy: no");
  std::vector<std::uint64_t> delays;
  for (std::size_t i = 1; i < peer.times_ms.size(); ++i)
    delays.push_back((peer.times_ms[i] - peer.times_ms[i - 1] + 5) / 10 * 10);
  EXPECT_THAT(delays, ElementsAre(20, 40, 80, 160, 320, 640, 1280, 1280));
}

SIM_TEST(ClientLinkTest, AfterAnUnusableReplyAReadIsRepeatedAndAWriteIsUnknown) {
  ScriptedServer peer(*this);
  const WriteBatch batch = BatchBuilder().Put("a", "1").batch();
  const auto status_of = [](const auto& result) {
    return result.ok() ? OkStatus() : result.error();
  };
  const std::pair<bool, std::function<Status(Client&)>> calls[] = {
      {true, [&](Client& client) { return status_of(client.Get("a")); }},
      {true, [&](Client& client) { return status_of(client.MultiGet({"a"})); }},
      {true, [](Client& client) { return client.Watch({"a"}); }},
      {true, [](Client& client) { return client.Scan().status(); }},
      {false, [](Client& client) { return client.Put("a", "1"); }},
      {false, [](Client& client) { return client.Delete("a"); }},
      {false, [](Client& client) { return client.DeleteRange("a", "b"); }},
      {false, [&](Client& client) { return client.Write(batch); }},
      {false, [](Client& client) {
         return client.Call({"GET", "a"}).status;
       }}};
  for (const auto fault : {kClose, kStaySilent, kSendWrongId, kSendDamaged, kSend}) {
    peer.script = [&](const Request&, Reply& reply) {
      reply.Null();
      if (peer.requests.size() > 1) return kSend;
      if (fault == kSend) reply.Null();  // A payload with two values is malformed.
      return fault;
    };
    for (const auto& [reads, call] : calls) {
      Client client = peer.Connect({.deadline_ms = 100});
      const Status status = call(client);
      SCOPED_TRACE(peer.requests.at(0) + ", fault " + std::to_string(static_cast<int>(fault)));
      EXPECT_TRUE(reads ? status.ok() : Client::IsUnknown(status)) << status.ToString();
      EXPECT_EQ(peer.requests.size(), reads ? 2u : 1u);
      EXPECT_TRUE(client.Put("a", "1").ok());
    }
  }
}

SIM_TEST(ClientLinkTest, TheDeadlineIsSentAndTheClientWaitsOneSecondLonger) {
  ScriptedServer peer(*this);
  peer.script = [](const Request& request, Reply&) {
    EXPECT_EQ(request.deadline_ms, 500u);
    return kStaySilent;
  };
  EXPECT_TRUE(Client::IsUnknown(peer.Connect({.deadline_ms = 500}).Put("a", "1")));
  EXPECT_NEAR(world.clock().MonotonicNanos() / kMillisecond - peer.times_ms.at(0), 1500, 5);
  peer.script = [&](const Request&, Reply& reply) {
    Pass(20'000);
    reply.Ok();
    return kSend;
  };
  EXPECT_TRUE(peer.Connect({.deadline_ms = 0}).Put("a", "1").ok()) << "0 sets no timeout";
}

SIM_TEST(ClientLinkTest, EveryWritePassesItsDurabilityOn) {
  ScriptedServer peer(*this);
  peer.script = [](const Request&, Reply& reply) {
    reply.Ok();
    return kSend;
  };
  const WriteBatch batch = BatchBuilder().Put("a", "1").batch();
  const Client::Words incr = {"INCR", "a"};
  for (const Durability durability : {Durability::kSync, Durability::kBuffered}) {
    Client client = peer.Connect();
    for (const Status& status :
         {client.Put("a", "1", durability), client.Delete("a", durability),
          client.DeleteRange("a", "b", durability), client.Write(batch, durability),
          client.Commit(batch, durability), client.Call(incr, durability).status,
          client.Pipeline({&incr, 1}, durability).at(0).status})
      EXPECT_TRUE(status.ok());
    EXPECT_EQ(peer.requests.size(), 9u);
    for (const std::string& request : peer.requests)
      EXPECT_EQ(request.ends_with('~'), durability == Durability::kBuffered) << request;
  }
}

SIM_TEST(ClientLinkTest, ACommitIsUnknownExactlyWhenItsBatchMayHaveBeenApplied) {
  ScriptedServer peer(*this);
  // The letters are the replies to MULTI, BEACH.WRITE and EXEC: OK, Queued, Busy, Unknown, Invalid,
  // Null, an Array with OK, and an array with a Failure.
  const std::pair<std::string, const char*> rows[] = {
      {"OQA", "ok"}, {"OQF", "F"}, {"OQN", "a watched key has changed"},
      {"OQU", "U"},  {"OQB", "B"}, {"OBI", "B"},
      {"OBU", "B"},  {"BUI", "U"}, {"BII", "B"},
      {"BOU", "ok"}};
  for (const auto& row : rows) {
    peer.script = [&](const Request&, Reply& reply) {
      const char letter = row.first.at(peer.requests.size() - 1);
      if (letter == 'A' || letter == 'F') reply.Array(1);
      if (letter == 'O' || letter == 'A') reply.Ok();
      if (letter == 'Q') reply.Word("QUEUED");
      if (letter == 'N') reply.NullArray();
      if (letter == 'B') reply.Failure(Error(Code::kBusy, "B"));
      if (letter == 'U') reply.Failure(Error(Code::kIoError, "U"));
      if (letter == 'I') reply.Failure(Error(Code::kInvalidArgument, "I"));
      if (letter == 'F') reply.Failure(Error(Code::kConflict, "F"));
      return kSend;
    };
    const Status status = peer.Connect().Commit(BatchBuilder().Put("a", "1").batch());
    EXPECT_THAT(status.ToString(), testing::EndsWith(row.second)) << row.first;
  }
}

SIM_TEST(ClientLinkTest, AScanRejectsAMalformedPageAndIsClosedOnceOnItsOwnConnection) {
  ScriptedServer peer(*this);
  std::string fields = "bbi";  // the types in a record: bytes or an integer
  std::vector<std::string> counts;
  peer.script = [&](const Request& request, Reply& reply) {
    if (request.args[0] == "QUIT") return kClose;
    if (request.args[0] != "BEACH.NEXT") {
      reply.Integer(1);
      return kSend;
    }
    counts.emplace_back(request.args[2]);
    reply.Array(1).Array(fields.size());
    for (const char type : fields) type == 'b' ? reply.Bytes("x") : reply.Integer(0);
    return kSend;
  };
  Client client = peer.Connect();
  {
    ClientScan first = client.Scan();
    ClientScan moved = std::move(first);
    for (int i = 0; i < 5; ++i) moved.Next();
  }
  EXPECT_THAT(counts, ElementsAre("64", "256", "1024", "4096", "8192", "8192"));
  EXPECT_EQ(std::count(peer.requests.begin(), peer.requests.end(), "BEACH.CLOSE"), 1);
  {
    ClientScan scan = client.Scan();
    EXPECT_FALSE(client.Call({"QUIT"}).status.ok());
    EXPECT_TRUE(client.Call({"PING"}).status.ok());
    scan.Next();
    EXPECT_FALSE(scan.Valid() || scan.status().ok());
  }
  EXPECT_EQ(peer.requests.back(), "PING") << "its ID may name another scan on the new connection";
  for (const char* malformed : {"", "bb", "bbii", "ibi", "bii", "bbb"}) {
    fields = malformed;
    const ClientScan scan = client.Scan();
    EXPECT_FALSE(scan.Valid() || scan.status().ok()) << malformed;
  }
}

SIM_TEST(ClientLinkTest, ARefusedLoginOrDatabaseFailsTheConnectAndIsNotBusy) {
  access.users = {
      {.name = "shop", .password_hash = *service::HashPassword("pw", 2), .admin = true}};
  server->ReplaceAccess(access);
  const std::pair<ClientOptions, const char*> rows[] = {
      {{}, "NOAUTH"},
      {{.password = "pw"}, "WRONGPASS"},
      {{.user = "shop", .password = "other"}, "WRONGPASS"},
      {{.user = "shop", .password = "pw", .database = 16}, "out of range"}};
  for (auto [options, reason] : rows) {
    options.network = &network;
    const Result<Client> client = Client::Connect("sim", options);
    ASSERT_FALSE(client.ok()) << reason;
    EXPECT_EQ(client.error().code(), Code::kInvalidArgument);
    EXPECT_THAT(client.error().message(), HasSubstr(reason));
  }
}

TEST(ClientLinkTest, AReplyDecodesOnlyIfItIsCompleteAndNotTooDeep) {
  std::string bytes;
  Reply reply(bytes, protocol::Dialect::kUnframed);
  reply.Map(2).Bytes("").Integer(-2).Word("w").Array(2).Null().Failure(Error(Code::kBusy, "later"));
  const Result<Answer> answer = protocol::DecodeAnswer(bytes);
  ASSERT_TRUE(answer.ok());
  EXPECT_EQ(answer->items.at(0).bytes, "");
  EXPECT_EQ(answer->items.at(1).integer, -2);
  EXPECT_EQ(answer->items.at(3).items.at(1).status.ToString(), "busy: later");
  for (std::size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(protocol::DecodeAnswer(bytes.substr(0, size)).ok()) << size;
  for (char code = 0; code < 10; ++code) {
    EXPECT_EQ(protocol::DecodeAnswer(std::string{5, code, 0}).ok(),
              code >= 1 && code <= static_cast<char>(Code::kShutDown));
  }
  std::string nested = "\x01";
  for (int depth = 0; depth < 20; ++depth, nested.insert(0, "\x06\x01"))
    EXPECT_EQ(protocol::DecodeAnswer(nested).ok(), depth <= 16) << depth;
}

}  // namespace
}  // namespace beachdb::server_test::client_link_test
