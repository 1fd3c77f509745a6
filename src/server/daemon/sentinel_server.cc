#include "daemon/sentinel_server.h"

#include <algorithm>
#include <array>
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

constexpr std::size_t kSentinelRequestBytesMax = 4u << 10;
constexpr std::size_t kSentinelRepliesBytesMax = 16u << 10;
constexpr std::size_t kSentinelMessagesBytesMax = 64u << 10;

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

SentinelConnection::SentinelConnection(service::Service& service,
                                       std::unique_ptr<net::Stream> stream, SentinelSession session)
    : service_(service),
      stream_(std::move(stream)),
      peer_(stream_->peer()),
      session_(std::move(session)),
      charge_(service.memory),
      accepted_at_(service.clock.MonotonicNanos()),
      active_at_(accepted_at_) {}

std::optional<SentinelLogin> SentinelConnection::Advance() {
  // A connection that waits for nothing is reported by the poller only if its socket has failed.
  if (awaits_login_ && interest_ == net::Interest()) closed_ = true;
  if (wants_input()) Receive();
  std::optional<SentinelLogin> login = RunRequests();
  Send();
  return login;
}

void SentinelConnection::Receive() {
  std::array<char, net::Stream::kReadMin> bytes;
  const Result<std::size_t> got = stream_->Read(bytes);
  if (!got.ok()) {
    if (got.error().code() != Code::kShutDown)
      service_.logger.Log(LogLevel::kDebug, peer_ + ": " + got.error().message());
    closed_ = true;
  } else if (*got > 0) {
    if (input_.empty()) active_at_ = service_.clock.MonotonicNanos();
    input_.append(bytes.data(), *got);
    has_unparsed_input_ = true;
  }
}

std::optional<SentinelLogin> SentinelConnection::RunRequests() {
  // A reload may have revoked the client's certificate.
  if (has_unparsed_input_ && !stream_->CheckPeer().ok()) closed_ = true;
  std::optional<SentinelLogin> login;
  std::string_view rest = input_;
  while (has_unparsed_input_ && !closed_ && !closing() && !awaits_login_ &&
         output_.size() < kSentinelRepliesBytesMax) {
    protocol::Request request;
    Result<std::size_t> size = parser_.Parse(rest, kSentinelRequestBytesMax, request);
    if (size.ok() && (*size == 0 ? rest.size() : *size) > kSentinelRequestBytesMax)
      size = service::InvalidArgument("the request is too large: the limit on this port is 4 KiB");
    if (!size.ok()) {
      service_.metrics.protocol_errors.Add();
      protocol::Reply(output_, protocol::Dialect::kResp2).Failure(size.error());
      broken_request_ = true;
      break;
    }
    rest.remove_prefix(*size);
    has_unparsed_input_ = *size > 0 && !rest.empty();
    if (*size == 0 || request.args.empty()) continue;
    active_at_ = service_.clock.MonotonicNanos();
    login = session_.Run(request.args, output_);
    awaits_login_ = login.has_value();
  }
  input_.erase(0, input_.size() - rest.size());
  if (input_.empty()) input_.shrink_to_fit();
  return login;
}

void SentinelConnection::Send() {
  if (closed_ || output_.empty()) return;
  const Result<std::size_t> taken = stream_->Write(output_);
  closed_ = !taken.ok();
  if (closed_ || *taken == 0) return;
  active_at_ = service_.clock.MonotonicNanos();
  output_.erase(0, *taken);
  if (output_.empty()) output_.shrink_to_fit();
}

void SentinelConnection::FinishLogin(service::UserRef user) {
  awaits_login_ = false;
  session_.FinishLogin(std::move(user), output_);
  Send();
}

void SentinelConnection::Publish(std::string_view channel, std::string_view message) {
  if (!session_.subscribed() || closing()) return;
  // Disconnect a subscriber that must not or cannot get the message. It then reconnects and asks
  // for the master, whereas it would not notice a dropped message.
  if (!session_.logged_in() || !stream_->CheckPeer().ok() ||
      output_.size() > kSentinelMessagesBytesMax) {
    closed_ = true;
    return;
  }
  session_.Publish(channel, message, output_);
  Send();
}

bool SentinelConnection::Watch(net::Poller& poller, std::uint64_t tag) {
  if (closed_ || (closing() && output_.empty())) return false;
  charge_.Set(sizeof *this + input_.capacity() + output_.capacity() + parser_.memory_usage());
  // Buffered requests wait for the socket to be writable, so that other connections run first.
  const net::Interest interest{.read = wants_input(),
                               .write = !output_.empty() || stream_->handshake_wants_to_write() ||
                                        (has_unparsed_input_ && !awaits_login_)};
  if (interest == std::exchange(interest_, interest)) return true;
  const Status watched = poller.Watch(stream_->descriptor(), tag, interest);
  if (!watched.ok()) service_.logger.Warning(peer_ + ": " + watched.error().message());
  return watched.ok();
}

bool SentinelConnection::HasTimedOut(std::uint64_t now) const {
  const service::Settings& settings = service_.settings;
  if (!session_.logged_in() || stream_->shaking_hands())
    return now - accepted_at_ >= settings.stall_timeout;
  if (!input_.empty() || !output_.empty()) return now - active_at_ >= settings.stall_timeout;
  return !session_.subscribed() && settings.idle_timeout != 0 &&
         now - active_at_ >= settings.idle_timeout;
}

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
