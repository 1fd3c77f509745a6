// Tests the options of real sockets.
#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>

#include <string>

#include <gtest/gtest.h>

#include "net/network.h"

namespace beachdb::net {
namespace {

TEST(PosixNetworkTest, AStreamExceedsItsLimitOfUnsentBytesByAtMostOneWrite) {
  constexpr int kLimit = 16 << 10;
  const auto listener = *PosixNetwork().Listen({"127.0.0.1", 0});
  const auto stream = *PosixNetwork().Connect(listener->address(), 60'000'000'000);
  stream->LimitUnsent(kLimit);
  const std::string bytes(5000, 'x');
  while (*stream->Write(bytes) > 0) {
  }
  int unsent = 0;
  ASSERT_EQ(::ioctl(stream->descriptor(), SIOCOUTQNSD, &unsent), 0);
  EXPECT_LE(unsent, kLimit + 5000);
  EXPECT_GT(stream->UnacknowledgedBytes(), 0u);
}

TEST(PosixNetworkTest, AStreamTellsACleanCloseFromOneThatDiscardsBytes) {
  for (const bool reads : {true, false}) {
    const auto listener = *PosixNetwork().Listen({"127.0.0.1", 0});
    auto client = *PosixNetwork().Connect(listener->address(), 60'000'000'000);
    const auto await = [](int descriptor, decltype(pollfd::events) events) {
      pollfd ready{.fd = descriptor, .events = events};
      ASSERT_EQ(::poll(&ready, 1, 60'000), 1);
    };
    await(listener->descriptor(), POLLIN);
    const auto server = *listener->Accept();
    ASSERT_EQ(*server->Write("x"), 1u);
    await(client->descriptor(), POLLIN);
    std::string bytes(Stream::kReadMin, 'x');
    if (reads) {
      ASSERT_EQ(*client->Read(bytes), 1u);
    }
    client->EndWriting();
    await(server->descriptor(), POLLIN);
    EXPECT_EQ(server->UnacknowledgedBytes(), 0u);
    EXPECT_TRUE(server->SilentNanos());
    client.reset();
    if (!reads) await(server->descriptor(), POLLERR);
    EXPECT_EQ(server->SilentNanos().has_value(), reads);
  }
}

}  // namespace
}  // namespace beachdb::net
