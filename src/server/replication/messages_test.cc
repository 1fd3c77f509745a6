#include "replication/messages.h"

#include <string>

#include <gtest/gtest.h>

namespace beachdb::cluster {
namespace {

TEST(PeerMessageTest, AWatchedKeyMustHaveAKnownState) {
  for (const int state : {0, 1, 2, 3, 255}) {
    const WatchedKey key{3, 4, "k", static_cast<WatchedKey::State>(state), 0};
    const std::string bytes = EncodeMessage(WatchesBegun{1, 2, {key}});
    EXPECT_EQ(DecodeMessage(bytes).has_value(), state <= 2) << state;
  }
}

}  // namespace
}  // namespace beachdb::cluster
