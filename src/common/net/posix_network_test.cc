// Tests the options of real sockets.
#include <linux/sockios.h>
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
}

}  // namespace
}  // namespace beachdb::net
