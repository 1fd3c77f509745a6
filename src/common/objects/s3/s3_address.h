// Turns "s3://bucket/prefix" and the settings into the URLs of requests.
//
// libcurl before 8.3 signs a URL as it is, and later versions normalise it first. Every URL is
// therefore already in the canonical form of Signature Version 4: all but the unreserved
// characters are escaped in upper case, and the parameters are sorted and have values. libcurl
// 8.14 to 8.18 signs "%2B" in a parameter as a space, so callers avoid "+" there.
//
// An error is kInvalidArgument. It never quotes a malformed URL, which may hold a password.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "objects/aws/aws_settings.h"

namespace beachdb::objects {

struct S3Location {
  std::string bucket;
  std::string prefix;  // empty, or ends in "/"
};

Result<S3Location> ParseS3Url(std::string_view url);

struct BucketUrl {
  std::string text;  // such as "https://bucket.s3.eu-west-1.amazonaws.com/", with a final slash
  bool is_loopback = false;
};

Result<BucketUrl> MakeBucketUrl(const std::string& bucket, const AwsSettings& settings);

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
