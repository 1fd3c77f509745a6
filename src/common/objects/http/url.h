// Splits and escapes the URLs of HTTP.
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

// Returns nullopt unless `url` has the form http[s]://host[:port][/path].
std::optional<Endpoint> SplitEndpoint(std::string_view url);
// Returns the start of `url`, up to its path or query.
std::string_view OriginOf(std::string_view url);

bool IsIpAddress(std::string_view host);
bool IsLoopbackHost(std::string_view host);

std::string_view WithoutFinalSlashes(std::string_view text);
// Escapes every character that is neither unreserved (RFC 3986) nor in `kept`.
std::string UriEscape(std::string_view text, std::string_view kept);

}  // namespace beachdb::objects
