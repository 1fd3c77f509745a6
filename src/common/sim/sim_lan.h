// A simulated TCP network between several hosts, with delays, limited bandwidth, resets, partitions
// and crashes.
//
//   SimLan lan(world);
//   SimLan::Host& a = lan.AddHost(world.clock());  // a net::Network
//   SimLan::Host& b = lan.AddHost(world.clock());
//   lan.Block(a, b);  // a one-way partition
//   lan.Shape(b, a, {.bytes_per_second = 1'250'000});  // 10 Mbit/s in the other direction
//
// Host names are ignored. A port identifies a listener, and belongs to the host that last listened
// on it. Each direction of a connection has a bounded buffer, and reads and writes may be short.
//
// Unlike SimNetwork, this network wakes its pollers explicitly, so an idle connection does not slow
// down the scheduler.
//
// Only the threads of the world's scheduler may use the network. It must outlive SimWorld::Run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "base/mutex.h"
#include "base/random.h"
#include "net/network.h"
#include "sim/sim_world.h"

namespace beachdb {

class SimLan {
 public:
  enum class HostState : std::uint8_t {
    kUp,
    kKilled,      // The process has ended. Its connections close, and new ones are refused.
    kPoweredOff,  // The peers notice nothing until the host is up again. New connections time out.
  };

  // The properties of the link from one host to another.
  struct LinkShape {
    // The connections on the link share this bandwidth, and 0 means no limit. Their bytes are sent
    // in the order of writing, except that the first packet of an idle connection does not wait.
    std::uint64_t bytes_per_second = 0;
    // Each connection accepts this many bytes that its receiver has not read.
    std::size_t buffer_bytes = 64u << 10;
    std::uint64_t delay_nanos = 0;  // adds to the random delays of the two hosts
  };

  // One host's view of the network.
  class Host final : public net::Network {
   public:
    Host(SimLan& lan, Clock& clock, int number) : lan_(lan), clock_(clock), number_(number) {}

    // Any state but kUp breaks all of the host's connections, and makes its later calls fail.
    void SetState(HostState state);
    // Delays each packet from or to this host by a random time of up to `nanos`.
    void SetDelay(std::uint64_t nanos) { delay_nanos_ = nanos; }

    Result<std::unique_ptr<net::Listener>> Listen(const net::Address& address) override;
    Result<std::unique_ptr<net::Stream>> Connect(const net::Address& address,
                                                 std::uint64_t nanos) override;
    Result<std::unique_ptr<net::Poller>> NewPoller() override;
    Result<std::unique_ptr<net::Thread>> Start(const char* name,
                                               std::function<void()> body) override;
    void Wait(Mutex& mu, CondVar& cv) override REQUIRES(mu) { lan_.scheduler_.Wait(mu, cv); }
    Clock& clock() override { return clock_; }

   private:
    friend class SimLan;

    SimLan& lan_;
    Clock& clock_;
    const int number_;
    HostState state_ = HostState::kUp;
    std::uint64_t crashes_ = 0;
    std::uint64_t delay_nanos_ = 50'000;
  };

  // REQUIRES: `world` uses Threads::kInterleaved.
  explicit SimLan(SimWorld& world) : scheduler_(world.scheduler()), random_(world.Seed()) {}

  Host& AddHost(Clock& clock);

  // Holds back all packets from `from` to `to` until UnblockAll. Attempts to connect time out in
  // both directions, because a handshake needs both.
  void Block(const Host& from, const Host& to);
  void UnblockAll();
  // Changes one direction of a link, also for its open connections. The bytes that have already
  // been written keep their time of arrival.
  void Shape(const Host& from, const Host& to, const LinkShape& shape);
  // Returns the number of bytes that `from` has written to all of its connections with `to`.
  std::uint64_t BytesSent(const Host& from, const Host& to) { return LinkOf(from, to).bytes_sent; }
  // Resets all connections between two hosts. The bytes that have not been read are lost.
  void Reset(const Host& one, const Host& other);

 private:
  class Socket;
  class LanStream;
  class LanListener;
  class LanPoller;

  struct Port {
    Host* host = nullptr;
    std::shared_ptr<Socket> listener;
  };

  struct Link {
    LinkShape shape;
    std::uint64_t busy_until = 0;  // the time at which all bytes written so far have been sent
    std::uint64_t bytes_sent = 0;
  };

  Link& LinkOf(const Host& from, const Host& to) { return links_[{from.number_, to.number_}]; }
  std::shared_ptr<Socket> NewSocket(Host& host);
  bool Passes(const Host& from, const Host& to) const;
  std::uint64_t DrawDelay(const Host& from, const Host& to);
  std::size_t SomeOf(std::size_t bytes);

  SimScheduler& scheduler_;
  Random random_;
  std::deque<Host> hosts_;
  std::set<std::pair<int, int>> blocked_;
  std::map<std::pair<int, int>, Link> links_;
  std::map<std::uint16_t, Port> ports_;
  std::map<int, std::shared_ptr<Socket>> sockets_;  // by descriptor
  int last_descriptor_ = 0;
};

}  // namespace beachdb
