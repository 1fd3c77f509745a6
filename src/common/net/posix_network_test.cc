// Tests the options of real sockets.
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstdlib>
#include <string>

#include <gtest/gtest.h>

#include "net/network.h"
#include "tests/support/forbidden_calls.h"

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

void ExpectToTellACleanCloseFromOneThatDiscardsBytes() {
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

TEST(PosixNetworkTest, AStreamTellsACleanCloseFromOneThatDiscardsBytes) {
  ExpectToTellACleanCloseFromOneThatDiscardsBytes();
}

// Returns after how many milliseconds without an answer the kernel resets a connection that is or
// was probed, or 0 if only TCP's usual limits apply.
int UnansweredMsMax(bool is_probed) {
  const auto listener = *PosixNetwork().Listen({"127.0.0.1", 0});
  const auto stream = *PosixNetwork().Connect(listener->address(), 60'000'000'000);
  stream->ProbeEverySecond(true);
  stream->ProbeEverySecond(is_probed);
  int ms = -1;
  socklen_t size = sizeof ms;
  EXPECT_EQ(::getsockopt(stream->descriptor(), IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, &size), 0);
  return ms;
}

[[noreturn]] void CheckWithoutIoctl() {
  EXPECT_TRUE(ForbidCalls({SYS_ioctl}, ENOPROTOOPT));
  ExpectToTellACleanCloseFromOneThatDiscardsBytes();
  EXPECT_EQ(UnansweredMsMax(true), 3000);
  EXPECT_EQ(UnansweredMsMax(false), 0);
  std::_Exit(testing::Test::HasFailure() ? 1 : 0);
}

TEST(PosixNetworkTest, WithoutReportsOfAcknowledgementsASilentPeerBreaksTheConnection) {
  EXPECT_EQ(UnansweredMsMax(true), 0);
  EXPECT_EXIT(CheckWithoutIoctl(), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace beachdb::net
