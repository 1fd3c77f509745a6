#include "daemon/sentinel_server.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/try.h"
#include "service/errors.h"
#include "service/time_units.h"

namespace beachdb::server {
namespace {

// The poller's tag of a listening socket is this value plus the listener's index.
constexpr std::uint64_t kSentinelListenerTag = std::uint64_t{1} << 63;
constexpr std::uint64_t kSentinelRefreshInterval = 10 * service::kMillisecond;

// Sends as much of the refusal as is possible without blocking. A failure is ignored, because the
// connection is closed in any case.
void SendSentinelRefusal(net::Stream& stream) {
  for (std::string_view rest = "-ERR max number of clients reached\r\n"; !rest.empty();) {
    const Result<std::size_t> taken = stream.Write(rest);
    if (!taken.ok() || *taken == 0) return;
    rest.remove_prefix(*taken);
  }
}

}  // namespace

Status SentinelServer::Start(std::vector<std::unique_ptr<net::Listener>> listeners,
                             std::optional<net::TlsContext> tls) {
  if (listeners.empty()) return OkStatus();
  if (service_.cluster == nullptr)
    return service::InvalidArgument(
        "sentinel-port needs a cluster: set cluster to auto, init or join");
  listeners_ = std::move(listeners);
  tls_ = std::move(tls);
  ReplacePassword(service_.settings.sentinel_password_hash);
  ASSIGN_OR_RETURN(poller_, network_.NewPoller());
  RETURN_IF_ERROR(WatchListeners({.read = true}));
  RETURN_IF_ERROR(logins_.emplace(network_, users_, [this] { poller_->Wake(); }).Start());
  ASSIGN_OR_RETURN(thread_, network_.Start("beachd-sentinel", [this] { Run(); }));
  return OkStatus();
}

void SentinelServer::ReplacePassword(const std::string& hash) {
  std::vector<service::User> users;
  if (!hash.empty()) users.push_back({.name = "default", .password_hash = hash});
  users_.Replace(users);
}

void SentinelServer::Stop() {
  stopping_ = true;
  if (thread_ != nullptr) poller_->Wake();
  thread_.reset();
  listeners_.clear();
  connections_.clear();
  logins_.reset();
}

void SentinelServer::Run() {
  FollowMaster();
  while (!stopping_) {
    const auto events = poller_->Wait(kSentinelRefreshInterval);
    FollowMaster();
    for (const net::Poller::Ready& ready : events) {
      if (ready.tag >= kSentinelListenerTag) {
        Accept(*listeners_[ready.tag - kSentinelListenerTag]);
      } else if (const auto found = connections_.find(ready.tag); found != connections_.end()) {
        Advance(found);
      }
    }
    FinishLogins();
    Sweep();
  }
  // A leader transfers leadership when it stops, and its subscribers should learn the result.
  FollowMaster();
}

Status SentinelServer::WatchListeners(net::Interest interest) {
  for (std::size_t i = 0; i < listeners_.size(); ++i) {
    RETURN_IF_ERROR(
        poller_->Watch(listeners_[i]->descriptor(), kSentinelListenerTag + i, interest));
  }
  return OkStatus();
}

// Accepts one connection per event loop iteration, so that a burst cannot evict a new connection
// before its request has been read.
void SentinelServer::Accept(net::Listener& listener) {
  Result<std::unique_ptr<net::Stream>> stream = listener.Accept();
  if (!stream.ok()) {
    service_.logger.Warning(stream.error().message() +
                            "; accepting new Sentinel connections is paused briefly");
    accepts_paused_ = WatchListeners({}).ok();
    return;
  }
  if (*stream == nullptr) return;
  if (connections_.size() >= service_.SentinelConnectionsMax() && !Evict()) {
    service_.metrics.connections_refused.Add();
    if (!tls_) SendSentinelRefusal(**stream);
    return;
  }
  if (tls_) stream = tls_->Accept(*std::move(stream));
  if (!stream.ok()) return service_.logger.Warning(stream.error().message());
  const std::uint64_t id = ++last_id_;
  SentinelSession session(service_, view_, users_, id);
  Advance(connections_.try_emplace(id, service_, *std::move(stream), std::move(session)).first);
}

bool SentinelServer::Evict() {
  const auto rank = [](const Connections::value_type& entry) {
    const SentinelSession& session = entry.second.session();
    return std::tuple(session.logged_in(), session.subscribed(), entry.second.active_at());
  };
  const auto victim =
      std::min_element(connections_.begin(), connections_.end(),
                       [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
  if (victim == connections_.end()) return false;
  if (victim->second.session().logged_in() && victim->second.session().subscribed()) return false;
  Close(victim);
  return true;
}

void SentinelServer::Advance(Connections::iterator connection) {
  if (std::optional<SentinelLogin> login = connection->second.Advance())
    logins_->Add(connection->second.peer(), connection->first, *std::move(login));
  Settle(connection);
}

void SentinelServer::Settle(Connections::iterator connection) {
  if (!connection->second.Watch(*poller_, connection->first)) Close(connection);
}

void SentinelServer::Close(Connections::iterator connection) {
  logins_->Cancel(connection->first);
  connections_.erase(connection);
}

void SentinelServer::FollowMaster() {
  const std::vector<SentinelEvent> events = view_.Refresh();
  if (events.empty()) return;
  for (auto next = connections_.begin(); next != connections_.end();) {
    const auto connection = next++;
    for (const SentinelEvent& event : events)
      connection->second.Publish(event.channel, event.message);
    Settle(connection);
  }
}

void SentinelServer::FinishLogins() {
  for (SentinelLogins::Verdict& verdict : logins_->TakeResults()) {
    const auto connection = connections_.find(verdict.connection);
    if (connection == connections_.end()) continue;
    connection->second.FinishLogin(std::move(verdict.user));
    Settle(connection);
  }
}

void SentinelServer::Sweep() {
  const std::uint64_t now = service_.clock.MonotonicNanos();
  if (now < sweep_at_) return;
  sweep_at_ = now + service::kSecond;
  if (accepts_paused_) accepts_paused_ = !WatchListeners({.read = true}).ok();
  for (auto next = connections_.begin(); next != connections_.end();) {
    const auto connection = next++;
    if (connection->second.HasTimedOut(now)) Close(connection);
  }
}

void SentinelLogins::Add(std::string_view peer, std::uint64_t connection, SentinelLogin login) {
  pool_.Add(std::make_shared<Check>(Check{std::string(peer), connection, std::move(login)}));
}

void SentinelLogins::Cancel(std::uint64_t connection) {
  pool_.CancelIf([&](const Check& check) { return check.connection == connection; });
}

std::vector<SentinelLogins::Verdict> SentinelLogins::TakeResults() {
  MutexLock lock(mu_);
  return std::exchange(results_, {});
}

void SentinelLogins::Verify(const Check& check) {
  service::UserRef user = users_.Verify(check.login.user, check.login.password);
  {
    MutexLock lock(mu_);
    results_.push_back({check.connection, std::move(user)});
  }
  on_result_();
}

}  // namespace beachdb::server
