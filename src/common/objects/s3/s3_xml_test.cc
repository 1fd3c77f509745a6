// Tests the parsers for the XML replies of S3.
#include "objects/s3/s3_xml.h"

#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "objects/outcome_test_util.h"

namespace beachdb::objects {
namespace {

std::string ListingWith(const std::string& elements) {
  return "<ListBucketResult><IsTruncated>false</IsTruncated>" + elements + "</ListBucketResult>";
}

TEST(S3XmlTest, AListingIsReadWhateverTheOrderOfItsElements) {
  const std::string xml = R"(<?xml version="1.0" encoding="UTF-8"?>
    <ListBucketResult xmlns="urn:any">
      <Contents><Size>5000000000</Size><Owner><Key>x</Key></Owner><Key>a+b%2B%c3%A9</Key></Contents>
      <Contents><Key>b&amp;c</Key><ETag>&quot;0&quot;</ETag><Size>0</Size></Contents>
      <NextContinuationToken>1+/%41=</NextContinuationToken>
      <EncodingType>url</EncodingType>
      <IsTruncated>true</IsTruncated>
    </ListBucketResult>)";
  const Result<ListPage> page = ParseListPage(xml);
  ASSERT_EQ(Outcome(page), "ok");
  EXPECT_THAT(page->objects,
              testing::ElementsAre(ObjectInfo{"a b+é", 5'000'000'000}, ObjectInfo{"b&c", 0}));
  EXPECT_TRUE(page->is_truncated);
  EXPECT_EQ(page->continuation_token, "1+/%41=");
  for (std::size_t size = 0; size < xml.size(); ++size) {
    EXPECT_FALSE(ParseListPage(xml.substr(0, size)).ok()) << "cut at " << size;
  }
}

TEST(S3XmlTest, KeysAreDecodedOnlyIfTheReplyNamesTheEncoding) {
  const Result<ListPage> page =
      ParseListPage(ListingWith("<Contents><Key>1%41</Key><Size>1</Size></Contents>"));
  ASSERT_EQ(Outcome(page), "ok");
  EXPECT_THAT(page->objects, testing::ElementsAre(ObjectInfo{"1%41", 1}));
}

TEST(S3XmlTest, AnotherDocumentIsNeverTakenForAnEmptyListing) {
  std::string nested;
  for (int i = 0; i < 1000; ++i) nested += "<a>";
  const struct {
    std::string xml;
    const char* want;
  } kCases[] = {
      {"<html><body>Welcome</body></html>", "expected a ListBucketResult"},
      {"<ListAllMyBucketsResult/>", "expected a ListBucketResult"},
      {"<ListBucketResult/>", "expected a ListBucketResult"},
      {ListingWith("<Contents><Key>a</Key></Contents>"), "no key or no size"},
      {ListingWith("<Contents><Key>a</Key><Size>-1</Size></Contents>"), "no key or no size"},
      {ListingWith(
           "<EncodingType>url</EncodingType><Contents><Key>%4</Key><Size>1</Size></Contents>"),
       "invalid URL encoding"},
      {"<!DOCTYPE a [<!ENTITY b 'c'>]>" + ListingWith(""), "it has a document type"},
      {nested, "nested too deeply"},
  };
  for (const auto& c : kCases) {
    EXPECT_THAT(Outcome(ParseListPage(c.xml)), testing::HasSubstr(c.want));
  }
}

TEST(S3XmlTest, OnlyAWholeErrorDocumentHasACode) {
  const ErrorDocument document = ParseErrorDocument(
      "<Error><Code>NoSuchKey</Code><Message>It is gone.</Message><Region>r</Region></Error>");
  EXPECT_EQ(document.code, "NoSuchKey");
  EXPECT_EQ(document.message, "It is gone.");
  EXPECT_EQ(document.region, "r");
  EXPECT_EQ(ParseErrorDocument("<Error><Code>NoSuchKey</Code>").code, "");
  EXPECT_EQ(ParseErrorDocument("<html><Code>NoSuchKey</Code></html>").code, "");
}

}  // namespace
}  // namespace beachdb::objects
