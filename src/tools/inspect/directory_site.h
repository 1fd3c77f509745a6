// The site that `beach inspect` serves: the inspector on a directory that another process may be
// writing to.
//
// A read-only view never changes, so the site follows a writer by opening a new view. That replays
// the WAL, and happens only while requests arrive, for at most a fifth of the time.
//
// Thread safety: thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/logger.h"
#include "base/mutex.h"
#include "http/http_site.h"
#include "inspector/subject.h"
#include "io/clock.h"
#include "service/limits/budget.h"
#include "service/status/relaxed_atomic.h"
#include "service/time_units.h"

namespace beachdb::tools {

class DirectorySite final : public server::HttpSite {
 public:
  // Says which Host headers the site accepts. kLocal protects against DNS rebinding, and also
  // demands the token.
  enum class Hosts : std::uint8_t { kLocal, kAny };

  DirectorySite(std::string directory, Hosts hosts, Clock& clock);

  // Closes the view if no request has used it for a while. An open view keeps the disk space of
  // the tables that the writer has deleted since.
  void CloseUnusedView() EXCLUDES(mu_);

  server::HttpContext context() override;
  std::uint64_t ConnectionsMax() const override { return 64; }
  bool IsPublic(std::string_view /*path*/) const override { return true; }
  std::optional<server::HttpResponse> RespondAtOnce(
      const server::HttpRequest& request) const override;
  server::HttpWork WorkOf(const server::HttpRequest& request) const override;
  void AddHeaders(const server::HttpRequest& request,
                  server::HttpResponse& response) const override;
  std::optional<server::HttpResponse> CheckLogin(const server::HttpRequest& /*request*/) override {
    return std::nullopt;
  }
  server::HttpResponse Serve(const server::HttpRequest& request) override;

 private:
  inspector::Subject CurrentView() EXCLUDES(mu_);
  // Opens a new view, unless the directory has no writer and is unchanged.
  Status Refresh() REQUIRES(mu_);
  void SetError(const Error& error) REQUIRES(mu_);

  const std::string directory_;
  const Hosts hosts_;
  Clock& clock_;
  const Logger logger_{nullptr};
  const service::RelaxedAtomic memory_limit_ = 256u << 20;
  const service::RelaxedAtomic timeout_ = 60 * service::kSecond;
  service::Budget memory_{memory_limit_};
  service::RelaxedAtomic failed_requests_;

  Mutex mu_;
  inspector::Subject view_ GUARDED_BY(mu_);
  // Describes the files from which the view was opened. It is empty if the view may be outdated.
  std::string fingerprint_ GUARDED_BY(mu_);
  std::uint64_t refresh_at_ GUARDED_BY(mu_) = 0;
  std::uint64_t used_at_ GUARDED_BY(mu_) = 0;
};

}  // namespace beachdb::tools
