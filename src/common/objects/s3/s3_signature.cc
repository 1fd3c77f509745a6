#include "objects/s3/s3_signature.h"

#include <array>
#include <cstddef>
#include <map>
#include <string>

#include <fmt/format.h>
#include <openssl/evp.h>

#include "base/strings.h"
#include "base/try.h"
#include "base/utc_time.h"
#include "objects/ascii.h"
#include "objects/http/url.h"

namespace beachdb::objects {
namespace {

struct SignatureNames {
  std::string_view version;
  std::string_view header_prefix;
  std::string_view service;
  std::string_view request_type;
};

constexpr SignatureNames kAmazonNames = {"AWS4", "x-amz", "s3", "aws4_request"};
constexpr SignatureNames kGoogleNames = {"GOOG4", "x-goog", "storage", "goog4_request"};

constexpr std::string_view kHashOfNoBody =
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

using Sha256Bytes = std::array<unsigned char, 32>;

Error NoSha256() {
  return {Code::kInvalidArgument, "OpenSSL cannot sign with SHA-256: enable its default provider"};
}

Result<std::string> Sha256Of(std::string_view text) {
  Sha256Bytes hash{};
  if (EVP_Q_digest(nullptr, "SHA256", nullptr, text.data(), text.size(), hash.data(), nullptr) !=
      1) {
    return NoSha256();
  }
  return std::string(hash.begin(), hash.end());
}

Result<std::string> HmacOf(const std::string& key, std::string_view text) {
  Sha256Bytes mac{};
  if (EVP_Q_mac(nullptr, "HMAC", nullptr, "SHA256", nullptr, key.data(), key.size(),
                reinterpret_cast<const unsigned char*>(text.data()), text.size(), mac.data(),
                mac.size(), nullptr) == nullptr) {
    return NoSha256();
  }
  return std::string(mac.begin(), mac.end());
}

// A proxy may drop the scheme's default port from the header Host, so it is not sent.
std::string_view HostHeaderOf(std::string_view url) {
  std::string_view origin = OriginOf(url);
  const std::string_view default_port = url.starts_with("https:") ? ":443" : ":80";
  if (origin.ends_with(default_port)) origin.remove_suffix(default_port.size());
  return origin.substr(origin.rfind('/') + 1);
}

struct CanonicalRequest {
  std::string text;
  std::string header_names;
};

CanonicalRequest Canonicalize(const HttpRequest& request, std::string_view payload) {
  std::map<std::string, std::string_view> headers;
  for (const std::string_view line : request.headers) {
    const std::size_t colon = line.find(':');
    headers[AsciiLower(line.substr(0, colon))] = TrimBlanks(line.substr(colon + 1));
  }
  std::string names;
  std::string lines;
  for (const auto& [name, value] : headers) {
    names += fmt::format("{}{}", names.empty() ? "" : ";", name);
    lines += fmt::format("{}:{}\n", name, value);
  }
  const std::string target = request.url.substr(OriginOf(request.url).size());
  const std::size_t mark = target.find('?');
  const std::string query = mark == std::string::npos ? "" : target.substr(mark + 1);
  return {fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, target.substr(0, mark), query,
                      lines, names, payload),
          names};
}

}  // namespace

Result<HttpRequest> SignRequest(HttpRequest request, Dialect dialect, std::string_view region,
                                const AwsCredentials& credentials, std::uint64_t now_seconds) {
  const SignatureNames& names = dialect == Dialect::kGoogle ? kGoogleNames : kAmazonNames;
  const std::string time = FormatUtc("%Y%m%dT%H%M%SZ", now_seconds * 1000);
  const std::string_view payload = request.method == "PUT" ? "UNSIGNED-PAYLOAD" : kHashOfNoBody;
  request.headers.push_back(fmt::format("Host: {}", HostHeaderOf(request.url)));
  request.headers.push_back(fmt::format("{}-content-sha256: {}", names.header_prefix, payload));
  request.headers.push_back(fmt::format("{}-date: {}", names.header_prefix, time));
  if (!credentials.session_token.empty()) {
    request.headers.push_back("x-amz-security-token: " + credentials.session_token);
  }

  const std::string_view day = std::string_view(time).substr(0, time.find('T'));
  std::string key = fmt::format("{}{}", names.version, credentials.secret_access_key);
  for (const std::string_view part : {day, region, names.service, names.request_type}) {
    ASSIGN_OR_RETURN(key, HmacOf(key, part));
  }
  const std::string scope =
      fmt::format("{}/{}/{}/{}", day, region, names.service, names.request_type);
  const CanonicalRequest canonical = Canonicalize(request, payload);
  ASSIGN_OR_RETURN(const std::string hash, Sha256Of(canonical.text));
  ASSIGN_OR_RETURN(const std::string signature,
                   HmacOf(key, fmt::format("{}-HMAC-SHA256\n{}\n{}\n{}", names.version, time, scope,
                                           HexEncode(hash))));
  request.headers.push_back(
      fmt::format("Authorization: {}-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
                  names.version, credentials.access_key_id, scope, canonical.header_names,
                  HexEncode(signature)));
  return request;
}

}  // namespace beachdb::objects
