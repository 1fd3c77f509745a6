// Checks the options, values, limits and errors of searches that the random histories do not draw.
#include <initializer_list>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::search_model::examples_test {
namespace {

using cluster_test::SimCluster;
using testing::HasSubstr;

struct Example {
  std::string command;
  std::string reply;  // For an error, this is a minus sign and a part of the message.
};

void ExpectReplies(SimCluster& sim, std::initializer_list<Example> examples) {
  sim.Form(1);
  RespClient client = sim.Connect(0);
  for (const auto& [command, expected] : examples) {
    SCOPED_TRACE(command.substr(0, 200));
    const std::string reply = client.Ask(command);
    if (expected.starts_with('-')) {
      EXPECT_THAT(reply,
                  testing::AllOf(testing::StartsWith("-ERR"), HasSubstr(expected.substr(1))));
    } else {
      EXPECT_EQ(reply, expected);
    }
  }
}

// Returns `count` copies of the form, in which {0} stands for the number of the copy.
std::string Repeated(std::string_view form, int count) {
  std::string text;
  for (int i = 0; i < count; ++i) text += fmt::format(fmt::runtime(form), i);
  return text;
}

CLUSTER_TEST(SearchExamplesTest, StopWordsAndLanguagesApplyToDocumentsAndQueries) {
  ExpectReplies(*this,
                {
                    {"HSET a x 'the sea shell'\nHSET b x 'häuser'", "1, 1"},
                    {"FT.CREATE usual SCHEMA x TEXT", "OK"},
                    {"FT.CREATE own STOPWORDS 2 zoo SEA SCHEMA x TEXT", "OK"},
                    {"FT.CREATE german LANGUAGE German SCHEMA x TEXT", "OK"},
                    {"FT.SEARCH usual 'THE shell' NOCONTENT", R"([1 "a"])"},
                    {"FT.SEARCH usual 'the shell' NOCONTENT NOSTOPWORDS", "[0]"},
                    {R"(FT.SEARCH usual '"the sea"' NOCONTENT NOSTOPWORDS)", R"([1 "a"])"},
                    {"FT.SEARCH usual 'shell -the' NOCONTENT", R"([1 "a"])"},
                    {"FT.SEARCH own the NOCONTENT", R"([1 "a"])"},
                    {"FT.SEARCH own sea NOCONTENT", "[0]"},
                    {R"(FT.SEARCH own '"the shell"' NOCONTENT)", R"([1 "a"])"},
                    {"FT.SEARCH german haus NOCONTENT", R"([1 "b"])"},
                    {"FT.SEARCH german häusern NOCONTENT", R"([1 "b"])"},
                    {"FT.SEARCH german häusern NOCONTENT LANGUAGE English", "[0]"},
                    {"FT.SEARCH usual haus NOCONTENT", "[0]"},
                    {"FT.SEARCH usual haus LANGUAGE porter", "-LANGUAGE porter is not supported"},
                });
}

CLUSTER_TEST(SearchExamplesTest, ProximityCoversUnionsAndIgnoresOtherClauses) {
  ExpectReplies(
      *this,
      {
          {"FT.CREATE i SCHEMA x TEXT y TEXT t TAG", "OK"},
          {"HSET a x 'red sea shell' t one\nHSET b x 'shell blue deep sea' t one", "2, 2"},
          {"HSET c x red y 'deep sea' t one", "3"},
          {"FT.SEARCH i '(red|blue) sea' NOCONTENT SORTBY t SLOP 0", R"([1 "a"])"},
          {"FT.SEARCH i '(red|blue) sea' NOCONTENT SORTBY t SLOP 1", R"([2 "a" "b"])"},
          {"FT.SEARCH i 'red sea' NOCONTENT SLOP 9999999999", R"([1 "a"])"},
          {"FT.SEARCH i 'red sea' LIMIT 0 0 SLOP -1", "[2]"},
          {"FT.SEARCH i 'red @t:{on*} sea -deep' NOCONTENT SLOP 0 INORDER DIALECT 2", R"([1 "a"])"},
          {"FT.SEARCH i '(sea red)=>{$inorder: false}' LIMIT 0 0 INORDER", "[2]"},
          {"FT.SEARCH i 're* sea' SLOP 1", "-SLOP and INORDER are not supported for patterns"},
          {"FT.SEARCH i 're* @t:{one}' LIMIT 0 0 SLOP 1", "[2]"},
          {"FT.CREATE j ON JSON SCHEMA $.x AS x TEXT", "OK"},
          {R"(JSON.SET j $ '{"x":["red","sea"]}')", "OK"},
          {"FT.SEARCH j 'red sea' LIMIT 0 0 SLOP 98", "[0]"},
          {"FT.SEARCH j 'red sea' LIMIT 0 0 SLOP 99", "[1]"},
      });
}

CLUSTER_TEST(SearchExamplesTest, SpecialBytesOfAPatternAreLiteralUnlessItIsAWildcard) {
  ExpectReplies(
      *this,
      {
          {"FT.CREATE i SCHEMA t TAG", "OK"},
          {"HSET star t a*c\nHSET mark t a?c\nHSET set t a[b]c\nHSET plain t abc", "1, 1, 1, 1"},
          {"FT.SEARCH i @t:{$p*} NOCONTENT PARAMS 2 p a* DIALECT 2", R"([1 "star"])"},
          {"FT.SEARCH i @t:{$p*} NOCONTENT PARAMS 2 p a? DIALECT 2", R"([1 "mark"])"},
          {"FT.SEARCH i @t:{*$p} NOCONTENT PARAMS 2 p [b]c DIALECT 2", R"([1 "set"])"},
          {R"(FT.SEARCH i "@t:{w'a?c'}" NOCONTENT DIALECT 2)", R"([3 "star" "mark" "plain"])"},
          {R"(FT.SEARCH i "@t:{w'a\\?c'}" NOCONTENT DIALECT 2)", R"([1 "mark"])"},
          {R"(FT.SEARCH i "@t:{w'a[b]*'}" NOCONTENT DIALECT 2)", R"([1 "set"])"},
      });
}

CLUSTER_TEST(SearchExamplesTest, OnlyAnEmptyValueThatNamesAFieldNeedsIndexEmpty) {
  const std::string options = " NOCONTENT PARAMS 2 p '' DIALECT 2";
  ExpectReplies(*this,
                {
                    {"FT.CREATE i SCHEMA t TAG INDEXEMPTY u TAG x TEXT INDEXEMPTY y TEXT", "OK"},
                    {"FT.CREATE plain SCHEMA x TEXT", "OK"},
                    {"HSET a t '' x ''\nHSET b u '' y ''", "2, 2"},
                    {"FT.SEARCH i '@t:{$p} | @u:{ $p }'" + options, R"([1 "a"])"},
                    {"FT.SEARCH i @x|y:$p" + options, R"([1 "a"])"},
                    {R"(FT.SEARCH i "@x:''")" + options, R"([1 "a"])"},
                    {"FT.SEARCH i %s%" + options, R"([1 "a"])"},
                    {R"(FT.SEARCH plain '""')" + options, "[0]"},
                    {"FT.SEARCH plain $p" + options, "[0]"},
                    {"FT.SEARCH i @y:$p" + options, "-INDEXEMPTY"},
                });
}

CLUSTER_TEST(SearchExamplesTest, AChangedDocumentKeepsItsPlaceAndARecreatedOneDoesNot) {
  ExpectReplies(
      *this,
      {
          {"FT.CREATE i SCHEMA n NUMERIC\nHSET c n 1\nHSET b n 1\nHSET a n 1", "OK, 1, 1, 1"},
          {"HSET c n 2\nFT.SEARCH i * NOCONTENT", R"(0, [3 "c" "b" "a"])"},
          {"DEL b\nHSET b n 1\nFT.SEARCH i * NOCONTENT", R"(1, 1, [3 "c" "a" "b"])"},
          {"FT.SEARCH i * LIMIT 1 0", "[3]"},
      });
}

CLUSTER_TEST(SearchExamplesTest, ReturnShowsFieldsAndPathsUnderTheirNames) {
  ExpectReplies(
      *this,
      {
          {"FT.CREATE h SCHEMA size AS n NUMERIC\nHSET a size 1.50 other x", "OK, 2"},
          {"FT.SEARCH h * RETURN 3 @n other n", R"([1 "a" ["n" "1.50" "other" "x"]])"},
          {"FT.SEARCH h * RETURN 4 __key @__key AS k", R"([1 "a" ["__key" "a" "k" "a"]])"},
          {"FT.SEARCH h * RETURN 0", R"([1 "a"])"},
          {"FT.SEARCH h * NOCONTENT RETURN 1 n", R"([1 "a"])"},
          {"FT.SEARCH h * RETURN 1 n WITHSORTKEYS SORTBY @n WITHSCORES WITHOUTCOUNT",
           R"([1 "a" "0" "#1.5" ["n" "1.50"]])"},
          {"FT.CREATE j ON JSON SCHEMA $.n AS n NUMERIC", "OK"},
          {R"(JSON.SET b $ '{"n":2,"s":"x\ty","yes":true,"no":false,"z":null,"l":[7,8]}')", "OK"},
          {"FT.SEARCH j * RETURN 6 n $.yes $.no $.z $.absent s",
           R"([1 "b" ["n" "2" "$.yes" "1" "$.no" "0" "$.z" nil]])"},
          {"FT.SEARCH j * RETURN 5 $.l $.l[*] AS first $.s",
           "[1 \"b\" [\"$.l\" \"[7,8]\" \"first\" \"7\" \"$.s\" \"x\ty\"]]"},
          {R"(JSON.SET b $ '{"n":2}')", "OK"},
          {"FT.SEARCH j * SORTBY n", R"([1 "b" ["n" "2" "$" "{"n":2}"]])"},
      });
}

CLUSTER_TEST(SearchExamplesTest, AnAggregationLowersOnlyTheValuesThatASortLowers) {
  ExpectReplies(*this, {
                           {"FT.CREATE h SCHEMA s AS a TEXT SORTABLE s AS b TEXT SORTABLE UNF s AS "
                            "c TAG CASESENSITIVE "
                            "SORTABLE s AS d TAG s AS e TEXT\nHSET h s Sea",
                            "OK, 1"},
                           {"FT.AGGREGATE h * GROUPBY 5 @a @b @c @d @e",
                            R"([1 ["a" "sea" "b" "Sea" "c" "Sea" "d" "Sea" "e" "Sea"]])"},
                           {"FT.CREATE j ON JSON SCHEMA $.s AS a TEXT SORTABLE", "OK"},
                           {R"(JSON.SET j $ '{"s":"Sea"}')", "OK"},
                           {"FT.AGGREGATE j * GROUPBY 1 @a", R"([1 ["a" "Sea"]])"},
                       });
}

CLUSTER_TEST(SearchExamplesTest, EachVectorClauseYieldsItsOwnDistance) {
  // The distances from "a" to "b" and "d" are 1 and 9.
  const std::string near = "@v:[VECTOR_RANGE 1 $a]=>{$yield_distance_as: near}";
  const std::string far = "@v:[VECTOR_RANGE 4 $d]=>{$yield_distance_as: far}";
  const std::string options = " PARAMS 4 a a d d DIALECT 2";
  ExpectReplies(
      *this,
      {
          {"FT.CREATE i SCHEMA v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2", "OK"},
          {"HSET d v d\nHSET b v b\nHSET a v a", "1, 1, 1"},
          {fmt::format("FT.SEARCH i '{} | {}' SORTBY near RETURN 2 near far{}", near, far, options),
           R"([3 "a" ["near" "0"] "b" ["near" "1" "far" "4"] "d" ["far" "0"]])"},
          {fmt::format("FT.SEARCH i '{} | {}' SORTBY far DESC NOCONTENT{}", near, far, options),
           R"([3 "b" "d" "a"])"},
          {fmt::format("FT.SEARCH i '({})=>[KNN 1 @v $a]'{}", far, options),
           R"([1 "b" ["far" "4" "__v_score" "1" "v" "b"]])"},
          {"FT.SEARCH i '*=>[KNN 0 @v $a]'" + options, "[0]"},
          {"FT.SEARCH i '*=>[KNN 2 @v $a]' LIMIT 0 0" + options, "[2]"},
          {"FT.SEARCH i '*=>[KNN 1 @v $a AS x AS y]'" + options, "-under only one name"},
          {fmt::format("FT.SEARCH i '{0} {0}'{1}", near, options), "-`near` already exists"},
          {"FT.SEARCH i '*=>[KNN -1 @v $a]'" + options, "-KNN needs an integer of at least 0"},
          {"FT.SEARCH i '@v:[VECTOR_RANGE -1 $a]'" + options, "-must not be negative"},
          {"FT.SEARCH i '*=>[KNN 1 @v $q]' PARAMS 2 q ab DIALECT 2", "-blob size (2)"},
          {"FT.SEARCH i * SORTBY v", "-SORTBY a VECTOR field is not supported"},
      });
}

CLUSTER_TEST(SearchExamplesTest, TheNearestOfSeveralVectorsRepresentsAJsonDocument) {
  ExpectReplies(
      *this,
      {
          {"FT.CREATE i ON JSON SCHEMA $..v AS v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2",
           "OK"},
          {R"(JSON.SET list $ '{"v":[[10],[98],[200]]}')", "OK"},
          {R"(JSON.SET paths $ '{"a":{"v":[0]},"b":{"v":[99]}}')", "OK"},
          {R"(JSON.SET one $ '{"v":[100]}')", "OK"},
          {R"(JSON.SET long $ '{"v":[97,97]}')", "OK"},
          {R"(JSON.SET text $ '{"v":["97"]}')", "OK"},
          {"FT.SEARCH i '*=>[KNN 9 @v $q AS d]' RETURN 1 d PARAMS 2 q a DIALECT 2",
           R"([3 "list" ["d" "1"] "paths" ["d" "4"] "one" ["d" "9"]])"},
      });
}

CLUSTER_TEST(SearchExamplesTest, OnlyWellFormedNumbersAndPlacesAreIndexed) {
  const struct {
    const char *field, *value;
    int total;
  } kCases[] = {{"n", "+5", 1},     {"n", "5e0", 1},     {"n", "-inf", 1},    {"n", "+-5", 0},
                {"n", "nan", 0},    {"n", "5x", 0},      {"n", "", 0},        {"g", "1 2", 1},
                {"g", "1, 2", 1},   {"g", "-180,85", 1}, {"g", "180.1,0", 0}, {"g", "-181,0", 0},
                {"g", "0,85.1", 0}, {"g", "0,-85.1", 0}, {"g", "1", 0},       {"g", "1,2,3", 0}};
  Form(1);
  ASSERT_EQ(Ask(0, "FT.CREATE i SCHEMA n NUMERIC g GEO"), "OK");
  for (const auto& c : kCases) {
    const std::string clause = c.field[0] == 'n' ? "@n:[-inf 5]" : "@g:[0 0 30000 km]";
    EXPECT_EQ(Ask(0, fmt::format("HSET a {} '{}'\nFT.SEARCH i * LIMIT 0 0\n"
                                 "FT.SEARCH i '{}' LIMIT 0 0\nDEL a",
                                 c.field, c.value, clause)),
              fmt::format("1, [{0}], [{0}], 1", c.total))
        << c.value;
  }
}

CLUSTER_TEST(SearchExamplesTest, EachUnitOfARadiusHasItsLength) {
  // One degree of a great circle has 111,226.3 meters.
  const auto count = [](std::string_view radius) {
    return fmt::format("FT.SEARCH i '@g:[0 0 {}]' LIMIT 0 0", radius);
  };
  ExpectReplies(*this, {
                           {"FT.CREATE i SCHEMA g GEO\nHSET a g 0,1", "OK, 1"},
                           {count("111226 m"), "[0]"},
                           {count("111227 m"), "[1]"},
                           {count("111.22 KM"), "[0]"},
                           {count("111.23 KM"), "[1]"},
                           {count("69.11 mi"), "[0]"},
                           {count("69.12 mi"), "[1]"},
                           {count("364915 ft"), "[0]"},
                           {count("364917 ft"), "[1]"},
                           {count("1 yd"), "-Invalid GeoFilter unit `yd`"},
                           {count("-1 m"), "-Invalid GeoFilter:"},
                           {"FT.SEARCH i * GEOFILTER g -181 0 1 m", "-Invalid GeoFilter:"},
                           {"FT.SEARCH i * GEOFILTER g 0 -91 1 m", "-Invalid GeoFilter:"},
                       });
}

CLUSTER_TEST(SearchExamplesTest, AMalformedQueryIsRefusedWithItsCause) {
  ExpectReplies(
      *this,
      {
          {"FT.CREATE i SCHEMA x TEXT t TAG INDEXMISSING n NUMERIC", "OK"},
          {"FT.SEARCH i * PARAMS 1 a", "-PARAMS needs pairs"},
          {"FT.SEARCH i * PARAMS 4 a 1 a 2", "-Duplicate parameter `a`"},
          {"FT.SEARCH i * INKEYS 2 a", "-INKEYS announces 2 arguments, but only 1 follow"},
          {"FT.SEARCH i * INFIELDS 1 other", "-Unknown field `other` in INFIELDS"},
          {"FT.SEARCH i * LIMIT -1 1", "-LIMIT needs an integer of at least 0"},
          {"FT.SEARCH i * RETURN 2 n AS", "-AS in RETURN lacks an argument"},
          {"FT.SEARCH i * FILTER n 1", "-FILTER lacks an argument"},
          {"FT.SEARCH i * FILTER n 1 many", "-FILTER needs a number"},
          {"FT.SEARCH i * FILTER other 1 2", "-Unknown field `other` in FILTER"},
          {"FT.SEARCH i * FILTER t 1 2", "-expected a NUMERIC field"},
          {"FT.SEARCH i * GEOFILTER n 0 0 1 m", "-expected a GEO field"},
          {"FT.SEARCH i @t:word", "-expected a TEXT field"},
          {"FT.SEARCH i @t>1 DIALECT 2", "-expected a NUMERIC field"},
          {"FT.SEARCH i @n>1", "-needs DIALECT 2"},
          {"FT.SEARCH i ismissing(@t)", "-needs DIALECT 2"},
          {"FT.SEARCH i @x:(@t:{a}) DIALECT 2", "-cannot name another field"},
          {R"(FT.SEARCH i '@x:""' DIALECT 2)", "-INDEXEMPTY"},
          {"FT.SEARCH i 'sea=>{$weight: -1}'", "-$weight must be finite and at least 0"},
          {"FT.SEARCH i 'sea=>{$weight: inf}'", "-$weight must be finite and at least 0"},
          {"FT.SEARCH i '(sea shell)=>{$slop: -2}'", "-$slop must be a number of words"},
          {"FT.SEARCH i '(sea shell)=>{$inorder: maybe}'", "-$inorder must be true or false"},
      });
}

CLUSTER_TEST(SearchExamplesTest, ACommandMayReachEachLimitButNotExceedIt) {
  const std::string name(1024, 'n');
  ExpectReplies(
      *this, {
                 {"FT.CREATE i SCHEMA n NUMERIC", "OK"},
                 {"FT.SEARCH i * LIMIT 1 999999", "[0]"},
                 {"FT.SEARCH i *" + Repeated(" FILTER n 0 {0}", 64), "[0]"},
                 {"FT.SEARCH i *" + Repeated(" FILTER n 0 {0}", 65), "-at most 64 filters"},
                 {"FT.SEARCH i * RETURN 1024" + Repeated(" f{0}", 1024), "[0]"},
                 {"FT.SEARCH i * RETURN 1025" + Repeated(" f{0}", 1025), "-at most 1024 values"},
                 {"FT.CREATE wide SCHEMA" + Repeated(" f{0} TAG", 1024), "OK"},
                 {"FT.ALTER wide SCHEMA ADD more TAG", "-limited to 1024 fields"},
                 {"FT.CREATE " + name + " SCHEMA t TAG", "OK"},
                 {"FT.CREATE " + name + "x SCHEMA t TAG", "-may have 1024 bytes"},
                 {"FT.ALIASADD " + name + "x i", "-may have 1024 bytes"},
                 {Repeated("FT.ALIASADD a{0} i\n", 1024) + "PING", Repeated("OK, ", 1024) + "PONG"},
                 {"FT.ALIASADD more i", "-may have 1024 aliases"},
                 {"FT.ALIASUPDATE more i", "-may have 1024 aliases"},
                 {"FT.ALIASUPDATE a0 wide", "OK"},
             });
}

CLUSTER_TEST(SearchExamplesTest, AllFieldsOfADocumentShareItsLimitOnTerms) {
  Form(1);
  RespClient client = Connect(0);
  ASSERT_EQ(client.Ask("FT.CREATE i SCHEMA t TAG n NUMERIC"), "OK");
  ASSERT_EQ(client.AskWords({"HSET", "a", "t", Repeated("{0},", 100'000)}), "1");
  EXPECT_EQ(client.Ask("FT.SEARCH i @t:{99999} NOCONTENT"), R"([1 "a"])");
  EXPECT_THAT(client.Ask("HSET a n 1"), HasSubstr("more than 100000 distinct"));
  EXPECT_EQ(client.Ask("FT.SEARCH i @t:{99999} NOCONTENT"), R"([1 "a"])");
}

CLUSTER_TEST(SearchExamplesTest, ManyTagsAreListedAndFoundAcrossSlices) {
  Form(1);
  RespClient client = Connect(0);
  ASSERT_EQ(client.Ask("FT.CREATE i SCHEMA t TAG"), "OK");
  ASSERT_EQ(client.AskWords({"HSET", "a", "t", Repeated("{0:05},", 30'000)}), "1");
  ASSERT_EQ(client.Ask("HSET b t other"), "1");
  EXPECT_TRUE(client.Ask("FT.TAGVALS i t") ==
              "[" + Repeated(R"("{0:05}" )", 30'000) + R"("other"])");
  const std::string list = "@t:{" + Repeated("{0:05}x|", 30'000) + "other}";
  EXPECT_EQ(client.AskWords({"FT.SEARCH", "i", list, "NOCONTENT"}), R"([1 "b"])");
}

CLUSTER_TEST(SearchExamplesTest, TheListsAndComparisonsOfAQueryAreLimited) {
  Form(1);
  RespClient client = Connect(0);
  const auto count = [&client](const std::string& index, const std::string& query) {
    return client.AskWords({"FT.SEARCH", index, query, "LIMIT", "0", "0", "VERBATIM"});
  };
  ASSERT_EQ(client.Ask("FT.CREATE wide SCHEMA" + Repeated(" f{0} TEXT", 64)), "OK");
  EXPECT_EQ(count("wide", Repeated("w{0} ", 128)), "[0]");
  EXPECT_THAT(count("wide", Repeated("w{0} ", 128) + "@f0:more"), HasSubstr("8192"));

  ASSERT_EQ(client.Ask("FT.CREATE i SCHEMA x TEXT"), "OK");
  ASSERT_EQ(client.AskWords({"HSET", "a", "x", Repeated("sea ", 1024)}), "1");
  EXPECT_EQ(count("i", '"' + Repeated("sea ", 128) + '"'), "[1]");
  EXPECT_THAT(count("i", '"' + Repeated("sea ", 129) + '"'), HasSubstr("16777216 comparisons"));
}

}  // namespace
}  // namespace beachdb::search_model::examples_test
