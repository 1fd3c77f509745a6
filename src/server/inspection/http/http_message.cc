#include "http/http_message.h"

#include "base/json_object.h"
#include "net/address.h"
#include "protocol/reply.h"
#include "protocol/words.h"

namespace beachdb::server {

HttpResponse HttpError(unsigned status, std::string_view message) {
  return {status, JsonObject().Add("error", message).Text() + "\n"};
}

HttpResponse HttpError(const Error& error) {
  if (error.code() != Code::kInvalidArgument)
    return HttpError(error.code() == Code::kBusy ? 503 : 500, error.ToString());
  return HttpError(protocol::ErrorWord(error.message()) == "NOPERM" ? 403 : 400, error.message());
}

HttpResponse MethodRefusal() {
  return HttpError(405, "the HTTP interface is read-only: use GET or HEAD");
}

HttpResponse CrossSiteRefusal() {
  return HttpError(403, "cross-site request refused: Host or Origin names another site");
}

bool HasForeignOrigin(const HttpRequest& request) {
  return !request.origin.empty() && !request.origin.ends_with("://" + request.host);
}

bool HasForeignHost(const HttpRequest& request) {
  if (request.host.empty()) return false;
  const auto named = net::Address::Parse(protocol::Lower(request.host), 0);
  return !named.ok() || !named->path.empty() || !named->IsLocal();
}

}  // namespace beachdb::server
