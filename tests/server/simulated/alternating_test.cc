// Tests that a whole server alternates its reactor with the sequencer (see gathering.h), and stops
// doing so. gathering_test.cc tests the exact limits of the load.
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test::alternating_test {
namespace {

// Passes all calls to the simulated network, and records those that alternating makes. Unlike in
// the simulated network, a ready socket does not end AwaitWake.
struct RecordingNetwork final : net::Network {
  struct Poller final : net::Poller {
    Poller(RecordingNetwork& network, std::unique_ptr<net::Poller> poller)
        : owner(network), inner(std::move(poller)) {}
    Status Watch(int descriptor, std::uint64_t tag, net::Interest interest) override {
      return inner->Watch(descriptor, tag, interest);
    }
    std::span<const Ready> Wait(std::uint64_t nanos) override {
      const std::span<const Ready> ready = inner->Wait(nanos);
      woken = false;
      return ready;
    }
    void AwaitWake(std::uint64_t nanos) override {
      SimScheduler& scheduler = owner.sim.world.scheduler();
      scheduler.SleepUntil(scheduler.Now() + nanos, [this] { return woken; });
      ++(std::exchange(woken, false) ? owner.woken_waits : owner.expired_waits);
    }
    void Wake() override {
      woken = true;
      inner->Wake();
    }

    RecordingNetwork& owner;
    const std::unique_ptr<net::Poller> inner;
    bool woken = false;
  };

  struct Thread final : net::Thread {
    Thread(RecordingNetwork& network, const char* its_name) : owner(network), name(its_name) {}
    void ShareProcessor(bool shares) override {
      EXPECT_FALSE(returned);
      owner.bound = shares ? name : "";
    }

    RecordingNetwork& owner;
    const std::string name;
    bool returned = false;
    std::unique_ptr<net::Thread> inner;
  };

  explicit RecordingNetwork(SimServer& its_sim) : sim(its_sim) {}

  Result<std::unique_ptr<net::Listener>> Listen(const net::Address& address) override {
    return sim.network.Listen(address);
  }
  Result<std::unique_ptr<net::Stream>> Connect(const net::Address& address,
                                               std::uint64_t nanos) override {
    return sim.network.Connect(address, nanos);
  }
  Result<std::unique_ptr<net::Poller>> NewPoller() override {
    return std::unique_ptr<net::Poller>(new Poller(*this, *sim.network.NewPoller()));
  }
  Result<std::unique_ptr<net::Thread>> Start(const char* name,
                                             std::function<void()> body) override {
    auto thread = std::make_unique<Thread>(*this, name);
    thread->inner = *sim.network.Start(name, [its = thread.get(), run = std::move(body)] {
      run();
      its->returned = true;
    });
    return std::unique_ptr<net::Thread>(std::move(thread));
  }
  void Wait(Mutex& mu, CondVar& cv) override REQUIRES(mu) { sim.network.Wait(mu, cv); }
  Clock& clock() override { return sim.network.clock(); }

  SimServer& sim;
  std::string bound;  // the name of the thread that shares a processor, if any
  int woken_waits = 0;
  int expired_waits = 0;
};

struct AlternatingTest : testing::Test, SimServer {
  // Replaces the server with one on the recording network, and lets 40 clients write to it.
  void StartWriting(std::uint64_t processors, std::uint64_t reactors) {
    server.reset();
    settings.reactors = reactors;
    server.emplace(settings, server::ServerContext{.environment = world,
                                                   .network = recorded,
                                                   .log = log,
                                                   .sink = [](LogLevel, auto) {},
                                                   .ask_to_stop = [] {},
                                                   .usage = [] { return service::ProcessUsage(); },
                                                   .processors = processors});
    ASSERT_TRUE(server->Start(access).ok());
    writers.clear();
    while (writers.size() < 40 * reactors) writers.push_back(Connect());
    for (int round = 0; round < 25; ++round) {
      for (RespClient& writer : writers) writer.Send("SET k v");
      for (RespClient& writer : writers) ASSERT_EQ(writer.Read(), "OK");
      Pass();
    }
  }
  void Simulate(const std::function<void()>& body) {
    SimServer::Run([&] {
      body();
      writers.clear();
    });
  }

  RecordingNetwork recorded{*this};
  std::vector<RespClient> writers;
};

TEST_F(AlternatingTest, TheSequencerEndsEachWaitAndIsBoundUntilTheWritersPause) {
  Simulate([&] {
    StartWriting(2, 1);
    EXPECT_EQ(recorded.bound, "beachd-sequence");
    EXPECT_GT(recorded.woken_waits, 0);
    EXPECT_EQ(recorded.expired_waits, 0);
    Pass(1100);
    EXPECT_EQ(recorded.bound, "");
  });
}

TEST_F(AlternatingTest, AReadIsAnsweredWhileACommitHangsAndUndoesTheBinding) {
  Simulate([&] {
    StartWriting(2, 1);
    log.HoldTurns();
    writers[0].Send("SET k w");
    Pass();
    EXPECT_EQ(recorded.expired_waits, 1);
    EXPECT_EQ(writers[1].Ask("GET k"), "\"v\"");
    EXPECT_EQ(recorded.bound, "");
    log.Release();
    EXPECT_EQ(writers[0].Read(), "OK");
  });
}

TEST_F(AlternatingTest, TheServerStopsWhileItAlternates) {
  Simulate([&] {
    StartWriting(2, 1);
    for (RespClient& writer : writers) writer.Send("SET k w");
    EXPECT_TRUE(server->Stop().ok());
  });
}

TEST_F(AlternatingTest, ThereIsNoAlternatingOnThreeProcessorsOrWithTwoReactors) {
  Simulate([&] {
    for (const auto& [processors, reactors] : {std::pair(3u, 1u), std::pair(2u, 2u)}) {
      StartWriting(processors, reactors);
      EXPECT_EQ(recorded.bound, "");
      EXPECT_EQ(recorded.woken_waits + recorded.expired_waits, 0);
    }
  });
}

}  // namespace
}  // namespace beachdb::server_test::alternating_test
