// Tests how the text of a query is parsed.
#include <string>
#include <string_view>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "search/query/query.h"

namespace beachdb::search::parser_test {
namespace {

using testing::HasSubstr;

// Returns the tree of a query on one line, or its error.
std::string Tree(std::string_view text, int dialect = 2) {
  const std::vector<std::string_view> definition = {
      "SCHEMA", "f",      "TEXT", "g", "TEXT", "t",     "TAG", "n", "NUMERIC",
      "v",      "VECTOR", "FLAT", "6", "TYPE", "UINT8", "DIM", "2", "DISTANCE_METRIC",
      "L2"};
  const Schema schema = Schema::Parse(definition).value();
  const std::string large(kQueryBytesMax / 2, 'x');
  const QueryOptions options{
      .dialect = dialect,
      .parameters = {{"p", "A|b*"}, {"two", "2"}, {"e", R"(a\.b\c)"}, {"large", large}},
      .is_verbatim = true};
  const Result<Query> query = Query::Parse(text, schema, options);
  if (!query.ok()) return query.error().message();
  std::string line;
  for (const char byte : query->Describe(schema)) {
    const bool is_space = byte == ' ' || byte == '\n';
    if (!is_space || !line.ends_with(' ')) line += is_space ? ' ' : byte;
  }
  line.pop_back();
  return line;
}

TEST(QueryParserTest, TheDialectsBindOperatorsAsRedisDocuments) {
  const struct {
    const char *text, *in_dialect_1, *in_dialect_2;
  } kCases[] = {
      {"-x y", "-(x y)", "(-x) y"},
      {"~x y", "~(x y)", "(~x) y"},
      {"-x -y", "(-x) (-y)", "(-x) (-y)"},
      {"@f:x y", "@f:(x y)", "(@f:x) y"},
      {R"(x y | "z" w)", "((x y) | z) w", "(x y) | (z w)"},
      {"@t:{x} @t:{y} | @t:{z}", "@t:{x} (@t:{y} | @t:{z})", "(@t:{x} @t:{y}) | @t:{z}"},
  };
  for (const auto& c : kCases) {
    EXPECT_EQ(Tree(c.text, 1), Tree(c.in_dialect_1)) << c.text;
    EXPECT_EQ(Tree(c.text, 2), Tree(c.in_dialect_2)) << c.text;
  }
}

TEST(QueryParserTest, EscapesQuotesAndParametersGiveLiteralValues) {
  const std::pair<const char*, const char*> kCases[] = {
      {R"(@t:{ New York | a\-b\} })", "UNION { TAG:@t {new york} TAG:@t {a-b}} }"},
      {R"(@t:{"x|y*"})", "TAG:@t {x|y*}"},
      {"@t:{$p}", "TAG:@t {a|b*}"},
      {"@t:{$e} @f:$e", R"(INTERSECT { TAG:@t {a.b\c} @f:a.b\c })"},
      {"@f:%%The%% %$p%", "INTERSECT { @f:FUZZY{the} FUZZY{a|b*} }"},
      {"@t:{*x*}", "@t:PATTERN{*x*}"},
      {R"(@f:users\.42)", "@f:users.42"},
      {"@f|g:w'A?c*'", "PATTERN{a?c*}"},
      {"x AND (the) don't", "INTERSECT { x don t }"},
      {R"("x of y")", "EXACT { x y }"},
      {"@n:[-$two $two]", "NUMERIC {-2.000000 <= @n <= 2.000000}"},
      {"@n>=1e3", "NUMERIC {1000.000000 <= @n <= inf}"},
      {"@n:[(inf inf]", "<empty>"},
      {"x=>{$weight: 0.5}", "x => { $weight: 0.5; }"},
      {"(*)=>[KNN $two @v $p EF_RUNTIME 9]=>{$yield_distance_as: d}",
       "VECTOR { <WILDCARD> } => {K=2 nearest vectors in @v, yields distance as `d`}"},
  };
  for (const auto& [text, tree] : kCases) EXPECT_EQ(Tree(text), tree) << text;
}

TEST(QueryParserTest, ANumberInTextIsOneWord) {
  const std::pair<const char*, const char*> kCases[] = {
      {"-20", "-20"},         {R"(-\20)", "NOT { 20 }"},   {"-3d", "NOT { 3d }"},
      {"@f:3.14", "@f:3.14"}, {"-1.5*", "PATTERN{-1.5*}"}, {"x-19 7. y", "INTERSECT { x -19 7 y }"},
  };
  for (const int dialect : {1, 2}) {
    for (const auto& [text, tree] : kCases) EXPECT_EQ(Tree(text, dialect), tree) << text;
  }
}

TEST(QueryParserTest, AnErrorNamesItsCause) {
  const std::pair<const char*, const char*> kCases[] = {
      {"(x", "offset 2 near the end: expected `)`"},
      {"x)", "expected the end of the query"},
      {"x |", "expected a word"},
      {"%%x%", "expected `%`"},
      {"%%%%x%%%%", "at most three edits"},
      {"% *", "expected a word after `%`"},
      {"%$large%", "at most 256 bytes"},
      {"@t:{}", "expected a tag"},
      {"@t:{\"\"}", "INDEXEMPTY"},
      {"ismissing(@t)", "INDEXMISSING"},
      {"@n:[nan 1]", "`nan` is not a number"},
      {"$other", "No such parameter `other`"},
      {"x=>{$phonetic: true}", "`phonetic` is not supported"},
      {"*=>[KNN 1 @v $p AS n]", "Property `n` already exists"},
  };
  for (const auto& [text, cause] : kCases) EXPECT_THAT(Tree(text), HasSubstr(cause)) << text;
  EXPECT_THAT(Tree("*=>[KNN 1 @v $p]", 1), HasSubstr("KNN needs DIALECT 2"));
}

TEST(QueryParserTest, AQueryMayReachEachLimitButNotExceedIt) {
  const auto nested = [](std::size_t n) { return std::string(n, '(') + "x" + std::string(n, ')'); };
  EXPECT_EQ(Tree(nested(kQueryDepthMax - 1)), "x");
  EXPECT_THAT(Tree(nested(kQueryDepthMax)), HasSubstr("nested more than 128"));
  std::string words;
  for (std::size_t i = 0; i < kClausesMax; ++i) words += "x ";
  EXPECT_THAT(Tree(words), HasSubstr("INTERSECT"));
  EXPECT_THAT(Tree(words + "x"), HasSubstr("more than 1024 clauses"));
  EXPECT_THAT(Tree(words + "@f:the"), HasSubstr("more than 1024 clauses"));
  std::string tags = "@t:{x";
  for (std::size_t i = 1; i < kTagsMax; ++i) tags += "|x";
  EXPECT_EQ(Tree(tags + "}"), "TAG:@t {65536 tags}");
  EXPECT_THAT(Tree(tags + "} @t:{y}"), HasSubstr("more than 65536 tags"));
  EXPECT_THAT(Tree("@t:{$large}"), HasSubstr("TAG"));
  EXPECT_THAT(Tree("@t:{$large|$large}"), HasSubstr("too long with its parameters"));
}

}  // namespace
}  // namespace beachdb::search::parser_test
