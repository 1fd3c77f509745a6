#include "objects/http/url.h"

#include <cstddef>
#include <memory>
#include <new>

#include <curl/curl.h>

#include "objects/ascii.h"
#include "objects/object_names.h"

namespace beachdb::objects {
namespace {

using CurlText = std::unique_ptr<char, decltype(&curl_free)>;

// Returns an empty string if the URL lacks the part.
std::string PartOfUrl(CURLU* url, CURLUPart part) {
  char* text = nullptr;
  if (curl_url_get(url, part, &text, 0) == CURLUE_OUT_OF_MEMORY) throw std::bad_alloc();
  const CurlText owner(text, curl_free);
  return text != nullptr ? text : "";
}

}  // namespace

std::string_view WithoutFinalSlashes(std::string_view text) {
  while (text.ends_with('/')) text.remove_suffix(1);
  return text;
}

std::string UriEscape(std::string_view text) {
  if (text.empty()) return {};  // libcurl would measure the text with strlen.
  const CurlText escaped(curl_easy_escape(nullptr, text.data(), static_cast<int>(text.size())),
                         curl_free);
  if (escaped == nullptr) throw std::bad_alloc();
  return escaped.get();
}

std::string UriUnescape(std::string_view text) {
  if (text.empty()) return {};
  int size = 0;
  const CurlText bytes(
      curl_easy_unescape(nullptr, text.data(), static_cast<int>(text.size()), &size), curl_free);
  if (bytes == nullptr) throw std::bad_alloc();
  return {bytes.get(), static_cast<std::size_t>(size)};
}

bool IsIpAddress(std::string_view host) {
  return host.starts_with('[') || host.find_first_not_of("0123456789.") == std::string_view::npos;
}

bool IsLoopbackHost(std::string_view host) {
  return host == "localhost" || host.ends_with(".localhost") || host == "[::1]" ||
         (host.starts_with("127.") && IsIpAddress(host));
}

std::optional<Endpoint> SplitEndpoint(std::string_view url) {
  // libcurl would accept credentials and a query, and skip an empty host or port.
  const std::string_view origin = OriginOf(url);
  if (!IsWordOf(url, "-._~:/[]") || origin.empty() || origin.ends_with('/') ||
      origin.ends_with(':'))
    return std::nullopt;
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parsed(curl_url(), curl_url_cleanup);
  if (curl_url_set(parsed.get(), CURLUPART_URL, std::string(url).c_str(), CURLU_PATH_AS_IS) !=
      CURLUE_OK)
    return std::nullopt;
  const std::string port = PartOfUrl(parsed.get(), CURLUPART_PORT);
  Endpoint endpoint{
      .scheme = PartOfUrl(parsed.get(), CURLUPART_SCHEME) + "://",
      .host = AsciiLower(PartOfUrl(parsed.get(), CURLUPART_HOST)),
      .port = port.empty() ? "" : ":" + port,
      .path = std::string(WithoutFinalSlashes(PartOfUrl(parsed.get(), CURLUPART_PATH)))};
  const bool good_path = endpoint.path.empty() || (IsWordOf(endpoint.path, "/-._~") &&
                                                   CheckObjectName(endpoint.path.substr(1)).ok());
  const bool is_http = endpoint.scheme == "http://" || endpoint.scheme == "https://";
  if (!is_http || port == "0" || !good_path) return std::nullopt;
  return endpoint;
}

std::string_view OriginOf(std::string_view url) {
  const std::size_t scheme = url.find("://");
  return url.substr(0, scheme == std::string_view::npos ? 0 : url.find_first_of("/?", scheme + 3));
}

}  // namespace beachdb::objects
