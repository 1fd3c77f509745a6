#include "objects/s3/s3_address.h"

#include <cstddef>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "objects/ascii.h"
#include "objects/http/url.h"
#include "objects/object_names.h"

namespace beachdb::objects {
namespace {

Error BadAddress(std::string message) { return {Code::kInvalidArgument, std::move(message)}; }

bool FitsInHostName(const std::string& bucket) {
  constexpr std::size_t kLabelBytesMax = 63;
  return IsWordOf(bucket, "-.") && bucket == AsciiLower(bucket) &&
         bucket.size() <= kLabelBytesMax && IsLetterOrDigit(bucket.back()) &&
         bucket.find("..") == std::string::npos;
}

Result<Endpoint> EndpointOf(Dialect scheme, const AwsSettings& settings) {
  if (settings.endpoint.empty() && scheme == Dialect::kGoogle) {
    return Endpoint{.scheme = "https://", .host = "storage.googleapis.com"};
  }
  if (settings.endpoint.empty()) {
    const char* const suffix = settings.region.starts_with("cn-") ? ".cn" : "";
    return Endpoint{.scheme = "https://",
                    .host = fmt::format("s3.{}.amazonaws.com{}", settings.region, suffix)};
  }
  if (std::optional<Endpoint> endpoint = SplitEndpoint(settings.endpoint)) {
    return std::move(*endpoint);
  }
  return BadAddress(
      "the endpoint must have the form https://host[:port][/path] or http://host[:port][/path], "
      "without credentials: correct AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL or endpoint_url");
}

}  // namespace

std::string S3Location::ToString() const {
  std::string text =
      fmt::format("{}://{}/{}", scheme == Dialect::kGoogle ? "gs" : "s3", bucket, prefix);
  text.pop_back();
  return text;
}

Result<S3Location> ParseS3Url(std::string_view url) {
  const std::string scheme = AsciiLower(url.substr(0, std::string_view("s3://").size()));
  if (scheme != "s3://" && scheme != "gs://") {
    return BadAddress(
        "the address must be s3://bucket/prefix, gs://bucket/prefix or the path of a directory; "
        "AWS_ENDPOINT_URL selects another store than Amazon S3");
  }
  url = WithoutFinalSlashes(url.substr(scheme.size()));
  const std::string_view bucket = url.substr(0, url.find('/'));
  if (url.find_first_of("@?#") != std::string_view::npos ||
      bucket.find(':') != std::string_view::npos) {
    return BadAddress(
        "a bucket's address cannot hold credentials, a port or options: "
        "set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_ENDPOINT_URL and AWS_REGION instead");
  }
  if (!IsWordOf(bucket, "-._") || !IsLetterOrDigit(bucket[0]) ||
      bucket.size() > kNamePartBytesMax) {
    return BadAddress("expected the name of a bucket after " + scheme +
                      ", with only letters, digits, '-', '.' and '_'");
  }
  if (bucket.ends_with("--x-s3")) {
    return BadAddress(
        "a directory bucket does not list its objects in order: use a general purpose bucket");
  }
  S3Location location{.bucket = std::string(bucket),
                      .scheme = scheme == "gs://" ? Dialect::kGoogle : Dialect::kAmazon};
  if (url.size() > bucket.size()) {
    location.prefix = url.substr(bucket.size() + 1);
    RETURN_IF_ERROR(CheckObjectName(location.prefix).WithContext("the prefix "));
    location.prefix += '/';
  }
  return location;
}

Result<BucketUrl> MakeBucketUrl(const S3Location& location, const AwsSettings& settings) {
  const std::string& bucket = location.bucket;
  ASSIGN_OR_RETURN(const Endpoint endpoint, EndpointOf(location.scheme, settings));
  const bool google =
      location.scheme == Dialect::kGoogle || endpoint.host.ends_with(".googleapis.com");
  if (google && (settings.role || !settings.credentials.session_token.empty())) {
    return BadAddress(
        "Google Cloud Storage accepts no role or session token of AWS: put an HMAC key into "
        "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }
  const bool amazon = settings.endpoint.empty() && !google;
  // Amazon's wildcard certificate does not cover a bucket with a dot in its name.
  const bool can_be_virtual = FitsInHostName(bucket) && !IsIpAddress(endpoint.host) &&
                              !(amazon && bucket.find('.') != std::string::npos);
  if (settings.addressing == Addressing::kVirtual && !can_be_virtual) {
    return BadAddress(fmt::format(
        "the bucket {} cannot be part of the host name {}: set addressing_style to path", bucket,
        endpoint.host));
  }
  // Other stores often have no DNS names for their buckets.
  const bool is_virtual = settings.addressing == Addressing::kVirtual ||
                          (settings.addressing == Addressing::kAuto && amazon && can_be_virtual);
  const std::string rest = fmt::format("{}{}{}", endpoint.host, endpoint.port, endpoint.path);
  return BucketUrl{.text = is_virtual ? fmt::format("{}{}.{}/", endpoint.scheme, bucket, rest)
                                      : fmt::format("{}{}/{}/", endpoint.scheme, rest, bucket),
                   .is_loopback = IsLoopbackHost(endpoint.host),
                   .dialect = google ? Dialect::kGoogle : Dialect::kAmazon,
                   .region = google ? "auto" : settings.region};
}

std::string ObjectUrl(const BucketUrl& bucket, std::string_view key) {
  std::string path = UriEscape(key);
  for (std::size_t at = 0; (at = path.find("%2F", at)) != std::string::npos;)
    path.replace(at, 3, "/");
  return bucket.text + path;
}

std::string ListUrl(const BucketUrl& bucket, const ListQuery& query) {
  std::string url = bucket.text;
  char separator = '?';
  const auto add = [&](std::string_view name, std::string_view value) {
    if (value.empty()) return;
    url += fmt::format("{}{}={}", std::exchange(separator, '&'), name, UriEscape(value));
  };
  add("continuation-token", query.continuation_token);
  add("encoding-type", "url");
  add("list-type", "2");
  add("max-keys", std::to_string(query.keys_max));
  add("prefix", query.prefix);
  add("start-after", query.start_after);
  return url;
}

}  // namespace beachdb::objects
