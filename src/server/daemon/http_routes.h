// Maps HTTP requests to responses, as described in docs/reference/http.md. The HTTP interface is
// read-only, and has the same users and permissions as the main port. All functions are
// thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "http/http_message.h"
#include "http/http_site.h"
#include "inspector/sample_log.h"
#include "inspector/subject.h"
#include "service/service.h"

namespace beachdb::server {

// Returns the response to any request. It may wait for a password hash and for the disk.
HttpResponse Respond(service::Service& service, const HttpRequest& request,
                     const inspector::SampleLog* samples = nullptr,
                     inspector::ArchiveSearch* archive = nullptr);

// The site that beachd serves. The functions are described in http_site.h.
class ServerSite final : public HttpSite {
 public:
  explicit ServerSite(service::Service& service, inspector::ArchiveSearch* archive = nullptr)
      : service_(service), archive_(archive) {}

  HttpContext context() override;
  std::uint64_t ConnectionsMax() const override { return service_.HttpConnectionsMax(); }
  bool IsPublic(std::string_view path) const override;
  std::optional<HttpResponse> RespondAtOnce(const HttpRequest& request) const override;
  HttpWork WorkOf(const HttpRequest& request) const override;
  void AddHeaders(const HttpRequest& request, HttpResponse& response) const override;
  std::optional<HttpResponse> CheckLogin(const HttpRequest& request) override;
  HttpResponse Serve(const HttpRequest& request) override {
    return Respond(service_, request, &samples_, archive_);
  }

  // Extends the history of the inspector's charts. See SampleLog::Record.
  void RecordSample() { samples_.Record(service_); }

 private:
  service::Service& service_;
  inspector::ArchiveSearch* const archive_;  // null without the option `archive`
  inspector::SampleLog samples_;
};

}  // namespace beachdb::server
