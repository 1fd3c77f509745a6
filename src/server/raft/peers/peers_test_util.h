// The nodes and the simulation that the tests of this layer share. One thread polls all nodes.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/mutex.h"
#include "peers/flows.h"
#include "peers/transport.h"
#include "peers/wire.h"
#include "server_base/codec.h"
#include "sim/sim_disk.h"
#include "sim/sim_network.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::cluster::peers {

using testing::HasSubstr;
using Priority = Transport::Priority;

inline constexpr std::uint64_t kMilli = 1'000'000;
inline constexpr std::uint64_t kSecond = 1000 * kMilli;
inline constexpr ClusterId kCluster = 0xc1;

struct NodeConfig {
  NodeId node = 0;
  ClusterId cluster = kCluster;
  std::uint16_t port = 0;  // 0 selects a free port
  PeerSecurity security = {};
  std::string host = "127.0.0.1";
  std::string advertised = {};  // The default is the address of the listener.
  std::uint8_t sides = 0;
  std::uint32_t version = kProtocolVersion;
};

// One end of several flows of numbered messages, which checks the guarantees of flows.h.
class TestFlows final : public FlowHandler {
 public:
  static constexpr std::size_t kFlows = 4;
  using Numbers = std::array<std::uint64_t, kFlows>;

  struct Seen {
    Numbers sent = {};
    Numbers received = {};
    std::uint64_t links = 0;
    std::uint64_t gaps = 0;
    std::size_t connections = 0;  // of the current link
    std::set<std::size_t> readers = {};
  };

  Seen seen() const {
    MutexLock lock(mu_);
    return seen_;
  }

  // Sends and flushes the flow's next message. Only one thread at a time may use a flow.
  void Send(FlowId flow, std::size_t padding = 0) {
    MutexLock lock(mu_);
    const std::string head = Encode(kMark, flow, ++seen_.sent[flow], seen_.links, padding);
    if (senders_.empty()) return;
    const std::shared_ptr<FlowSender> sender = senders_[flow % senders_.size()];
    MutexUnlock unlock(mu_);
    sender->Send(
        {.priority = flow == 0 ? GroupLinks::Priority::kUrgent : GroupLinks::Priority::kBulk,
         .flow = flow,
         .head = head,
         .tail = std::string(padding, '.')});
    sender->Flush();
  }

  // Starts a thread for each flow, which sends `count` messages. Some of them need several frames.
  std::vector<std::unique_ptr<net::Thread>> SendOnThreads(net::Network& network, int count) {
    std::vector<std::unique_ptr<net::Thread>> threads;
    threads.reserve(kFlows);
    for (FlowId flow = 0; flow < kFlows; ++flow) {
      threads.push_back(*network.Start("sender", [this, flow, count] {
        for (int i = 1; i <= count; ++i) Send(flow, i % 20 == 0 ? 100'000 : 0);
      }));
    }
    return threads;
  }

  std::function<void()> before_message;  // may be empty, and may wait

 private:
  static constexpr std::uint8_t kMark = '#';

  // The numbers of links that the two ends had seen at a flow's latest message.
  struct LinksSeen {
    std::uint64_t sender = 0;
    std::uint64_t receiver = 0;
  };

  void OnLinkUp(const PeerIdentity& /*peer*/, const Senders& senders) override {
    MutexLock lock(mu_);
    EXPECT_TRUE(reading_.empty());
    senders_ = senders;
    seen_.connections = senders.size();
    ++seen_.links;
  }
  void OnLinkDown(NodeId /*peer*/) override {
    MutexLock lock(mu_);
    EXPECT_TRUE(reading_.empty());
    senders_.clear();
    seen_.connections = 0;
  }
  bool TakeMessage(std::size_t reader, const PeerIdentity& /*from*/,
                   std::string_view message) override {
    Decoder decoder(message);
    if (!decoder.TakeIf(kMark)) return false;
    if (before_message) before_message();
    std::uint64_t flow = 0, number = 0, links = 0, padding = 0;
    decoder(flow, number, links, padding);
    EXPECT_EQ(decoder.rest().size(), padding);
    MutexLock lock(mu_);
    EXPECT_GT(seen_.connections, 0u);
    EXPECT_GT(number, seen_.received.at(flow));
    if (number > seen_.received[flow] + 1) {
      ++seen_.gaps;
      EXPECT_GT(links, latest_[flow].sender);
      EXPECT_GT(seen_.links, latest_[flow].receiver);
    }
    seen_.received[flow] = number;
    latest_[flow] = {links, seen_.links};
    seen_.readers.insert(reader);
    reading_.insert(reader);
    return true;
  }
  void EndRead(std::size_t reader) override {
    MutexLock lock(mu_);
    reading_.erase(reader);
  }
  void OfferChannel(std::unique_ptr<Channel>& /*channel*/) override {}

  mutable Mutex mu_;
  Seen seen_ GUARDED_BY(mu_);
  Senders senders_ GUARDED_BY(mu_);
  std::array<LinksSeen, kFlows> latest_ GUARDED_BY(mu_);
  std::set<std::size_t> reading_ GUARDED_BY(mu_);
};

// A transport that records what it reports.
struct TestNode final : PeerHandler {
  void OnLinkUp(const PeerIdentity& peer) override { ups.push_back(peer); }
  void OnLinkDown(NodeId) override { ++downs; }
  void OnMessage(NodeId, std::string_view message) override {
    if (on_message) return on_message(message);
    messages.emplace_back(message);
  }
  void OnChannel(std::unique_ptr<Channel> one) override { channel = std::move(one); }

  Transport* operator->() const { return transport.get(); }
  void Dial(const TestNode& to) const { transport->SetTargets({{0, to.self.address}}); }
  std::string ErrorOf(const TestNode& to) const { return transport->ErrorOf(to.self.address); }

  PeerIdentity self;
  std::uint16_t port = 0;
  bool is_paused = false;
  std::vector<PeerIdentity> ups;
  int downs = 0;
  std::vector<std::string> messages;
  std::vector<std::string> warnings;
  std::unique_ptr<Channel> channel;
  std::function<void(std::string_view)> on_message;
  Logger logger{[this](LogLevel level, std::string_view line) {
    if (level == LogLevel::kWarning) warnings.emplace_back(line);
  }};
  TestFlows flows;
  std::unique_ptr<Transport> transport;
};

class TestNodes {
 public:
  explicit TestNodes(net::Network& network) : network_(network) {}

  TestNode& Add(const NodeConfig& config) {
    TestNode& node = nodes_.emplace_back();
    std::vector<std::unique_ptr<net::Listener>> listeners;
    listeners.push_back(*network_.Listen({config.host, config.port}));
    node.port = listeners[0]->address().port;
    node.self = {{config.cluster}, config.node, nodes_.size(), listeners[0]->address().ToString()};
    node.self.version = config.version;
    if (!config.advertised.empty()) node.self.address = config.advertised;
    node.transport =
        *Transport::Start(network_, std::move(listeners), node.self, config.security, nodes_.size(),
                          node.logger, node, {&node.flows, config.sides});
    return node;
  }
  TestNode& Add(NodeId node, const PeerSecurity& security) {
    return Add({.node = node, .security = security});
  }

  std::uint64_t Now() { return network_.clock().MonotonicNanos(); }

  // Polls the nodes until `reached` is true, and returns false if that takes longer than `nanos`.
  bool RunUntil(const std::function<bool()>& reached, std::uint64_t nanos = 2 * kSecond) {
    for (const std::uint64_t deadline = Now() + nanos; !reached();) {
      if (Now() >= deadline) return false;
      for (const TestNode& node : nodes_) {
        if (node.transport != nullptr && !node.is_paused) node->Poll(0);
      }
      network_.clock().SleepNanos(round_nanos);
    }
    return true;
  }
  void RunFor(std::uint64_t nanos) {
    RunUntil([] { return false; }, nanos);
  }
  bool AwaitLink(const TestNode& a, const TestNode& b, std::uint64_t nanos = 2 * kSecond) {
    return RunUntil([&] { return a->IsLinked(b.self.node) && b->IsLinked(a.self.node); }, nanos);
  }
  bool Link(const TestNode& from, const TestNode& to, std::uint64_t nanos = 2 * kSecond) {
    from.Dial(to);
    return AwaitLink(from, to, nanos);
  }
  // Sends `count` messages in all flows of both nodes at once. Returns whether the last ones
  // arrive.
  bool ExchangeFlows(TestNode& a, TestNode& b, int count, std::uint64_t nanos = 2 * kSecond) {
    {
      const auto from_a = a.flows.SendOnThreads(network_, count);
      const auto from_b = b.flows.SendOnThreads(network_, count);
    }
    const auto have_arrived = [&] {
      const TestFlows::Seen at_a = a.flows.seen(), at_b = b.flows.seen();
      return at_a.received == at_b.sent && at_b.received == at_a.sent;
    };
    return RunUntil(have_arrived, nanos);
  }

  std::uint64_t round_nanos = 5 * kMilli;

 private:
  net::Network& network_;
  std::list<TestNode> nodes_;
};

// Runs `body` in a new simulation for each of `seeds` seeds.
inline void Simulate(std::uint64_t seeds,
                     const std::function<void(SimNetwork&, TestNodes&, Random&)>& body) {
  CampaignSeeds campaign(seeds);
  while (const auto seed = campaign.Next()) {
    SCOPED_TRACE("replay with BEACHDB_SEED=" + std::to_string(*seed));
    SimDisk disk;
    SimWorld world(disk, *seed, SimWorld::Threads::kInterleaved);
    SimNetwork network(world);
    Random random(*seed);
    world.Run([&] {
      TestNodes nodes(network);
      body(network, nodes, random);
    });
    if (testing::Test::HasFailure()) return;
  }
}

#define PEERS_TEST(suite, name, seeds)                                     \
  void suite##name(SimNetwork&, TestNodes&, Random&);                      \
  TEST(suite, name) { Simulate(seeds, suite##name); }                      \
  void suite##name([[maybe_unused]] SimNetwork& network, TestNodes& nodes, \
                   [[maybe_unused]] Random& random)

inline std::string FrameOf(FrameType type, std::string_view payload) {
  ByteBuffer out;
  AppendFrame(out, type, payload);
  return std::string(out.view());
}

// Returns `size` bytes in which a misplaced piece is visible.
inline std::string Pattern(std::size_t size) {
  std::string bytes(size, '.');
  for (std::size_t i = 0; i < size; i += 997) bytes[i] = static_cast<char>(i / 997);
  return bytes;
}

// Writes bytes that fit into the connection's buffer.
inline void WriteAll(net::Stream& stream, std::string_view bytes) {
  while (!bytes.empty()) bytes.remove_prefix(*stream.Write(bytes));
}

// Appends the bytes that have arrived to `text`. Returns false if the connection has ended.
inline bool ReadAvailable(net::Stream& stream, std::string& text) {
  std::string buffer(net::Stream::kReadMin, '\0');
  while (true) {
    const Result<std::size_t> got = stream.Read(buffer);
    if (!got.ok() || *got == 0) return got.ok();
    text.append(buffer, 0, *got);
  }
}

}  // namespace beachdb::cluster::peers
