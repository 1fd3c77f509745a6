// Turns "s3://bucket/prefix" or "gs://bucket/prefix" and the settings into the URLs of requests.
//
// A URL is signed as it is, so it has the canonical form of Signature Version 4: all but the
// unreserved characters are escaped in upper case, and the parameters are sorted and have values.
//
// An error is kInvalidArgument. It never quotes a malformed URL, which may hold a password.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "objects/aws/aws_settings.h"
#include "objects/s3/s3_dialect.h"

namespace beachdb::objects {

struct S3Location {
  std::string bucket;
  std::string prefix;  // empty, or ends in "/"
  Dialect scheme = Dialect::kAmazon;

  // Returns the address without a final slash.
  std::string ToString() const;
};

Result<S3Location> ParseS3Url(std::string_view url);

struct BucketUrl {
  std::string text;  // such as "https://bucket.s3.eu-west-1.amazonaws.com/", with a final slash
  bool is_loopback = false;
  Dialect dialect = Dialect::kAmazon;  // is Google's for its scheme and for its hosts
  std::string region;                  // for the signature
};

Result<BucketUrl> MakeBucketUrl(const S3Location& location, const AwsSettings& settings);

// The parameters of ListObjectsV2. An empty string is left out.
struct ListQuery {
  std::string prefix;
  std::string start_after;
  std::string continuation_token;
  std::size_t keys_max = 0;
};

std::string ObjectUrl(const BucketUrl& bucket, std::string_view key);
std::string ListUrl(const BucketUrl& bucket, const ListQuery& query);

}  // namespace beachdb::objects
