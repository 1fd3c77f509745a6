#include "objects/s3/s3_address.h"

#include <cstdint>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "objects/ascii.h"
#include "objects/object_names.h"

namespace beachdb::objects {
namespace {

struct Endpoint {
  std::string scheme;  // with "://"
  std::string host;
  std::string port;  // with ":", or empty
  std::string path;  // without a final slash
};

Error BadAddress(std::string message) { return {Code::kInvalidArgument, std::move(message)}; }

std::string_view WithoutFinalSlashes(std::string_view text) {
  while (text.ends_with('/')) text.remove_suffix(1);
  return text;
}

// Escapes every character that is neither unreserved (RFC 3986) nor in `kept`.
std::string UriEscape(std::string_view text, std::string_view kept) {
  std::string escaped;
  for (const char c : text) {
    if (IsWordOf({&c, 1}, "-._~") || kept.find(c) != std::string_view::npos) {
      escaped += c;
    } else {
      escaped += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return escaped;
}

bool IsIpAddress(std::string_view host) {
  return host.starts_with('[') || host.find_first_not_of("0123456789.") == std::string_view::npos;
}

bool IsLoopbackHost(std::string_view host) {
  return host == "localhost" || host.ends_with(".localhost") || host == "[::1]" ||
         (host.starts_with("127.") && IsIpAddress(host));
}

bool FitsInHostName(const std::string& bucket) {
  constexpr std::size_t kLabelBytesMax = 63;
  return IsWordOf(bucket, "-.") && bucket == AsciiLower(bucket) &&
         bucket.size() <= kLabelBytesMax && IsLetterOrDigit(bucket.back()) &&
         bucket.find("..") == std::string::npos;
}

std::optional<Endpoint> SplitEndpoint(std::string_view url) {
  Endpoint endpoint;
  const std::string lower = AsciiLower(url);
  endpoint.scheme = lower.starts_with("http://") ? "http://" : "https://";
  if (!lower.starts_with(endpoint.scheme)) return std::nullopt;
  url = WithoutFinalSlashes(url.substr(endpoint.scheme.size()));
  const std::string_view authority = url.substr(0, url.find('/'));
  endpoint.path = url.substr(authority.size());
  // An IPv6 address is in brackets, and has colons of its own.
  const std::size_t bracket = authority.starts_with('[') ? authority.find(']') : 0;
  if (bracket == std::string_view::npos) return std::nullopt;
  const std::string_view host = authority.substr(0, authority.find(':', bracket));
  endpoint.host = AsciiLower(host);
  endpoint.port = authority.substr(host.size());

  const bool good_host =
      bracket == 0 ? IsWordOf(host, "-._")
                   : bracket + 1 == host.size() && IsWordOf(host.substr(1, bracket - 1), ":.");
  const std::uint64_t port =
      endpoint.port.empty() ? 1 : WholeNumber(authority.substr(host.size() + 1)).value_or(0);
  const bool good_path = endpoint.path.empty() || (IsWordOf(endpoint.path, "/-._~") &&
                                                   CheckObjectName(endpoint.path.substr(1)).ok());
  if (!good_host || port == 0 || port > UINT16_MAX || !good_path) return std::nullopt;
  return endpoint;
}

Result<Endpoint> EndpointOf(const AwsSettings& settings) {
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

Result<S3Location> ParseS3Url(std::string_view url) {
  constexpr std::string_view kScheme = "s3://";
  if (AsciiLower(url.substr(0, kScheme.size())) != kScheme) {
    return BadAddress(
        "the address must be s3://bucket/prefix or the path of a directory; "
        "AWS_ENDPOINT_URL selects another store than Amazon S3");
  }
  url = WithoutFinalSlashes(url.substr(kScheme.size()));
  const std::string_view bucket = url.substr(0, url.find('/'));
  if (url.find_first_of("@?#") != std::string_view::npos ||
      bucket.find(':') != std::string_view::npos) {
    return BadAddress(
        "an s3:// address cannot hold credentials, a port or options: "
        "set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_ENDPOINT_URL and AWS_REGION instead");
  }
  if (!IsWordOf(bucket, "-._") || !IsLetterOrDigit(bucket[0]) ||
      bucket.size() > kNamePartBytesMax) {
    return BadAddress(
        "expected the name of a bucket after s3://, with only letters, digits, '-', '.' and '_'");
  }
  if (bucket.ends_with("--x-s3")) {
    return BadAddress(
        "a directory bucket does not list its objects in order: use a general purpose bucket");
  }
  S3Location location{.bucket = std::string(bucket)};
  if (url.size() > bucket.size()) {
    location.prefix = url.substr(bucket.size() + 1);
    RETURN_IF_ERROR(CheckObjectName(location.prefix).WithContext("the prefix "));
    location.prefix += '/';
  }
  return location;
}

Result<BucketUrl> MakeBucketUrl(const std::string& bucket, const AwsSettings& settings) {
  ASSIGN_OR_RETURN(const Endpoint endpoint, EndpointOf(settings));
  const bool amazon = settings.endpoint.empty();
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
                   .is_loopback = IsLoopbackHost(endpoint.host)};
}

std::string ObjectUrl(const BucketUrl& bucket, std::string_view key) {
  return bucket.text + UriEscape(key, "/");
}

std::string ListUrl(const BucketUrl& bucket, const ListQuery& query) {
  std::string url = bucket.text;
  char separator = '?';
  const auto add = [&](std::string_view name, std::string_view value) {
    if (value.empty()) return;
    url += fmt::format("{}{}={}", std::exchange(separator, '&'), name, UriEscape(value, ""));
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
