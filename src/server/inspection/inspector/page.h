// Serves the inspector's page from the program itself. The functions are thread-safe, and never
// block.
#pragma once

#include <string>
#include <string_view>

#include "http/http_message.h"
#include "net/address.h"

namespace beachdb::inspector {

inline constexpr std::string_view kPagePath = "/inspector/";
inline constexpr std::string_view kApiPath = "/inspector/api/";
// Every response under kPagePath must have this header.
inline constexpr std::string_view kPolicyHeader =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
    "connect-src 'self'; img-src 'self'; frame-ancestors 'none'; base-uri 'none'; "
    "form-action 'none'\r\n";

// Returns true if ServePage answers the path. Such a path needs no login.
bool IsPagePath(std::string_view path);
server::HttpResponse ServePage(const server::HttpRequest& request);
// Returns a redirect to the page. REQUIRES: the request is for "/" or "/inspector".
server::HttpResponse RedirectToPage();

// Returns the address of the page on a server that listens on `address`, and may have a token.
std::string PageUrl(std::string_view scheme, net::Address address, std::string_view token = {});

}  // namespace beachdb::inspector
