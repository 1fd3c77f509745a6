#include "inspector/page.h"

#include <fmt/format.h>

#include "inspector/web_files.h"

namespace beachdb::inspector {
namespace {

constexpr std::string_view kPathWithoutSlash = "/inspector";

}  // namespace

bool IsPagePath(std::string_view path) {
  return path == kPathWithoutSlash || (path.starts_with(kPagePath) && !path.starts_with(kApiPath));
}

server::HttpResponse ServePage(const server::HttpRequest& request) {
  if (request.path == kPathWithoutSlash) return RedirectToPage();
  const std::string name =
      request.path == kPagePath ? "index.html" : request.path.substr(kPagePath.size());
  for (const WebFile& file : WebFiles()) {
    if (file.name != name) continue;
    if (request.if_none_match.find(file.etag) != std::string::npos)
      return {.status = 304, .body = {}, .type = file.type, .etag = file.etag};
    return {.body = {}, .type = file.type, .static_body = file.bytes, .etag = file.etag};
  }
  return server::HttpError(404, "no such file: the inspector is at /inspector/");
}

// The location is relative, so that it also works behind a proxy that adds a prefix to the path.
server::HttpResponse RedirectToPage() {
  return {
      .status = 302, .body = {}, .type = server::kPlainText, .headers = "Location: inspector/\r\n"};
}

std::string PageUrl(std::string_view scheme, net::Address address, std::string_view token) {
  if (address.host == "0.0.0.0" || address.host == "::") address.host = "localhost";
  return fmt::format("{}://{}{}{}{}", scheme, address.ToString(), token.empty() ? "" : "/", token,
                     kPagePath);
}

}  // namespace beachdb::inspector
