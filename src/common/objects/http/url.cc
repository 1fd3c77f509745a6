#include "objects/http/url.h"

#include <cstddef>
#include <cstdint>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "objects/ascii.h"
#include "objects/object_names.h"

namespace beachdb::objects {

std::string_view WithoutFinalSlashes(std::string_view text) {
  while (text.ends_with('/')) text.remove_suffix(1);
  return text;
}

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
      endpoint.port.empty()
          ? 1
          : ParseNumber<std::uint64_t>(authority.substr(host.size() + 1)).value_or(0);
  const bool good_path = endpoint.path.empty() || (IsWordOf(endpoint.path, "/-._~") &&
                                                   CheckObjectName(endpoint.path.substr(1)).ok());
  if (!good_host || port == 0 || port > UINT16_MAX || !good_path) return std::nullopt;
  return endpoint;
}

std::string_view OriginOf(std::string_view url) {
  const std::size_t scheme = url.find("://");
  return url.substr(0, scheme == std::string_view::npos ? 0 : url.find_first_of("/?", scheme + 3));
}

}  // namespace beachdb::objects
