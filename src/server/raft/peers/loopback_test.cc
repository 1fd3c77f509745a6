// Tests what the simulation cannot show, on real loopback sockets and real threads.
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <filesystem>

#include "base/try.h"
#include "peers/peers_test_util.h"

namespace beachdb::cluster::peers {
namespace {

constexpr std::uint64_t kRealTimeout = 60 * kSecond;

// Returns TLS contexts with a new self-signed certificate, which is also the only trusted one.
// `anonymous` receives a client context that trusts the certificate but presents none.
PeerSecurity NewTlsSecurity(std::optional<net::TlsContext>* anonymous = nullptr) {
  const std::string pem = testing::TempDir() + "peers_" + std::to_string(::getpid()) + ".pem";
  const std::string command = fmt::format(
      "openssl req -x509 -newkey ed25519 -nodes -subj /CN=node -addext subjectAltName=IP:127.0.0.1 "
      "-keyout '{0}.key' -out '{0}' 2>/dev/null",
      pem);
  EXPECT_EQ(std::system(command.c_str()), 0) << command;
  const net::TlsFiles files{pem, pem + ".key", pem};
  PeerSecurity security{"", *net::TlsContext::ForServer(files), *net::TlsContext::ForClient(files)};
  if (anonymous != nullptr) *anonymous = *net::TlsContext::ForClient({.authority = pem});
  std::filesystem::remove(pem);
  std::filesystem::remove(files.key);
  return security;
}

TEST(PeerLoopbackTest, TlsIsMutualAndMismatchesAreNamed) {
  std::optional<net::TlsContext> trusting;
  const PeerSecurity tls = NewTlsSecurity(&trusting);
  const PeerSecurity untrusted = NewTlsSecurity();
  TestNodes nodes(net::PosixNetwork());
  nodes.round_nanos = kMilli;
  TestNode &a = nodes.Add(1, tls), &b = nodes.Add(2, tls);
  ASSERT_TRUE(nodes.Link(a, b, kRealTimeout));
  a->Send(2, Priority::kBulk, Pattern(3u << 20));
  ASSERT_TRUE(nodes.RunUntil([&] { return !b.messages.empty(); }, kRealTimeout));
  EXPECT_TRUE(b.messages[0] == Pattern(3u << 20));

  const PeerSecurity anonymous{"", tls.tls_server, trusting};
  const struct {
    PeerSecurity from, to;
    const char* reason;
  } cases[] = {{{}, tls, "only one side uses TLS"},
               {tls, {}, "only one side uses TLS"},
               {tls, untrusted, "check peer-ca"},
               {anonymous, tls, "check peer-ca"}};
  for (const auto& c : cases) {
    TestNode &from = nodes.Add(3, c.from), &to = nodes.Add(4, c.to);
    from.Dial(to);
    ASSERT_TRUE(nodes.RunUntil([&] { return !from.warnings.empty() && !to.warnings.empty(); },
                               kRealTimeout));
    EXPECT_THAT(from.ErrorOf(to), HasSubstr(c.reason));
    EXPECT_THAT(to.warnings[0], HasSubstr(c.reason));
    from.transport.reset();
  }

  // Once b trusts another CA, it closes its link to a.
  net::TlsContext(*tls.tls_server).Replace(*untrusted.tls_server);
  EXPECT_TRUE(nodes.RunUntil([&] { return b.downs > 0; }, kRealTimeout));
}

TEST(PeerLoopbackTest, ACertificateMustMatchTheAdvertisedHostInBothDirections) {
  const PeerSecurity tls = NewTlsSecurity();
  TestNodes nodes(net::PosixNetwork());
  for (const char* advertised : {"127.0.0.2:1", "shop.example:1", "no://host", "/a/path"}) {
    for (const bool impostor_dials : {true, false}) {
      TestNode& honest = nodes.Add(1, tls);
      TestNode& impostor = nodes.Add({.node = 2, .security = tls, .advertised = advertised});
      TestNode &from = impostor_dials ? impostor : honest, &to = impostor_dials ? honest : impostor;
      from->SetTargets({{0, fmt::format("127.0.0.1:{}", to.port)}});
      ASSERT_TRUE(nodes.RunUntil(
          [&] { return !to.ups.empty() || (!from.warnings.empty() && !to.warnings.empty()); },
          kRealTimeout));
      for (TestNode* node : {&from, &to}) {
        EXPECT_THAT(node->warnings, testing::Contains(HasSubstr("(it has IP:127.0.0.1)")));
        node->transport.reset();
      }
    }
  }
}

TEST(PeerLoopbackTest, ADiallerClosesItsLinkWhenItNoLongerTrustsThePeer) {
  const PeerSecurity tls = NewTlsSecurity();
  TestNodes nodes(net::PosixNetwork());
  TestNode &a = nodes.Add(1, tls), &b = nodes.Add(2, tls);
  ASSERT_TRUE(nodes.Link(a, b, kRealTimeout));
  net::TlsContext(*tls.tls_client).Replace(*NewTlsSecurity().tls_client);
  EXPECT_TRUE(nodes.RunUntil([&] { return a.downs > 0; }, kRealTimeout));
}

TEST(PeerLoopbackTest, ManyThreadsWriteToAConnectionWhileItIsRead) {
  for (const PeerSecurity& security : {PeerSecurity{.secret = "secret"}, NewTlsSecurity()}) {
    TestNodes nodes(net::PosixNetwork());
    TestNode& a = nodes.Add({.node = 1, .security = security, .sides = 1});
    TestNode& b = nodes.Add({.node = 2, .security = security, .sides = 1});
    ASSERT_TRUE(a->StartThreads().ok() && b->StartThreads().ok());
    ASSERT_TRUE(nodes.Link(a, b, kRealTimeout));
    for (int round = 0; round < 5; ++round)
      ASSERT_TRUE(nodes.ExchangeFlows(a, b, 200, kRealTimeout));
    EXPECT_EQ(a.flows.seen().links, 1u);
  }
}

// The real network, except that it counts calls, that Connect can be made to block, and that every
// name has the addresses that the test sets.
class ObservedNetwork final : public net::Network {
 public:
  Result<std::unique_ptr<net::Listener>> Listen(const net::Address& address) override {
    return real_.Listen(address);
  }
  Result<std::unique_ptr<net::Stream>> Connect(const net::Address& address,
                                               std::uint64_t nanos) override {
    if (address.host != "blocked") {
      ASSIGN_OR_RETURN(auto stream, real_.Connect(address, nanos));
      return std::unique_ptr<net::Stream>(new Stream(*this, std::move(stream)));
    }
    ++blocked;
    released.wait(false);
    --blocked;
    return Error(Code::kIoError, "the name lookup has timed out");
  }
  Result<std::vector<std::string>> LookUp(const std::string&) override {
    std::vector<std::string> ips;
    for (int i = 1; i <= addresses; ++i) ips.push_back("127.0.0." + std::to_string(i));
    return ips;
  }
  Result<std::unique_ptr<net::Poller>> NewPoller() override {
    return std::unique_ptr<net::Poller>(new Poller(*this, *real_.NewPoller()));
  }
  Result<std::unique_ptr<net::Thread>> Start(const char* name,
                                             std::function<void()> body) override {
    return real_.Start(name, std::move(body));
  }
  void Wait(Mutex& mu, CondVar& cv) override REQUIRES(mu) { real_.Wait(mu, cv); }
  Clock& clock() override { return real_.clock(); }

  std::string calls;               // of all pollers and of dialled streams
  std::atomic<int> addresses = 0;  // A name has this many, starting with 127.0.0.1.
  std::atomic<int> blocked = 0;
  std::atomic<bool> released = false;

 private:
  struct Stream final : net::Stream {
    Stream(ObservedNetwork& owner, std::unique_ptr<net::Stream> stream)
        : calls(owner.calls), real(std::move(stream)) {}
    Result<std::size_t> Read(std::span<char> out) override {
      calls += "read ";
      return real->Read(out);
    }
    Result<std::size_t> Write(std::string_view bytes) override {
      calls += "write ";
      return real->Write(bytes);
    }
    void EndWriting() override { real->EndWriting(); }
    int descriptor() const override { return real->descriptor(); }
    std::string peer() const override { return real->peer(); }

    std::string& calls;
    std::unique_ptr<net::Stream> real;
  };
  struct Poller final : net::Poller {
    Poller(ObservedNetwork& owner, std::unique_ptr<net::Poller> poller)
        : calls(owner.calls), real(std::move(poller)) {}
    Status Watch(int descriptor, std::uint64_t tag, net::Interest interest) override {
      calls += "watch ";
      return real->Watch(descriptor, tag, interest);
    }
    std::span<const Ready> Wait(std::uint64_t nanos) override {
      calls += "wait ";
      return real->Wait(nanos);
    }
    void Wake() override { real->Wake(); }

    std::string& calls;
    std::unique_ptr<net::Poller> real;
  };

  net::Network& real_ = net::PosixNetwork();
};

TEST(PeerLoopbackTest, ARoundCostsOneWriteOneWaitAndOneRead) {
  ObservedNetwork network;
  TestNodes nodes(network);
  TestNode &a = nodes.Add({1}), &b = nodes.Add({2});
  ASSERT_TRUE(nodes.Link(a, b, kRealTimeout));
  for (const Priority priority : {Priority::kUrgent, Priority::kBulk, Priority::kUrgent}) {
    a->Send(2, priority, "request");
    b->Send(1, priority, "reply");
  }
  b->Flush();
  network.calls.clear();
  while (a.messages.empty() && a.downs == 0) a->Poll(kRealTimeout);
  // A busy kernel may deliver the replies only after the first wait.
  EXPECT_THAT(network.calls, testing::MatchesRegex("write (wait )+read "));
  EXPECT_EQ(a.messages.size(), 3u);
}

TEST(PeerLoopbackTest, EveryAddressOfANameIsTried) {
  static auto* const kNetwork = new ObservedNetwork();  // A detached thread may outlive the test.
  TestNodes nodes(*kNetwork);
  TestNode& a = nodes.Add({.node = 1, .cluster = 0});
  nodes.Add({.node = 2, .cluster = 0, .port = a.port, .host = "127.0.0.2"});
  TestNode& member = nodes.Add({.node = 4, .port = a.port, .host = "127.0.0.4"});
  const std::string name = fmt::format("peers:{}", a.port);
  const auto await_error = [&](const char* text) {
    return nodes.RunUntil([&] { return a->ErrorOf(name).find(text) != std::string::npos; },
                          kRealTimeout);
  };

  kNetwork->addresses = 1;
  a->SetTargets({{0, name}});
  EXPECT_FALSE(a->HasTried(name));
  ASSERT_TRUE(await_error("this node itself"));

  kNetwork->addresses = 3;
  ASSERT_TRUE(await_error("127.0.0.2 (the node has not joined a cluster), 127.0.0.3 (connecting"));
  EXPECT_TRUE(a->HasTried(name));

  kNetwork->addresses = 4;
  ASSERT_TRUE(nodes.AwaitLink(a, member, kRealTimeout));
  EXPECT_EQ(a->ErrorOf(name), "");
}

TEST(PeerLoopbackTest, ABlockedLookupDelaysNeitherOtherTargetsNorTheDestructor) {
  static auto* const kNetwork = new ObservedNetwork();  // A detached thread may outlive the test.
  kNetwork->released = false;
  TestNodes nodes(*kNetwork);
  TestNode &a = nodes.Add({1}), &b = nodes.Add({2});
  a->SetTargets({{3, "blocked:1"}, {2, b.self.address}});
  EXPECT_TRUE(nodes.AwaitLink(a, b, kRealTimeout));
  EXPECT_TRUE(nodes.RunUntil([] { return kNetwork->blocked == 1; }, kRealTimeout));
  a.transport.reset();
  EXPECT_EQ(kNetwork->blocked, 1);
  kNetwork->released = true;
  kNetwork->released.notify_all();
  EXPECT_TRUE(nodes.RunUntil([] { return kNetwork->blocked == 0; }, kRealTimeout));
}

}  // namespace
}  // namespace beachdb::cluster::peers
