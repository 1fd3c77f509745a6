// Tests which entries of a stream share the field names of their node.
#include "rdb/stream_node.h"

#include <string>
#include <string_view>
#include <vector>

#include <gmock/gmock.h>

namespace beachdb::rdb::stream_node_test {
namespace {

// Returns the node of an entry with the fields "shell" and "colour", followed by `second`.
std::string NodeWith(const std::vector<std::string_view>& second) {
  StreamNode node;
  node.Add({1, 0}, std::vector<std::string_view>{"shell", "1", "colour", "2"});
  node.Add({2, 0}, second);
  return node.Finish();
}

TEST(StreamNodeTest, AnEntryOmitsItsNamesOnlyIfAllAreThoseOfTheNode) {
  const std::string same = NodeWith({"shell", "3", "colour", "4"});
  EXPECT_EQ(same.find("colour"), same.rfind("colour"));
  EXPECT_THAT(NodeWith({"snail", "3", "colour", "4"}), testing::HasSubstr("snail"));
  EXPECT_THAT(NodeWith({"shell", "3", "weight", "4"}), testing::HasSubstr("weight"));
}

}  // namespace
}  // namespace beachdb::rdb::stream_node_test
