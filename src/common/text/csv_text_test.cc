#include "text/csv_text.h"

#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace beachdb::csv_text_test {
namespace {

using ::testing::HasSubstr;
using Strings = std::vector<std::string>;

Strings Fields(const std::string& line, char separator = ',') {
  CsvRecord record(separator);
  EXPECT_TRUE(record.AddLine(line)) << line;
  return record.fields();
}

TEST(CsvTextTest, FieldsMayStandInQuotes) {
  EXPECT_EQ(Fields("conch,spiral"), (Strings{"conch", "spiral"}));
  EXPECT_EQ(Fields("whelk,\"left, handed\"\r"), (Strings{"whelk", "left, handed"}));
  EXPECT_EQ(Fields("\"say \"\"ah\"\"\",\"\""), (Strings{"say \"ah\"", ""}));
  EXPECT_EQ(Fields("a nail of 5\",b"), (Strings{"a nail of 5\"", "b"}));
  EXPECT_EQ(Fields("a, \"b, c\", d"), (Strings{"a", "b, c", " d"}));
  EXPECT_EQ(Fields("a;b,c", ';'), (Strings{"a", "b,c"}));
  EXPECT_EQ(Fields(",,"), (Strings{"", "", ""}));
}

TEST(CsvTextTest, ARecordInQuotesMayTakeSeveralLines) {
  CsvRecord record(',');
  EXPECT_FALSE(record.AddLine("conch,\"first"));
  EXPECT_FALSE(record.AddLine(""));
  EXPECT_TRUE(record.AddLine("last\",3"));
  EXPECT_EQ(record.fields(), (Strings{"conch", "first\n\nlast", "3"}));
}

TEST(CsvTextTest, ColumnsAreFoundByTheirNamesWhateverStandsBetweenThem) {
  for (const char* header : {"key,value", "key;value", "key\tvalue\r", "\"Key\" | Value "}) {
    const auto columns = ColumnsByName(header, "key", "value");
    ASSERT_TRUE(columns.ok()) << header << columns.error().message();
    EXPECT_EQ(columns->count, 2u);
  }
  const auto columns = ColumnsByName("size,shape,name", "name", "shape");
  ASSERT_TRUE(columns.ok());
  EXPECT_EQ(columns->key, 2u);
  EXPECT_EQ(columns->value, 1u);
  for (const char* header : {"name,shape,size", "key,key,value", "conch,spiral"}) {
    const auto refused = ColumnsByName(header, "key", "value");
    ASSERT_FALSE(refused.ok()) << header;
    EXPECT_THAT(refused.error().message(), HasSubstr("one column 'key' and one column 'value'"));
  }
}

TEST(CsvTextTest, WithoutNamesThereAreTwoColumnsOrItIsNotClear) {
  EXPECT_EQ(FirstTwoColumns("conch;spiral")->separator, ';');
  EXPECT_EQ(FirstTwoColumns("whelk,\"left; handed\"")->separator, ',');
  EXPECT_THAT(FirstTwoColumns("whelk,left;handed").error().message(), HasSubstr("not clear"));
  EXPECT_THAT(FirstTwoColumns("a,b,c").error().message(), HasSubstr("found 3 columns"));
}

TEST(CsvTextTest, WhatIsWrittenIsReadAndNeverComputed) {
  for (const std::string text :
       {"spiral",      "left, handed", "a \"b\"", " a ",  "two\nlines", "",    "=1+2",  "'=1+2",
        "''@x",        "-5",           "-5.25",   "-x",   "'-5",        "+49", "@home", "'",
        "caf\xc3\xa9", "a;b",          "a|b",     "a\tb", "=cmd|'x'!A"}) {
    const auto line = ToCsvLine("k", text);
    ASSERT_TRUE(line.ok());
    CsvRecord record(',');
    std::string rest = *line;
    while (!record.AddLine(rest.substr(0, rest.find('\n')))) rest.erase(0, rest.find('\n') + 1);
    ASSERT_EQ(record.fields().size(), 2u) << *line;
    EXPECT_EQ(CsvMeaning(record.fields()[1]), text) << *line;
    const std::string& shown = record.fields()[1];
    const bool is_number = text.starts_with("-5");
    EXPECT_TRUE(is_number || shown.empty() ||
                std::string("=+-@").find(shown[0]) == std::string::npos)
        << shown;
  }
  EXPECT_THAT(ToCsvLine("\xff", "v").error().message(), HasSubstr("'\\xff' is binary data"));
  EXPECT_FALSE(ToCsvLine("k", std::string(1, '\0')).ok());
  EXPECT_FALSE(ToCsvLine("k", std::string(20, 'a') + '\x1f' + std::string(20, 'b')).ok());
}

}  // namespace
}  // namespace beachdb::csv_text_test
