// One end of several flows of numbered messages, which checks the guarantees of flows.h.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/mutex.h"
#include "peers/flows.h"
#include "server_base/codec.h"

namespace beachdb::cluster::peers {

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

}  // namespace beachdb::cluster::peers
