// Tests which peers are admitted, and what both sides report about the others.
#include "peers/admission.h"

#include "peers/peers_test_util.h"

namespace beachdb::cluster::peers {
namespace {

using testing::ElementsAre;

const PeerSecurity kSecret = {.secret = "sixteen or more bytes"};

std::unique_ptr<net::Stream> ConnectTo(SimNetwork& network, const TestNode& node) {
  return *network.Connect({"127.0.0.1", node.port}, kSecond);
}

std::string Greeting(const Hello& hello) {
  return std::string(kMagic) + FrameOf(FrameType::kHello, EncodeHello(hello));
}

// Returns the payload of the frame with the number `index` in `bytes`, if it has arrived.
std::optional<std::string> PayloadAt(std::string_view bytes, int index) {
  bytes.remove_prefix(std::min(bytes.size(), kMagic.size()));
  while (const std::optional<Frame> frame = *ParseFrame(bytes, kPayloadMax)) {
    if (index-- == 0) return std::string(frame->payload);
    bytes.remove_prefix(kHeaderSize + frame->payload.size());
  }
  return std::nullopt;
}

// Polls until frame `index` has arrived on `stream`, and returns its payload.
std::string AwaitPayload(TestNodes& nodes, net::Stream& stream, std::string& bytes, int index) {
  EXPECT_TRUE(nodes.RunUntil([&] {
    ReadAvailable(stream, bytes);
    return PayloadAt(bytes, index).has_value();
  }));
  return PayloadAt(bytes, index).value_or("");
}

PEERS_TEST(AdmissionTest, BothSidesLogARefusalOnce, 2) {
  const struct {
    NodeConfig one, other;
    const char* reason;
  } cases[] = {
      {{.node = 1, .security = kSecret}, {.node = 2, .security = {"other"}}, "different secrets"},
      {{.node = 1, .security = kSecret}, {2}, "only one side has a secret"},
      {{1}, {2, 0xc2}, "different clusters"},
      {{1}, {1}, "copied data directory"},
  };
  for (const auto& c : cases) {
    for (const bool swap : {false, true}) {
      TestNode &from = nodes.Add(swap ? c.other : c.one), &to = nodes.Add(swap ? c.one : c.other);
      from.Dial(to);
      nodes.RunFor(600 * kMilli);
      EXPECT_THAT(from.ErrorOf(to), HasSubstr(c.reason));
      for (TestNode* node : {&from, &to}) {
        EXPECT_THAT(node->warnings, ElementsAre(HasSubstr(c.reason)));
        EXPECT_TRUE(node->ups.empty());
        node->transport.reset();
      }
    }
  }
}

PEERS_TEST(AdmissionTest, AStrangerIsToldWhatIsWrong, 1) {
  TestNode& node = nodes.Add({1});
  const PeerIdentity sender{{kCluster}, 2, 1, "x:1"};
  const std::string accept = FrameOf(FrameType::kAccept, std::string(1, '\0'));
  const std::pair<std::string, const char*> cases[] = {
      {"*1\r\n$4\r\nPING\r\n", "Redis client"},
      {"\x16\x03\x01", "only one side uses TLS"},
      {"garbage", "does not use BeachDB's peer protocol"},
      {Greeting({.version_min = 900, .version_max = 901}), "no protocol version in common"},
      {std::string(kMagic) + FrameOf(FrameType::kHello, Pattern(9000)).substr(0, 20), "too large"},
      {Greeting({.sender = sender}) + accept, "unexpected frame"},
      {Greeting({.sender = {{kCluster, 2}, 2}}) + FrameOf(FrameType::kProof, "") + accept,
       "different Raft groups"},
  };
  for (const auto& [input, reason] : cases) {
    const auto stream = ConnectTo(network, node);
    WriteAll(*stream, input);
    std::string answer;
    EXPECT_TRUE(nodes.RunUntil([&] { return !ReadAvailable(*stream, answer); }));
    EXPECT_THAT(answer, HasSubstr(reason));
    EXPECT_THAT(std::exchange(node.warnings, {}), ElementsAre(HasSubstr(reason)));
  }
}

PEERS_TEST(AdmissionTest, TheWrongKindOfPortIsNamed, 1) {
  const std::pair<const char*, const char*> cases[] = {{"-ERR unknown command\r\n", "a Redis port"},
                                                       {"HTTP/1.1 400 Bad\r\n", "an HTTP port"},
                                                       {"", "did not finish within 3 seconds"}};
  for (const auto& [answer, reason] : cases) {
    TestNode& node = nodes.Add({1});
    const auto listener = *network.Listen({"127.0.0.1", 0});
    const std::string address = listener->address().ToString();
    node->SetTargets({{0, address}});
    std::unique_ptr<net::Stream> stream;
    ASSERT_TRUE(nodes.RunUntil([&] { return (stream = *listener->Accept()) != nullptr; }));
    WriteAll(*stream, answer);
    nodes.RunUntil([&] { return !node->ErrorOf(address).empty(); }, 4 * kSecond);
    EXPECT_THAT(node->ErrorOf(address), HasSubstr(reason));
    node.transport.reset();
  }
}

PEERS_TEST(AdmissionTest, AProofCannotBeReflectedOrReplayed, 1) {
  TestNode &a = nodes.Add(1, kSecret), &b = nodes.Add(2, kSecret);
  const auto listener = *network.Listen({"127.0.0.1", 0});
  const std::string address = listener->address().ToString();
  a->SetTargets({{0, address}});
  std::unique_ptr<net::Stream> to_a;
  ASSERT_TRUE(nodes.RunUntil([&] { return (to_a = *listener->Accept()) != nullptr; }));

  // The test passes the hellos between the nodes, so that it obtains a proof that b would accept.
  const auto to_b = ConnectTo(network, b);
  std::string from_a, from_b;
  const std::string hello = FrameOf(FrameType::kHello, AwaitPayload(nodes, *to_a, from_a, 0));
  WriteAll(*to_b, std::string(kMagic) + hello);
  AwaitPayload(nodes, *to_b, from_b, 0);
  WriteAll(*to_a, from_b);
  const std::string proof = FrameOf(FrameType::kProof, AwaitPayload(nodes, *to_a, from_a, 1));
  WriteAll(*to_b, proof);
  EXPECT_EQ(AwaitPayload(nodes, *to_b, from_b, 1).size(), 32u);

  WriteAll(*to_a, proof);
  EXPECT_THAT(AwaitPayload(nodes, *to_a, from_a, 2), HasSubstr("different secrets"));
  const auto again = ConnectTo(network, b);
  WriteAll(*again, std::string(kMagic) + hello + proof);
  EXPECT_THAT(AwaitPayload(nodes, *again, from_b = "", 1), HasSubstr("different secrets"));
  EXPECT_TRUE(nodes.Link(a, b));
}

// Passes on the first connection from one node to another, and records its bytes.
class Relay {
 public:
  Relay(SimNetwork& network, const TestNode& from, const TestNode& to)
      : network_(network), to_(to), listener_(*network.Listen({"127.0.0.1", 0})) {
    from->SetTargets({{0, listener_->address().ToString()}});
  }

  bool RunUntil(TestNodes& nodes, const std::function<bool()>& reached) {
    return nodes.RunUntil([&] {
      if (near_ == nullptr && (near_ = *listener_->Accept()) != nullptr)
        far_ = ConnectTo(network_, to_);
      if (near_ != nullptr) {
        Pass(*near_, *far_, sent, edit);
        Pass(*far_, *near_, answered, nullptr);
      }
      return reached();
    });
  }

  std::string sent, answered;
  std::function<void(std::string&)> edit;  // may change each batch of the dialler's bytes

 private:
  static void Pass(net::Stream& from, net::Stream& to, std::string& record,
                   const std::function<void(std::string&)>& change) {
    std::string bytes;
    ReadAvailable(from, bytes);
    if (change && !bytes.empty()) change(bytes);
    record += bytes;
    for (std::string_view rest = bytes; !rest.empty();) {
      const Result<std::size_t> taken = to.Write(rest);
      rest.remove_prefix(taken.ok() ? *taken : rest.size());
    }
  }

  SimNetwork& network_;
  const TestNode& to_;
  const std::unique_ptr<net::Listener> listener_;
  std::unique_ptr<net::Stream> near_, far_;
};

PEERS_TEST(EncryptionTest, ASecretHidesMessagesUnlessANodeIsOlder, 4) {
  constexpr std::uint32_t kNew = kEncryptionVersion, kOld = kEncryptionVersion - 1;
  for (const auto& [dialler, listener] : {std::pair{kNew, kNew}, {kNew, kOld}, {kOld, kNew}}) {
    for (const NodeId id : {1, 3}) {
      TestNode& a = nodes.Add({.node = id, .security = kSecret, .version = dialler});
      TestNode& b = nodes.Add({.node = 2, .security = kSecret, .version = listener});
      Relay relay(network, a, b);
      ASSERT_TRUE(relay.RunUntil(nodes, [&] { return !a.ups.empty() && !b.ups.empty(); }));
      a->Send(2, Priority::kBulk, "a request");
      b->Send(id, Priority::kUrgent, "its reply");
      ASSERT_TRUE(
          relay.RunUntil(nodes, [&] { return !a.messages.empty() && !b.messages.empty(); }));
      EXPECT_THAT(b.messages, ElementsAre("a request"));
      EXPECT_EQ(relay.sent.find("a request") == std::string::npos, dialler == listener);
      EXPECT_EQ(relay.answered.find("its reply") == std::string::npos, dialler == listener);
      a.transport.reset();
      b.transport.reset();
    }
  }
}

PEERS_TEST(EncryptionTest, AChangedByteIsNeverAccepted, 4) {
  TestNode &a = nodes.Add(1, kSecret), &b = nodes.Add(2, kSecret);
  Relay relay(network, a, b);
  ASSERT_TRUE(relay.RunUntil(nodes, [&] { return !a.ups.empty() && !b.ups.empty(); }));
  relay.edit = [](std::string& bytes) { bytes.back() ^= 1; };
  a->Send(2, Priority::kBulk, "a request");
  EXPECT_TRUE(relay.RunUntil(nodes, [&] { return b.downs > 0 || !b.messages.empty(); }));
  EXPECT_THAT(b.messages, ElementsAre());
}

PEERS_TEST(EncryptionTest, NobodyOnThePathCanPreventIt, 4) {
  const std::string accept = FrameOf(FrameType::kAccept, std::string(1, '\0'));
  for (const bool lowers_version : {true, false}) {
    TestNode &a = nodes.Add(3, kSecret), &b = nodes.Add(2, kSecret);
    Relay relay(network, a, b);
    // The relay holds each frame back until it is complete, and then changes the hello or the
    // proof.
    std::string held;
    int passed = 0;
    relay.edit = [&](std::string& bytes) {
      held += std::exchange(bytes, "");
      const std::optional<std::string> payload =
          passed < 2 ? PayloadAt(held, passed) : std::nullopt;
      if (!payload) return;
      if (passed++ == 0) {
        Hello hello = *DecodeHello(*payload);
        if (lowers_version) hello.version_max = kEncryptionVersion - 1;
        bytes = Greeting(hello);
      } else {
        bytes = FrameOf(FrameType::kProof, *payload) + accept;
      }
    };
    EXPECT_TRUE(relay.RunUntil(nodes, [&] { return !b.warnings.empty() || !b.ups.empty(); }));
    EXPECT_TRUE(b.ups.empty());
    EXPECT_THAT(b.warnings,
                ElementsAre(testing::ContainsRegex(lowers_version ? "different secrets" : "TLS")));
    a.transport.reset();
    b.transport.reset();
  }
}

PEERS_TEST(EncryptionTest, TheClusterVersionEndsClearText, 2) {
  for (const bool old_dials : {true, false}) {
    TestNode &a = nodes.Add(2, kSecret), &b = nodes.Add(4, kSecret);
    TestNode& old = nodes.Add(
        {.node = old_dials ? 1u : 3u, .security = kSecret, .version = kEncryptionVersion - 1});
    a->SetClusterVersion(kEncryptionVersion - 1);
    ASSERT_TRUE(nodes.Link(b, a) && (old_dials ? nodes.Link(old, a) : nodes.Link(a, old)));
    a->SetClusterVersion(kEncryptionVersion);
    EXPECT_FALSE(a->IsLinked(old.self.node));
    nodes.RunFor(3 * kSecond);
    EXPECT_EQ(a.ups.size(), 2u);
    EXPECT_EQ(b.downs, 0);
    for (TestNode* node : {&a, &old})
      EXPECT_THAT(node->warnings, testing::Contains(HasSubstr("offers only clear text")));
    for (TestNode* node : {&a, &b, &old}) node->transport.reset();
  }
}

PEERS_TEST(AdmissionTest, IdleConnectionsAreBoundedAndDoNotKeepPeersOut, 1) {
  TestNode &a = nodes.Add(1, kSecret), &b = nodes.Add(2, kSecret);
  nodes.round_nanos = 50 * kMilli;
  std::vector<std::unique_ptr<net::Stream>> idle;
  const auto still_open = [&] {
    std::string ignored;
    std::erase_if(idle, [&](const auto& stream) { return !ReadAvailable(*stream, ignored); });
    return idle.size();
  };
  while (idle.size() < Admission::kIncomingMax + 10) idle.push_back(ConnectTo(network, b));
  ASSERT_TRUE(nodes.Link(a, b));
  EXPECT_EQ(still_open(), Admission::kIncomingMax - 1);
  nodes.RunFor(3200 * kMilli);
  EXPECT_EQ(still_open(), 0u);
  EXPECT_EQ(a.downs, 0);
}

PEERS_TEST(AdmissionTest, AnUnansweredAcceptanceBlocksOthersOnlyForASecond, 1) {
  TestNode& node = nodes.Add({2});
  std::vector<std::unique_ptr<net::Stream>> streams;
  // Plays an arbiter that never answers. An acceptance has a payload, and a rejection has none.
  const auto is_accepted = [&] {
    net::Stream& stream = *streams.emplace_back(ConnectTo(network, node));
    WriteAll(stream, Greeting({.sender = {{kCluster}, 1}}) + FrameOf(FrameType::kProof, ""));
    std::string bytes;
    return !AwaitPayload(nodes, stream, bytes, 2).empty();
  };
  EXPECT_TRUE(is_accepted());
  EXPECT_FALSE(is_accepted());
  nodes.RunFor(kSecond);
  EXPECT_TRUE(is_accepted());
  std::string ignored;
  EXPECT_TRUE(nodes.RunUntil([&] { return !ReadAvailable(*streams[0], ignored); }, 100 * kMilli));
}

PEERS_TEST(AdmissionTest, ACopyIsRefusedWhileTheOriginalIsAlive, 2) {
  for (const NodeId copied : {1, 3}) {
    TestNode &a = nodes.Add({2}), &original = nodes.Add({copied}), &copy = nodes.Add({copied});
    ASSERT_TRUE(nodes.Link(original, a));
    copy.Dial(a);
    nodes.RunFor(3 * kSecond);
    EXPECT_THAT(copy.ErrorOf(a), HasSubstr("copied data directory"));
    EXPECT_THAT(a.warnings, ElementsAre(HasSubstr(original.self.address)));
    EXPECT_EQ(a.ups.size(), 1u);
    // A node that has moved to another address is admitted before its old link times out.
    original.is_paused = true;
    EXPECT_TRUE(nodes.AwaitLink(a, copy, 1800 * kMilli));
    EXPECT_EQ(a.downs, 0);
  }
}

PEERS_TEST(AdmissionTest, AnotherNodeAtTheAddressIsLinkedAndReported, 1) {
  TestNode &a = nodes.Add({1}), &wiped = nodes.Add({.node = 9, .cluster = 0});
  a->SetTargets({{2, wiped.self.address}});
  ASSERT_TRUE(nodes.AwaitLink(a, wiped));
  // Any connection would now make the listener log a warning.
  network.FailAccepts(1);
  nodes.RunFor(1500 * kMilli);
  EXPECT_TRUE(wiped.warnings.empty());
  nodes.RunFor(3 * kSecond);
  EXPECT_EQ(wiped.warnings.size(), 1u);
  EXPECT_EQ(a.ErrorOf(wiped),
            "the address belongs to node 0000000000000009, not to node 0000000000000002");
  EXPECT_EQ(a.ups.size(), 1u);
  EXPECT_EQ(a.warnings.size(), 1u);
}

PEERS_TEST(AdmissionTest, ANodeSilentlyStopsDiallingItself, 1) {
  TestNode& a = nodes.Add({1});
  a.Dial(a);
  nodes.RunFor(200 * kMilli);
  network.FailAccepts(1);
  nodes.RunFor(3 * kSecond);
  EXPECT_EQ(a.ErrorOf(a), "");
  EXPECT_TRUE(a.warnings.empty());
  EXPECT_TRUE(a.ups.empty());
}

PEERS_TEST(AdmissionTest, JoiningClosesOnlyTheLinksToOtherClusters, 1) {
  TestNode &a = nodes.Add({1, 0}), &same = nodes.Add({2}), &foreign = nodes.Add({3, 0xc2});
  ASSERT_TRUE(nodes.Link(same, a) && nodes.Link(foreign, a));
  a->JoinCluster(kCluster);
  EXPECT_FALSE(a->IsLinked(3));
  nodes.RunFor(kSecond);
  EXPECT_EQ(same.downs, 0);
  EXPECT_EQ(same->IdentityOf(1)->group.cluster, kCluster);
  EXPECT_THAT(foreign.ErrorOf(a), HasSubstr("different clusters"));
}

PEERS_TEST(AdmissionTest, NoMessageCrossesClustersThatAreJoinedDuringAHandshake, 1) {
  for (int rounds = 0; rounds < 12; ++rounds) {
    TestNode &a = nodes.Add({1, 0}), &b = nodes.Add({2, 0});
    a.Dial(b);
    nodes.RunFor(rounds * nodes.round_nanos);
    a->JoinCluster(0xc1);
    b->JoinCluster(0xc2);
    nodes.RunUntil(
        [&] {
          a->Send(2, Priority::kUrgent, "from a");
          b->Send(1, Priority::kBulk, "from b");
          return false;
        },
        200 * kMilli);
    EXPECT_TRUE(a.messages.empty() && b.messages.empty()) << rounds;
    EXPECT_FALSE(a->IsLinked(2) || b->IsLinked(1)) << rounds;
    a.transport.reset();
    b.transport.reset();
  }
}

PEERS_TEST(ProblemLogTest, DistinctLinesAreBounded, 1) {
  TestNode& node = nodes.Add({1});
  ProblemLog log(node.logger, network.clock());
  for (int i = 0; i < 1000; ++i) log.Report(std::to_string(i));
  EXPECT_EQ(node.warnings.size(), ProblemLog::kLinesMax + 1);
  network.clock().SleepNanos(600 * kSecond);
  log.Report("later");
  EXPECT_EQ(node.warnings.back(), "later");
}

}  // namespace
}  // namespace beachdb::cluster::peers
