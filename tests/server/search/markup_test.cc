// Checks HIGHLIGHT and SUMMARIZE. The histories check which words are marked for random queries.
#include <string>

#include <fmt/format.h>

#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::search_model::markup_test {
namespace {

using cluster_test::SimCluster;
using testing::HasSubstr;

CLUSTER_TEST(SearchMarkupTest, TheOptionsShapeAText) {
  const struct {
    const char *query, *options, *text;
  } kCases[] = {
      {"shell", "HIGHLIGHT TAGS < >",
       "(One) <Shell>,  two three four five six sea <shells> seven eight nine ten <shell>."},
      {"'sev* -(one absent) ~%tem% @y:two'", "HIGHLIGHT",
       "(One) Shell,  two three four five six sea shells <b>seven</b> eight nine <b>ten</b> "
       "shell."},
      {"shell", "SUMMARIZE LEN 3", "(One) Shell, two... sea shells seven... nine ten shell.... "},
      {"'shell sea'", "SUMMARIZE LEN 4 FRAGS 1 SEPARATOR | HIGHLIGHT TAGS < >",
       "six <sea> <shells> seven|"},
      {"two|five", "SUMMARIZE LEN 3 SEPARATOR |", "Shell, two three|four five six|"},
      {"one|two", "SUMMARIZE LEN 0 SEPARATOR |", "(One|two|"},
      {"ten", "SUMMARIZE LEN 9223372036854775807 FRAGS 9223372036854775807 SEPARATOR |",
       "(One) Shell, two three four five six sea shells seven eight nine ten shell.|"},
      {"*", "SUMMARIZE LEN 2 FRAGS 2 HIGHLIGHT", "(One) Shell, two three"},
      {"ten", "SUMMARIZE FRAGS 0", ""},
  };
  Form(1);
  ASSERT_EQ(Ask(0,
                "FT.CREATE i SCHEMA x TEXT y TEXT\nHSET a y two x "
                "'(One) Shell,  two three four five six sea shells seven eight nine ten shell.'"),
            "OK, 2");
  for (const auto& c : kCases) {
    EXPECT_EQ(Ask(0, fmt::format("FT.SEARCH i {} {} RETURN 1 x DIALECT 2", c.query, c.options)),
              fmt::format(R"([1 "a" ["x" "{}"]])", c.text))
        << c.query << " " << c.options;
  }
}

CLUSTER_TEST(SearchMarkupTest, OnlyTheChosenTextFieldsChange) {
  Form(1);
  ASSERT_EQ(Ask(0,
                "FT.CREATE h SCHEMA a AS x TEXT b TEXT NOSTEM c TAG\n"
                "HSET h a seas b 'seas sea' c sea d sea"),
            "OK, 4");
  EXPECT_EQ(Ask(0, "FT.SEARCH h 'sea @c:{sea}' HIGHLIGHT TAGS < >"),
            R"([1 "h" ["a" "<seas>" "b" "seas <sea>" "c" "sea" "d" "sea"]])");
  EXPECT_EQ(Ask(0, "FT.SEARCH h sea HIGHLIGHT FIELDS 1 x SUMMARIZE FIELDS 1 b RETURN 5 x AS y a b"),
            R"([1 "h" ["y" "<b>seas</b>" "a" "<b>seas</b>" "b" "seas sea... "]])");
  EXPECT_THAT(Ask(0, "FT.SEARCH h sea HIGHLIGHT FIELDS 1 a"), HasSubstr("No such property `a`"));
  EXPECT_THAT(Ask(0, "FT.SEARCH h sea HIGHLIGHT TAGS <"), HasSubstr("TAGS lacks an argument"));
  EXPECT_THAT(Ask(0, "FT.SEARCH h sea HIGHLIGHT LEN 1"), HasSubstr("Unknown argument `LEN`"));

  ASSERT_EQ(Ask(0,
                "FT.CREATE j ON JSON SCHEMA $.s AS s TEXT $.l AS l TEXT\n"
                R"(JSON.SET j $ '{"s":"a sea","l":["sea"]}')"),
            "OK, OK");
  EXPECT_EQ(Ask(0, "FT.SEARCH j sea HIGHLIGHT TAGS < > RETURN 3 s $.s l"),
            R"([1 "j" ["s" "a <sea>" "$.s" "a <sea>" "l" "["sea"]"]])");
  EXPECT_THAT(Ask(0, "FT.SEARCH j sea HIGHLIGHT"), HasSubstr("need RETURN"));
}

CLUSTER_TEST(SearchMarkupTest, TagsThatWouldExhaustTheMemoryAreRefused) {
  Form(1);
  RespClient client = Connect(0);
  std::string text;
  for (int i = 0; i < 100'000; ++i) text += "x ";
  ASSERT_EQ(client.Ask("FT.CREATE i SCHEMA x TEXT"), "OK");
  ASSERT_EQ(client.AskWords({"HSET", "a", "x", text}), "1");
  const std::string tag(500'000, '<');
  EXPECT_THAT(client.AskWords({"FT.SEARCH", "i", "x", "HIGHLIGHT", "TAGS", tag, tag}),
              HasSubstr("client-memory"));
}

}  // namespace
}  // namespace beachdb::search_model::markup_test
