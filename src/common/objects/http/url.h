// Splits and escapes the URLs of HTTP with libcurl.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace beachdb::objects {

struct Endpoint {
  std::string scheme;  // with "://"
  std::string host;
  std::string port;  // with ":", or empty
  std::string path;  // without a final slash
};

// Returns nullopt unless `url` has the form http[s]://host[:port][/path]. An IP address is
// returned in its canonical form.
std::optional<Endpoint> SplitEndpoint(std::string_view url);
// Returns the start of `url`, up to its path or query.
std::string_view OriginOf(std::string_view url);

bool IsIpAddress(std::string_view host);
bool IsLoopbackHost(std::string_view host);

std::string_view WithoutFinalSlashes(std::string_view text);
// Escapes every character that is not unreserved (RFC 3986), with upper-case hex digits, as the S3
// signature requires.
std::string UriEscape(std::string_view text);
// Decodes the %XX escapes. A percent sign that is not followed by two hex digits is kept.
std::string UriUnescape(std::string_view text);

}  // namespace beachdb::objects
