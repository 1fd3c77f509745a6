#include "sim/sim_lan.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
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
  void PassMs(std::uint64_t ms) { world.clock().SleepNanos(ms * 1'000'000); }
  static std::uint64_t SilentMs(const Connection& connection) {
    return connection.sender->SilentNanos().value_or(UINT64_MAX) / 1'000'000;
  }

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

TEST_F(SimLanTest, BytesAreAcknowledgedWhenTheyArriveEvenIfTheyAreNotRead) {
  world.Run([&] {
    lan.Shape(a, b, {.delay_nanos = 20'000'000});
    const Connection connection = Open();
    Fill(connection, 100);
    PassMs(15);
    Fill(connection, 10);
    EXPECT_EQ(connection.sender->UnacknowledgedBytes(), 110u);
    PassMs(10);
    EXPECT_EQ(connection.sender->UnacknowledgedBytes(), 10u);
    PassMs(5'010);
    EXPECT_EQ(connection.sender->UnacknowledgedBytes(), 0u);
    EXPECT_NEAR(SilentMs(connection), 5'000, 5);
  });
}

TEST_F(SimLanTest, ProbesEndTheSilenceOfAnIdleConnection) {
  world.Run([&] {
    const Connection connection = Open();
    PassMs(5'000);
    EXPECT_NEAR(SilentMs(connection), 5'000, 5);
    connection.sender->ProbeEverySecond(true);
    PassMs(5'300);
    connection.sender->ProbeEverySecond(false);
    PassMs(2'000);
    EXPECT_NEAR(SilentMs(connection), 2'300, 5);
  });
}

TEST_F(SimLanTest, APartitionInEitherDirectionStopsAcknowledgementsAndProbes) {
  world.Run([&] {
    for (const auto& [from, to] : {std::pair(&a, &b), std::pair(&b, &a)}) {
      const Connection connection = Open();
      connection.sender->ProbeEverySecond(true);
      Fill(connection, 100);
      PassMs(2'500);
      lan.Block(*from, *to);
      Fill(connection, 10);
      PassMs(5'000);
      EXPECT_EQ(connection.sender->UnacknowledgedBytes(), 10u);
      EXPECT_NEAR(SilentMs(connection), 5'500, 5);
      lan.UnblockAll();
      EXPECT_EQ(connection.sender->UnacknowledgedBytes(), 0u);
      EXPECT_NEAR(SilentMs(connection), 0, 5);
    }
  });
}

TEST_F(SimLanTest, AHostWithoutPowerIsSilentAndResetsItsConnectionsWhenItIsBack) {
  world.Run([&] {
    const Connection probed = Open();
    const Connection written = Open();
    probed.sender->ProbeEverySecond(true);
    Fill(written, 100);
    PassMs(2'500);
    b.SetState(SimLan::HostState::kPoweredOff);
    Fill(written, 10);
    PassMs(5'000);
    EXPECT_NEAR(SilentMs(probed), 5'500, 5);
    b.SetState(SimLan::HostState::kUp);
    PassMs(1'000);
    EXPECT_EQ(probed.sender->SilentNanos(), std::nullopt);
    EXPECT_EQ(written.sender->SilentNanos(), std::nullopt);
    EXPECT_EQ(written.sender->UnacknowledgedBytes(), 10u);
  });
}

TEST_F(SimLanTest, AResetAndACloseWithUnreadBytesDifferFromACleanClose) {
  world.Run([&] {
    Connection read = Open();
    Connection unread = Open();
    const Connection open = Open();
    Fill(read, 10);
    Fill(unread, 10);
    Drain(read, 10);
    read.sender->ProbeEverySecond(true);
    read.receiver.reset();
    unread.receiver->EndWriting();
    PassMs(2'500);
    EXPECT_NEAR(SilentMs(read), 500, 5);
    EXPECT_NEAR(SilentMs(unread), 2'500, 5);
    unread.receiver.reset();
    PassMs(1);
    EXPECT_EQ(unread.sender->SilentNanos(), std::nullopt);
    lan.Reset(a, b);
    EXPECT_EQ(open.sender->SilentNanos(), std::nullopt);
  });
}

}  // namespace
}  // namespace beachdb
