#include "http/http_server.h"

#include <algorithm>
#include <functional>
#include <utility>

#include <openssl/crypto.h>

#include "base/try.h"
#include "service/errors.h"
#include "service/time_units.h"

namespace beachdb::server {
namespace {

// The poller identifies each socket by a numeric tag. The tag of a listening socket is this value
// plus the listener's index.
constexpr std::uint64_t kHttpListenerTag = std::uint64_t{1} << 63;
constexpr std::size_t kHttpReadThreads = 2;

HttpResponse CertificateRefusal(const Error& reason) {
  return HttpError(403, "this path requires a client certificate that tls-client-ca has signed: " +
                            reason.message());
}

void TakeToken(std::string_view token, HttpRequest& request) {
  std::string& path = request.path;
  const std::size_t end = 1 + token.size();
  request.has_token = !token.empty() && path.size() > end && path[end] == '/' &&
                      CRYPTO_memcmp(&path[1], token.data(), token.size()) == 0;
  if (request.has_token) path.erase(0, end);
}

}  // namespace

Status HttpServer::Start(std::vector<std::unique_ptr<net::Listener>> listeners,
                         std::optional<net::TlsContext> tls, std::string token) {
  if (listeners.empty()) return OkStatus();
  listeners_ = std::move(listeners);
  tls_ = std::move(tls);
  token_ = std::move(token);
  ASSIGN_OR_RETURN(poller_, network_.NewPoller());
  RETURN_IF_ERROR(WatchListeners({.read = true}));
  const auto run = std::bind_front(&HttpServer::RunJob, this);
  RETURN_IF_ERROR(read_pool_.emplace(network_, run).Start("beachd-http-get", kHttpReadThreads));
  RETURN_IF_ERROR(monitor_pool_.emplace(network_, run).Start("beachd-http-mon", 1));
  RETURN_IF_ERROR(inspect_pool_.emplace(network_, run).Start("beachd-http-ins", 1));
  password_pool_.emplace(network_, std::bind_front(&HttpServer::CheckPassword, this));
  RETURN_IF_ERROR(password_pool_->Start("beachd-http-pw", 1));
  ASSIGN_OR_RETURN(thread_, network_.Start("beachd-http", [this] { Run(); }));
  return OkStatus();
}

void HttpServer::Stop() {
  stopping_ = true;
  if (thread_ != nullptr) poller_->Wake();
  thread_.reset();
  listeners_.clear();
  connections_.clear();
  password_pool_.reset();  // This pool adds jobs to the others, so it must stop first.
  monitor_pool_.reset();
  read_pool_.reset();
  inspect_pool_.reset();
}

// ---- the event thread ---------------------------------------------------------------------------

void HttpServer::Run() {
  while (!stopping_) {
    const std::uint64_t now = context_.clock.MonotonicNanos();
    if (now >= sweep_at_) Sweep(now);
    for (const net::Poller::Ready& ready : poller_->Wait(sweep_at_ - std::min(sweep_at_, now))) {
      if (ready.tag >= kHttpListenerTag) {
        Accept(*listeners_[ready.tag - kHttpListenerTag]);
      } else if (connections_.contains(ready.tag)) {
        Advance(ready.tag);
      }
    }
    AnswerFinishedJobs();
  }
}

Status HttpServer::WatchListeners(net::Interest interest) {
  for (std::size_t i = 0; i < listeners_.size(); ++i)
    RETURN_IF_ERROR(poller_->Watch(listeners_[i]->descriptor(), kHttpListenerTag + i, interest));
  return OkStatus();
}

// Accepts only one connection per event loop iteration. At the connection limit, each new
// connection evicts an old one, so accepting a burst at once could evict a connection before its
// request has been read.
void HttpServer::Accept(net::Listener& listener) {
  Result<std::unique_ptr<net::Stream>> stream = listener.Accept();
  if (!stream.ok()) {
    context_.logger.Warning(stream.error().message() +
                            "; accepting new HTTP connections is paused briefly");
    accepts_paused_ = WatchListeners({}).ok();
    return;
  }
  if (*stream == nullptr) return;
  if (tls_) stream = tls_->Accept(*std::move(stream), net::UntrustedClient::kAdmit);
  if (!stream.ok()) return context_.logger.Warning(stream.error().message());
  if (connections_.size() >= site_.ConnectionsMax()) CloseLeastActive();
  connections_.try_emplace(++last_id_, site_, context_, *std::move(stream));
  Advance(last_id_);
}

void HttpServer::CloseLeastActive() {
  const auto rank = [](const auto& entry) {
    return std::pair(entry.second.job() != nullptr, entry.second.active_at());
  };
  connections_.erase(
      std::min_element(connections_.begin(), connections_.end(),
                       [&](const auto& a, const auto& b) { return rank(a) < rank(b); }));
}

void HttpServer::Advance(std::uint64_t id) {
  HttpConnection& connection = connections_.at(id);
  if (const HttpJobRef job = connection.Advance()) Dispatch(id, connection, job);
  Settle(id);
}

void HttpServer::Settle(std::uint64_t id) {
  HttpConnection& connection = connections_.at(id);
  sweep_at_ = std::min(sweep_at_, connection.due());
  // Destroy the connection if it has closed or cannot be watched. A connection whose request is
  // still in a thread pool is kept until that request has been answered.
  if (!connection.Watch(*poller_, id) && connection.job() == nullptr) connections_.erase(id);
}

void HttpServer::Dispatch(std::uint64_t id, HttpConnection& connection, const HttpJobRef& job) {
  TakeToken(token_, job->request);
  const HttpRequest& request = job->request;
  if (!database_open_ && request.path != "/health")
    return connection.Answer(HttpError(503, "the server is starting: it is opening its database"));
  const bool probe = request.path == "/health" || request.path == "/ready";
  if (const Status trusted = connection.CheckPeer(); !trusted.ok() && !probe)
    return connection.Answer(CertificateRefusal(trusted.error()));
  if (std::optional<HttpResponse> response = site_.RespondAtOnce(request))
    return connection.Answer(*std::move(response));
  if (!CanQueue(*job))
    return connection.Answer(HttpError(503, "too many HTTP requests are waiting: try again later"));
  ++waiting_jobs_;
  job->connection = id;
  const bool needs_hash = !request.authorization.empty() && !connection.HasVerified(request);
  (needs_hash ? *password_pool_ : PoolFor(request)).Add(job);
}

// Returns whether the job may be queued in a thread pool. At most half of the maximum number of
// connections may be waiting for a pool, and a single client may take at most half of those places.
bool HttpServer::CanQueue(const HttpJob& job) const {
  const std::uint64_t slots = site_.ConnectionsMax() / 2;
  if (waiting_jobs_ < slots / 2) return true;
  std::uint64_t own = 0;  // this client's jobs, including the new one
  for (const auto& [id, connection] : connections_) {
    if (connection.job() != nullptr && connection.job()->host() == job.host()) ++own;
  }
  return waiting_jobs_ < slots && own <= slots / 2;
}

void HttpServer::AnswerFinishedJobs() {
  std::vector<HttpJobRef> finished;
  {
    MutexLock lock(mu_);
    finished.swap(finished_);
  }
  for (const HttpJobRef& job : finished) {
    const auto found = connections_.find(job->connection);
    // Skip a job whose request has already timed out.
    if (found == connections_.end() || found->second.job() != job) continue;
    --waiting_jobs_;
    // Check the client's certificate again, because a reload of the configuration may have revoked
    // it while the request was queued.
    const Status trusted = found->second.CheckPeer();
    found->second.Answer(trusted.ok() ? std::move(job->response)
                                      : CertificateRefusal(trusted.error()));
    Settle(job->connection);
  }
}

void HttpServer::Sweep(std::uint64_t now) {
  sweep_at_ = now + service::kSecond;
  if (accepts_paused_) accepts_paused_ = !WatchListeners({.read = true}).ok();
  for (auto next = connections_.begin(); next != connections_.end();) {
    const auto current = next++;
    HttpConnection& connection = current->second;
    if (connection.due() > now) {
      sweep_at_ = std::min(sweep_at_, connection.due());
    } else if (const HttpJobRef job = connection.job()) {
      password_pool_->Cancel(job);
      PoolFor(job->request).Cancel(job);
      --waiting_jobs_;
      context_.deadlines_passed.Add();
      connection.Answer(HttpError(503, service::TryAgain("the deadline has passed").ToString()));
      Settle(current->first);
    } else {
      connections_.erase(current);
    }
  }
}

// ---- the pools ----------------------------------------------------------------------------------

HttpPool& HttpServer::PoolFor(const HttpRequest& request) {
  const HttpWork work = site_.WorkOf(request);
  if (work == HttpWork::kInspect) return *inspect_pool_;
  return work == HttpWork::kRead ? *read_pool_ : *monitor_pool_;
}

// Verifies the credentials of a request, and then passes the job to the pool that will answer it.
// That pool logs in again, but cheaply, because the Users class caches a correct password.
void HttpServer::CheckPassword(const HttpJobRef& job) {
  if (std::optional<HttpResponse> refusal = site_.CheckLogin(job->request))
    return Finish(job, *std::move(refusal));
  PoolFor(job->request).Add(job);
}

void HttpServer::RunJob(const HttpJobRef& job) { Finish(job, site_.Serve(job->request)); }

void HttpServer::Finish(const HttpJobRef& job, HttpResponse response) {
  job->response = std::move(response);
  {
    MutexLock lock(mu_);
    finished_.push_back(job);
  }
  poller_->Wake();
}

}  // namespace beachdb::server
