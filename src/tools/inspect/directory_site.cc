#include "tools/inspect/directory_site.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/try.h"
#include "format/file_names.h"
#include "inspector/page.h"
#include "inspector/routes.h"
#include "tools/inspect/closed_database.h"
#include "tools/inspect/recorded_clock.h"
#include "tools/inspect/running_writer.h"

namespace beachdb::tools {
namespace {

constexpr std::uint64_t kRefreshNanosMin = 250 * service::kMillisecond;
constexpr std::uint64_t kUnusedViewNanos = 10 * service::kSecond;

Error ViewIsClosed() { return {Code::kBusy, "the database is not open yet"}; }

// Returns a text that changes whenever a process has written to the database. Such a process
// creates files and logs events.
Result<std::string> FingerprintOf(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(std::vector<std::string> names, fs.List(path));
  std::sort(names.begin(), names.end());
  std::string text = path;
  for (const std::string& name : names) {
    text.append("/").append(name);
    if (name != kEventsName) continue;
    ASSIGN_OR_RETURN(const std::uint64_t size, fs.FileSize(JoinPath(path, name)));
    text += std::to_string(size);
  }
  return text;
}

}  // namespace

DirectorySite::DirectorySite(std::string directory, Hosts hosts, Clock& clock)
    : directory_(std::move(directory)),
      hosts_(hosts),
      clock_(clock),
      view_{PosixFileSystem(), clock, clock.MonotonicNanos(), directory_, ViewIsClosed()} {}

server::HttpContext DirectorySite::context() {
  return {clock_, logger_, memory_, timeout_, timeout_, failed_requests_, failed_requests_};
}

std::optional<server::HttpResponse> DirectorySite::RespondAtOnce(
    const server::HttpRequest& request) const {
  if (!request.is_read()) return server::MethodRefusal();
  if (server::HasForeignOrigin(request) ||
      (hosts_ == Hosts::kLocal && server::HasForeignHost(request)))
    return server::CrossSiteRefusal();
  if (request.path == "/") return inspector::RedirectToPage();
  if (inspector::IsPagePath(request.path)) return inspector::ServePage(request);
  if (!request.path.starts_with(inspector::kApiPath))
    return server::HttpError(404, "no such path: use the address that beach inspect has printed");
  if (request.has_token || hosts_ == Hosts::kAny) return std::nullopt;
  return server::HttpError(403,
                           "the token is missing: use the address that beach inspect has printed");
}

server::HttpWork DirectorySite::WorkOf(const server::HttpRequest& request) const {
  return inspector::WorkOf(request.path);
}

void DirectorySite::AddHeaders(const server::HttpRequest& /*request*/,
                               server::HttpResponse& response) const {
  response.headers += inspector::kPolicyHeader;
}

server::HttpResponse DirectorySite::Serve(const server::HttpRequest& request) {
  service::User owner;
  owner.name = "default";
  owner.admin = true;
  return inspector::Respond(CurrentView(), owner, request);
}

inspector::Subject DirectorySite::CurrentView() {
  MutexLock lock(mu_);
  const std::uint64_t began = used_at_ = clock_.MonotonicNanos();
  if (began < refresh_at_) return view_;
  if (const Status refreshed = Refresh(); !refreshed.ok()) SetError(refreshed.error());
  used_at_ = clock_.MonotonicNanos();
  refresh_at_ = used_at_ + std::max(kRefreshNanosMin, 4 * (used_at_ - began));
  return view_;
}

Status DirectorySite::Refresh() {
  ASSIGN_OR_RETURN(view_.directory, DatabasePath(directory_));
  // Take the fingerprint first, so that it also changes for a writer that starts just now.
  ASSIGN_OR_RETURN(std::string fingerprint, FingerprintOf(view_.fs, view_.directory));
  ASSIGN_OR_RETURN(const std::optional<RunningWriter> writer, RunningWriter::Of(view_.directory));
  view_.writer = writer ? std::optional(writer->who) : std::nullopt;
  view_.writer_error = writer ? writer->background_error.value_or("") : "";
  if (!writer && fingerprint == fingerprint_) return OkStatus();
  SetError(ViewIsClosed());  // Close the old view first, because a view keeps all tables open.
  ASSIGN_OR_RETURN(Db db, WithRecordedClock(Db::OpenReadOnly(view_.directory), view_.directory));
  view_.db = std::make_shared<Db>(std::move(db));
  if (!writer) fingerprint_ = std::move(fingerprint);
  return OkStatus();
}

void DirectorySite::SetError(const Error& error) {
  // The inspector takes kInvalidArgument for a fault of the request, which this error is not.
  view_.db =
      error.code() == Code::kInvalidArgument ? Error(Code::kIoError, error.message()) : error;
  fingerprint_.clear();
}

void DirectorySite::CloseUnusedView() {
  MutexLock lock(mu_);
  if (!view_.db.ok() || clock_.MonotonicNanos() < used_at_ + kUnusedViewNanos) return;
  SetError(ViewIsClosed());
  refresh_at_ = 0;
}

}  // namespace beachdb::tools
