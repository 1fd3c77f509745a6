#include "net/address.h"

#include <arpa/inet.h>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/strings.h"

namespace beachdb::net {

Result<Address> Address::Parse(std::string_view text, std::uint16_t default_port) {
  const Error wrong(
      Code::kInvalidArgument,
      fmt::format("'{}' is not a valid address: expected HOST:PORT, or the path of a socket",
                  EscapeBytes(text)));
  if (text.find("://") != std::string_view::npos) return wrong;
  if (text.find('/') != std::string_view::npos) return Address{.path = std::string(text)};
  Address address{.port = default_port};
  const std::size_t colon = text.rfind(':');
  if (colon != std::string_view::npos && (text.find(':') == colon || text[colon - 1] == ']')) {
    const auto port = ParseNumber<std::uint16_t>(text.substr(colon + 1));
    if (!port) return wrong;
    address.port = *port;
    text = text.substr(0, colon);
  }
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  if (text.empty()) return wrong;
  address.host = text;
  return address;
}

std::string Address::ToString() const {
  if (!path.empty()) return path;
  if (host.find(':') != std::string::npos) return fmt::format("[{}]:{}", host, port);
  return fmt::format("{}:{}", host, port);
}

bool Address::IsNumeric() const {
  in_addr number{};
  return host.find(':') != std::string::npos || ::inet_pton(AF_INET, host.c_str(), &number) == 1;
}

bool Address::IsLocal() const {
  if (!path.empty() || host == "localhost" || host == "::1") return true;
  unsigned char number[4];
  return ::inet_pton(AF_INET, host.c_str(), number) == 1 && number[0] == 127;
}

}  // namespace beachdb::net
