#include "sim/sim_lan.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb {
namespace {

class SimLanTest : public testing::Test {
 protected:
  struct Connection {
    std::unique_ptr<net::Stream> sender;
    std::unique_ptr<net::Stream> receiver;
  };

  Connection Open() {
    const net::Address address{"b", 1};
    const std::unique_ptr<net::Listener> listener = *b.Listen(address);
    std::unique_ptr<net::Stream> sender = *a.Connect(address, 1'000'000'000);
    return {std::move(sender), *listener->Accept()};
  }
  // Writes until the connection has taken `bytes` or is full. Returns the number of bytes taken.
  static std::size_t Fill(const Connection& connection, std::size_t bytes) {
    std::size_t sent = 0;
    while (const std::size_t taken = *connection.sender->Write(std::string(bytes - sent, 'x')))
      sent += taken;
    return sent;
  }
  // Reads `bytes`, and returns the simulated time in milliseconds.
  std::uint64_t Drain(const Connection& connection, std::size_t bytes) {
    for (std::string buffer(bytes, 0); bytes > 0; world.clock().SleepNanos(1'000'000))
      bytes -= *connection.receiver->Read(buffer);
    return NowMs();
  }
  std::uint64_t NowMs() { return world.clock().MonotonicNanos() / 1'000'000; }

  SimDisk disk;
  SimWorld world{disk, 1, SimWorld::Threads::kInterleaved};
  SimLan lan{world};
  SimLan::Host& a = lan.AddHost(world.clock());
  SimLan::Host& b = lan.AddHost(world.clock());
};

TEST_F(SimLanTest, ConnectionsShareTheBandwidthAndEachHasABoundedBuffer) {
  world.Run([&] {
    lan.Shape(a, b, {.bytes_per_second = 1'000'000, .buffer_bytes = 100'000});
    const Connection first = Open();
    const Connection second = Open();
    const std::uint64_t began = NowMs();
    EXPECT_EQ(Fill(first, 300'000), 100'000u);
    EXPECT_EQ(Fill(second, 300'000), 100'000u);
    EXPECT_NEAR(Drain(first, 100'000) - began, 100, 5);
    EXPECT_NEAR(Drain(second, 100'000) - began, 200, 5);
    EXPECT_EQ(lan.BytesSent(a, b), 200'000u);
    EXPECT_EQ(lan.BytesSent(b, a), 0u);
  });
}

TEST_F(SimLanTest, ASmallMessageWaitsOnlyForTheBytesOfItsOwnConnection) {
  world.Run([&] {
    lan.Shape(a, b, {.bytes_per_second = 100'000, .delay_nanos = 20'000'000});
    const Connection busy = Open();
    const Connection idle = Open();
    const std::uint64_t began = NowMs();
    Fill(busy, 50'000);
    Fill(idle, 1);
    EXPECT_NEAR(Drain(idle, 1) - began, 20, 5);
    EXPECT_NEAR(Drain(busy, 50'000) - began, 520, 5);
  });
}

}  // namespace
}  // namespace beachdb
