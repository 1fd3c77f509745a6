// Tests the addresses of stores and the URLs that are built from them. No request is sent.
#include "objects/s3/s3_address.h"

#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "objects/open_store.h"
#include "objects/outcome_test_util.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::objects {
namespace {

TEST(S3AddressTest, AUrlNamesABucketAndAnOptionalPrefix) {
  EXPECT_EQ(ParseS3Url("s3://tide.pool")->bucket, "tide.pool");
  EXPECT_EQ(ParseS3Url("s3://tidepool/")->prefix, "");
  EXPECT_EQ(ParseS3Url("S3://tidepool/a b/100%//")->prefix, "a b/100%/");
  EXPECT_TRUE(IsUrl("s3://tidepool"));
  EXPECT_TRUE(IsUrl("gs://tidepool"));
  EXPECT_FALSE(IsUrl("/backups/s3://tidepool"));
  EXPECT_FALSE(IsUrl("backups"));
}

TEST(S3AddressTest, ABadAddressIsRefusedWithoutBeingRepeated) {
  SimDisk disk;
  ASSERT_TRUE(disk.WriteFileSynced("/file", "").ok());
  SimWorld world(disk, 1, SimWorld::Threads::kInline);
  const struct {
    const char* address;
    const char* want;
  } kCases[] = {
      {"", "the address is empty"},
      {"/file", "expected a directory"},
      {"s3:/tidepool", "must be s3://bucket/prefix"},
      {"gs:/tidepool", "gs://bucket/prefix"},
      {"ftp://id:hush@localhost/tidepool", "must be s3://bucket/prefix"},
      {"s3://id:hush@tidepool/a", "cannot hold credentials"},
      {"s3://id:hu/hush@tidepool/a", "cannot hold credentials"},
      {"s3://tidepool/a?secret=hush", "cannot hold credentials"},
      {"s3://", "expected the name of a bucket"},
      {"s3:///a", "expected the name of a bucket"},
      {"s3://../a", "expected the name of a bucket"},
      {"s3://tidepool--usw2-az1--x-s3", "general purpose bucket"},
      {"s3://tidepool/a/../b", "the prefix 'a/../b' cannot name an object"},
      {"s3://tidepool/a+b", "'+' is not allowed"},
  };
  for (const auto& c : kCases) {
    const auto store = OpenStore(c.address, world);
    EXPECT_TRUE(FailsWith(store, Code::kInvalidArgument)) << c.address;
    EXPECT_THAT(Outcome(store), testing::HasSubstr(c.want));
    EXPECT_THAT(Outcome(store), testing::Not(testing::HasSubstr("hush")));
  }
}

TEST(S3AddressTest, TheBucketIsInTheHostNameOnlyWhereThatWorks) {
  using enum Addressing;
  const struct {
    const char* bucket;
    const char* endpoint;
    Addressing addressing;
    const char* want;
  } kCases[] = {
      {"tidepool", "", kAuto, "https://tidepool.s3.eu-west-1.amazonaws.com/"},
      {"tidepool", "", kPath, "https://s3.eu-west-1.amazonaws.com/tidepool/"},
      {"tide.pool", "", kAuto, "https://s3.eu-west-1.amazonaws.com/tide.pool/"},
      {"Tide_Pool", "", kAuto, "https://s3.eu-west-1.amazonaws.com/Tide_Pool/"},
      {"tidepool", "HTTP://Store.test:9000/", kAuto, "http://store.test:9000/tidepool/"},
      {"tidepool", "https://store.test/s3/", kAuto, "https://store.test/s3/tidepool/"},
      {"tidepool", "http://[::1]:80", kAuto, "http://[::1]:80/tidepool/"},
      {"tide.pool", "http://store.test:1", kVirtual, "http://tide.pool.store.test:1/"},
      {"tide.pool", "", kVirtual, "set addressing_style to path"},
      {"tidepool", "http://127.0.0.1", kVirtual, "set addressing_style to path"},
  };
  for (const auto& c : kCases) {
    const Result<BucketUrl> url = MakeBucketUrl(
        {c.bucket}, {.region = "eu-west-1", .endpoint = c.endpoint, .addressing = c.addressing});
    EXPECT_THAT(url.ok() ? url->text : Outcome(url), testing::EndsWith(c.want));
  }
  EXPECT_EQ(MakeBucketUrl({"abc"}, {.region = "cn-north-1"})->text,
            "https://abc.s3.cn-north-1.amazonaws.com.cn/");
  EXPECT_TRUE(MakeBucketUrl({"abc"}, {.endpoint = "http://127.0.0.1:1"})->is_loopback);
  EXPECT_FALSE(MakeBucketUrl({"abc"}, {.endpoint = "http://127.store.test"})->is_loopback);
}

TEST(S3AddressTest, GoogleIsKnownByItsSchemeOrItsHost) {
  const S3Location location = *ParseS3Url("GS://tidepool/a/");
  EXPECT_EQ(location.ToString(), "gs://tidepool/a");
  for (const BucketUrl& url :
       {*MakeBucketUrl(location, {.region = "us-east-1"}),
        *MakeBucketUrl({"tidepool"}, {.endpoint = "https://storage.googleapis.com"})}) {
    EXPECT_EQ(url.text, "https://storage.googleapis.com/tidepool/");
    EXPECT_EQ(url.dialect, Dialect::kGoogle);
    EXPECT_EQ(url.region, "auto");
  }
  EXPECT_THAT(Outcome(MakeBucketUrl(location, {.role = RoleSource()})), testing::HasSubstr("HMAC"));
}

TEST(S3AddressTest, AnEndpointIsOnlyHttpOrHttpsAndHasNoPassword) {
  for (const char* endpoint :
       {"store.test:9000", "file:///tmp", "ftp://store.test", "https://", "http://a:0",
        "http://a:65536", "http://a:", "http://[::1", "http://a b", "http://a/../b",
        "http://a?hush", "http:///a", "http:/a", "http://a#hush", "http://a//b", "http://a/b%20c",
        "https://id:hush@store.test", "https://id:12/hush@store.test"}) {
    const std::string outcome = Outcome(MakeBucketUrl({"tidepool"}, {.endpoint = endpoint}));
    EXPECT_THAT(outcome, testing::HasSubstr("the endpoint must have the form")) << endpoint;
    EXPECT_THAT(outcome, testing::Not(testing::HasSubstr("hush")));
  }
}

TEST(S3AddressTest, AUrlIsAlreadyInTheCanonicalFormOfItsSignature) {
  const BucketUrl bucket{.text = "http://store.test/b/"};
  EXPECT_EQ(ObjectUrl(bucket, "a b/é~=%.x"), "http://store.test/b/a%20b/%C3%A9~%3D%25.x");
  EXPECT_EQ(ObjectUrl(bucket, "/%2F//+*"), "http://store.test/b//%252F//%2B%2A");
  EXPECT_EQ(ListUrl(bucket, {.keys_max = 5}),
            "http://store.test/b/?encoding-type=url&list-type=2&max-keys=5");
  EXPECT_EQ(
      ListUrl(bucket,
              {.prefix = "a/", .start_after = "a/ &", .continuation_token = "t==", .keys_max = 1}),
      "http://store.test/b/?continuation-token=t%3D%3D&encoding-type=url&list-type=2&max-keys=1"
      "&prefix=a%2F&start-after=a%2F%20%26");
}

}  // namespace
}  // namespace beachdb::objects
