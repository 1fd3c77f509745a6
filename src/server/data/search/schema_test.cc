#include "search/schema.h"

#include <iterator>
#include <sstream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "search/analyzer.h"

namespace beachdb::search::schema_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

Result<Schema> Parse(const std::string& line) {
  std::istringstream in(line);
  const std::vector<std::string> words{std::istream_iterator<std::string>(in), {}};
  return Schema::Parse(std::vector<std::string_view>(words.begin(), words.end()));
}

std::vector<std::string> WordsOf(const std::string& options, std::string_view text) {
  const Schema schema = *Parse(options + " SCHEMA t TEXT");
  std::vector<std::string> words;
  const Status split = Analyzer(schema).Split(text, [&](std::string word) {
    words.push_back(std::move(word));
    return OkStatus();
  });
  EXPECT_TRUE(split.ok());
  return words;
}

TEST(SchemaTest, AnErrorNamesItsCause) {
  const std::pair<const char*, const char*> kCases[] = {
      {"ON HASH", "No schema found"},
      {"ON LIST SCHEMA a TAG", "ON 'LIST' is not supported"},
      {"PREFIX 9 a SCHEMA a TAG", "PREFIX needs the number"},
      {"FILTER x SCHEMA a TAG", "FILTER is not supported"},
      {"skipinitialscan SCHEMA a TAG", "SKIPINITIALSCAN is not supported"},
      {"LANGUAGE chinese SCHEMA a TEXT", "LANGUAGE 'chinese'"},
      {"COLOUR red SCHEMA a TAG", "Unknown argument `COLOUR`"},
      {"SCHEMA", "arguments are missing"},
      {"SCHEMA a TAG b", "field `b`: a value for the type is missing"},
      {"SCHEMA a TAG b AS a TEXT", "Duplicate field in schema - a"},
      {"SCHEMA a GEOSHAPE", "the type 'GEOSHAPE' is not supported"},
      {"SCHEMA a TEXT PHONETIC dm:en", "PHONETIC is not supported"},
      {"SCHEMA a TEXT WEIGHT heavy", "WEIGHT must be a number"},
      {"SCHEMA a TAG SEPARATOR ab", "a single character"},
      {"SCHEMA a TAG NOINDEX INDEXMISSING", "exclude each other"},
      {"SCHEMA v VECTOR SVS-VAMANA 0", "'SVS-VAMANA' is not supported"},
      {"SCHEMA v VECTOR HNSW 3 TYPE FLOAT32 DIM 2", "the number after HNSW must count"},
      {"SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 M 16", "must count"},
      {"SCHEMA v VECTOR FLAT 4 TYPE FLOAT32 DIM 2", "Missing mandatory parameter"},
      {"SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 1.5 DISTANCE_METRIC L2", "DIM must be an integer"},
      {"SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 0 DISTANCE_METRIC L2", "from 1 to 32768"},
      {"ON JSON SCHEMA $[ AS a TAG", "field `a`"},
  };
  for (const auto& [line, cause] : kCases) {
    const Result<Schema> schema = Parse(line);
    ASSERT_FALSE(schema.ok()) << line;
    EXPECT_THAT(schema.error().message(), HasSubstr(cause));
  }
}

TEST(SchemaTest, AnOptionOfAnotherTypeBeginsTheNextField) {
  const Schema schema = *Parse("SCHEMA a TAG weight NUMERIC separator TEXT");
  EXPECT_EQ(schema.FindField("weight"), 1);
  EXPECT_EQ(schema.FindField("separator"), 2);
}

TEST(SchemaTest, DisjointPrefixesCoverEachKeyOnce) {
  EXPECT_THAT(Parse("PREFIX 5 b ab a abc b SCHEMA a TAG")->DisjointPrefixes(),
              ElementsAre("a", "b"));
}

TEST(AnalyzerTest, PunctuationSeparatesWordsUnlessItIsEscaped) {
  EXPECT_THAT(WordsOf("", "The Conch-shell of users\\.42,snake_case\nÄRGER Straße \xff"),
              ElementsAre("conch", "shell", "users.42", "snake_case", "ärger", "straße", "\xff"));
  EXPECT_THAT(WordsOf("STOPWORDS 1 CONCH", "the conch"), ElementsAre("the"));
}

TEST(AnalyzerTest, StemsFollowTheLanguage) {
  const Schema english = *Parse("SCHEMA t TEXT"), german = *Parse("LANGUAGE German SCHEMA t TEXT");
  EXPECT_EQ(*Analyzer(english).StemOf("running"), "run");
  EXPECT_EQ(*Analyzer(german).StemOf("häuser"), "haus");
}

}  // namespace
}  // namespace beachdb::search::schema_test
