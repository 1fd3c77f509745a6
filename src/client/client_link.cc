#include "client/client_link.h"

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/answer.h"
#include "protocol/frame.h"

namespace beachdb {
namespace {

constexpr std::uint64_t kMs = 1'000'000;  // one millisecond, in nanoseconds
constexpr std::uint64_t kConnectMsMax = 10'000;
// The connection timeout if there are other nodes to try.
constexpr std::uint64_t kNodeConnectMsMax = 2000;
// With several addresses, a request without a timeout is retried for this long.
constexpr std::uint64_t kFailoverMsMax = 30'000;
// The client waits this much longer than a request's deadline before it gives up, so that the
// server's own timeout error has time to arrive.
constexpr std::uint64_t kGraceMs = 1000;
// If the peer is not a beachd and replies with text, the client reads up to this many bytes of that
// text and quotes them in its error.
constexpr std::size_t kTextLineMax = 100;

// The error that beachd sends when it has too many clients. It is encoded in RESP, because the
// server sends it before it knows the client's protocol. It is the only RESP reply that a native
// client can receive from beachd.
constexpr std::string_view kTooManyClients = "-ERR max number of clients reached";

// Returns the first frames to send on a new connection. They are designed to fail quickly, and
// without running any command, if the peer turns out to be Redis.
//
// Redis treats unknown bytes as an inline command, and looks for its line ending only up to the
// first zero byte. The first frame must therefore contain a newline before any zero byte, so its
// header is made to start with BE AC 01 01 0A. The second 01 is the flag "buffered", which has no
// effect on ECHO. The 0A is the payload length of 10, which is also the newline character. Redis
// answers that line with an error at once, and never parses the rest, which includes the password.
std::string Greeting(const ClientOptions& options) {
  std::string bytes;
  std::uint32_t id = 0;
  const auto add = [&](const Client::Words& words) {
    ++id;
    protocol::AppendRequestFrame(bytes, {words, id, options.deadline_ms, /*buffered=*/id == 1});
  };
  add({"ECHO", "ping"});
  if (!options.password.empty()) add({"AUTH", options.user, options.password});
  add({"SELECT", std::to_string(options.database)});
  return bytes;
}

// Returns the error for a peer that sent `text` where a frame should start.
Error NotAFrame(std::string_view text) {
  const std::string line = EscapeBytes(text.substr(0, text.find('\r')), kTextLineMax);
  if (text.starts_with(kTooManyClients))
    return {Code::kBusy, "the server refused the connection: " + line.substr(1)};
  const char* const peer = text.starts_with('-') ? "a Redis or Valkey server" : "an HTTP server";
  return {Code::kNotSupported,
          fmt::format(
              "the peer is {}, which does not speak the native protocol of beachd; connect to the "
              "port of a beachd (it said: {})",
              peer, line)};
}

// Returns whether the answer is a TRYAGAIN or UNKNOWN error that another node might not give: the
// node is stopping, has no leader, serves no data, or could not finish the request in time. The
// protocol has no separate codes for these causes, so the message identifies them.
bool SaysNodeIsUnavailable(const Answer& answer) {
  if (answer.status.ok()) return false;
  const Error& error = answer.status.error();
  if (error.code() != Code::kBusy && !error.message().starts_with("UNKNOWN")) return false;
  const auto mentions = [&](std::string_view cause) {
    return error.message().find(cause) != std::string::npos;
  };
  return mentions("stopping") || mentions("leader") || mentions("another node") ||
         mentions("deadline");
}

}  // namespace

ClientLink::ClientLink(std::vector<net::Address> addresses, const ClientOptions& options)
    : addresses_(std::move(addresses)),
      options_(options),
      network_(options.network != nullptr ? *options.network : net::PosixNetwork()) {}

void ClientLink::Disconnect() {
  stream_.reset();
  current_ = (current_ + 1) % addresses_.size();
}

Status ClientLink::Connect() {
  if (stream_) {
    if (std::string unexpected; stream_->Poll(unexpected).ok() && unexpected.empty())
      return OkStatus();
    Disconnect();
  }
  Status rejected;  // the first error that waiting cannot fix, such as a wrong password
  std::string causes;
  for (std::size_t tried = 0; tried < addresses_.size(); ++tried) {
    const Status connected = ConnectToCurrent();
    if (connected.ok()) return connected;
    Disconnect();
    if (!has_several_nodes()) return connected;
    if (rejected.ok() && connected.error().code() != Code::kBusy) rejected = connected;
    causes += (tried == 0 ? "" : "; ") + connected.error().message();
  }
  RETURN_IF_ERROR(rejected);
  return Error(Code::kBusy, "no node is available: " + causes);
}

Status ClientLink::ConnectToCurrent() {
  std::optional<net::TlsContext> tls;
  if (options_.tls) {
    ASSIGN_OR_RETURN(
        tls, net::TlsContext::ForClient({options_.tls_cert, options_.tls_key, options_.tls_ca}));
  }
  const std::uint64_t timeout_ms = has_several_nodes() ? kNodeConnectMsMax : kConnectMsMax;
  auto stream =
      net::BlockingStream::Connect(network_, address(), tls ? &*tls : nullptr, timeout_ms * kMs);
  if (!stream.ok()) return Error(Code::kBusy, stream.error().message());
  stream_ = *std::move(stream);
  ++connections_;

  greeted_ = false;
  Status greeted = Greet();
  greeted_ = greeted.ok();
  return greeted;
}

Status ClientLink::Greet() {
  std::vector<Answer> answers;
  std::uint64_t timeout_ms = options_.deadline_ms != 0 ? options_.deadline_ms : kConnectMsMax;
  if (has_several_nodes()) timeout_ms = std::min(timeout_ms, kNodeConnectMsMax);
  const Status done =
      Transfer(Greeting(options_), options_.password.empty() ? 2 : 3, timeout_ms, answers);
  // Check the answers to AUTH and SELECT. The first answer, to ECHO, is ignored, because a server
  // that requires a login refuses ECHO.
  for (std::size_t i = 1; i < answers.size(); ++i) {
    const Status& status = answers[i].status;
    if (Client::IsUnknown(status)) return Error(Code::kBusy, status.error().message());
    // ACL rules may forbid SELECT, but a new connection already uses database 0.
    if (!status.ok() && options_.database == 0 && status.error().message().starts_with("NOPERM"))
      continue;
    RETURN_IF_ERROR(status);
  }
  if (done.ok()) return done;
  const Error& error = done.error();
  if (error.code() == Code::kNotSupported) return error.WithContext(address().ToString() + ": ");
  const bool may_want_tls = !options_.tls && error.code() != Code::kBusy;
  return Error(Code::kBusy,
               "no answer from " + address().ToString() + ": " + error.message() +
                   (may_want_tls ? " (does it want TLS, or is it the HTTP port?)" : ""));
}

Status ClientLink::Transfer(std::string_view unsent, std::size_t count, std::uint64_t timeout_ms,
                            std::vector<Answer>& answers) {
  std::string received;
  for (std::size_t at = 0; answers.size() < count;) {
    const std::string_view rest = std::string_view(received).substr(at);
    const bool is_text = !greeted_ && (rest.starts_with('-') || rest.starts_with('H'));
    if (is_text && (rest.find('\n') != std::string_view::npos || rest.size() > kTextLineMax))
      return NotAFrame(rest);
    // If the peer is sending text instead of a frame, decode an empty string. That reports an
    // incomplete frame, so the loop keeps reading until the line of text is complete.
    ASSIGN_OR_RETURN(const auto frame, protocol::DecodeFrame(is_text ? "" : rest, UINT32_MAX));
    if (!frame) {
      received.erase(0, std::exchange(at, 0));
      RETURN_IF_ERROR(stream_->Exchange(unsent, received, (timeout_ms + kGraceMs) * kMs));
      continue;
    }
    at += frame->size();
    ASSIGN_OR_RETURN(Answer answer, protocol::DecodeAnswer(frame->payload));
    // An error reply with request ID 0 means that the server could not parse a frame. It has run
    // none of the remaining requests, so they all get this error.
    if (frame->head.id == 0 && !answer.status.ok()) {
      answers.resize(count, answer);
      return answer.status;
    }
    if (frame->head.id != answers.size() + 1)
      return Error(Code::kIoError, "the server sent a reply out of order");
    answers.push_back(std::move(answer));
  }
  return OkStatus();
}

std::vector<Answer> ClientLink::Exchange(std::span<const Client::Words> requests,
                                         Durability durability) {
  return ExchangeWithin(options_.deadline_ms, requests, durability);
}

std::vector<Answer> ClientLink::ExchangeWithin(std::uint32_t deadline_ms,
                                               std::span<const Client::Words> requests,
                                               Durability durability) {
  std::string bytes;
  std::uint32_t id = 0;
  for (const Client::Words& words : requests) {
    protocol::AppendRequestFrame(bytes,
                                 {words, ++id, deadline_ms, durability == Durability::kBuffered});
  }
  std::vector<Answer> answers;
  const Status done =
      Transfer(bytes, requests.size(), deadline_ms != 0 ? deadline_ms : UINT32_MAX, answers);
  if (!done.ok()) {
    const Error lost(Code::kIoError,
                     "no answer from " + address().ToString() + ": " + done.error().message());
    answers.resize(requests.size(), {lost});
    Disconnect();
  } else if (has_several_nodes() &&
             std::any_of(answers.begin(), answers.end(), SaysNodeIsUnavailable)) {
    Disconnect();
  }
  return answers;
}

bool ClientLink::IsSafeToRetry(const Answer& answer, Effect effect) const {
  if (answer.status.ok()) return false;
  if (answer.status.error().code() == Code::kBusy) return true;
  return effect == Effect::kReads && !stream_ && Client::IsUnknown(answer.status);
}

Answer ClientLink::Ask(const Client::Words& words, Effect effect, Durability durability) {
  if (has_several_nodes()) return AskAnyNode(words, effect, durability);
  for (int attempt = 0;; ++attempt) {
    Answer answer{Connect()};
    if (answer.status.ok()) answer = std::move(Exchange({&words, 1}, durability).front());
    if (attempt >= options_.retries || !IsSafeToRetry(answer, effect)) return answer;
    network_.clock().SleepNanos((20 * kMs) << std::min(attempt, 6));
  }
}

Answer ClientLink::AskAnyNode(const Client::Words& words, Effect effect, Durability durability) {
  Clock& clock = network_.clock();
  const bool has_timeout = options_.deadline_ms != 0;
  const bool may_retry = options_.retries > 0;
  const std::uint64_t until =
      clock.MonotonicNanos() + (has_timeout ? options_.deadline_ms : kFailoverMsMax) * kMs;
  const auto remaining_ms = [&] { return (until - std::min(until, clock.MonotonicNanos())) / kMs; };
  for (int attempt = 0;; ++attempt) {
    Answer answer{Connect()};
    if (answer.status.ok() && clock.MonotonicNanos() >= until)
      return {Error(Code::kBusy, "the timeout passed while the client was connecting to a node")};
    if (answer.status.ok()) {
      // The first attempt of a read gets half of the time, so that another node can still answer if
      // this one hangs.
      const bool keep_half = may_retry && attempt == 0 && effect == Effect::kReads;
      const auto limit_ms = static_cast<std::uint32_t>(
          std::max<std::uint64_t>(remaining_ms() / (keep_half ? 2 : 1), 1));
      answer = std::move(ExchangeWithin(has_timeout ? limit_ms : 0, {&words, 1}, durability)[0]);
    }
    // The delay stays short, because it adds to the duration of a failover.
    const std::uint64_t delay_ms = std::uint64_t{5} << std::min(attempt, 4);
    if (!may_retry || !IsSafeToRetry(answer, effect) || remaining_ms() <= delay_ms) return answer;
    clock.SleepNanos(delay_ms * kMs);
  }
}

}  // namespace beachdb
