#include "daemon/sentinel_connection.h"

#include <array>
#include <cstddef>
#include <utility>

#include "service/errors.h"

namespace beachdb::server {
namespace {

constexpr std::size_t kSentinelRequestBytesMax = 4u << 10;
constexpr std::size_t kSentinelRepliesBytesMax = 16u << 10;
constexpr std::size_t kSentinelMessagesBytesMax = 64u << 10;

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

}  // namespace beachdb::server
