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

}  // namespace

ClientLink::ClientLink(net::Address address, const ClientOptions& options)
    : address_(std::move(address)),
      options_(options),
      network_(options.network != nullptr ? *options.network : net::PosixNetwork()) {}

Status ClientLink::Connect() {
  if (std::string unexpected; stream_ && stream_->Poll(unexpected).ok() && unexpected.empty())
    return OkStatus();
  stream_.reset();
  std::optional<net::TlsContext> tls;
  if (options_.tls) {
    ASSIGN_OR_RETURN(
        tls, net::TlsContext::ForClient({options_.tls_cert, options_.tls_key, options_.tls_ca}));
  }
  auto stream =
      net::BlockingStream::Connect(network_, address_, tls ? &*tls : nullptr, kConnectMsMax * kMs);
  if (!stream.ok()) return Error(Code::kBusy, stream.error().message());
  stream_ = *std::move(stream);
  ++connections_;

  greeted_ = false;
  Status greeted = Greet();
  greeted_ = greeted.ok();
  if (!greeted_) stream_.reset();
  return greeted;
}

Status ClientLink::Greet() {
  std::vector<Answer> answers;
  const Status done = Transfer(Greeting(options_), options_.password.empty() ? 2 : 3, answers);
  // Check the answers to AUTH and SELECT. The first answer, to ECHO, is ignored, because a server
  // that requires a login refuses ECHO.
  for (std::size_t i = 1; i < answers.size(); ++i) {
    const Status& status = answers[i].status;
    if (Client::IsUnknown(status)) return Error(Code::kBusy, status.error().message());
    RETURN_IF_ERROR(status);
  }
  if (done.ok()) return done;
  const Error& error = done.error();
  if (error.code() == Code::kNotSupported) return error.WithContext(address_.ToString() + ": ");
  const bool may_want_tls = !options_.tls && error.code() != Code::kBusy;
  return Error(Code::kBusy,
               "no answer from " + address_.ToString() + ": " + error.message() +
                   (may_want_tls ? " (does it want TLS, or is it the HTTP port?)" : ""));
}

Status ClientLink::Transfer(std::string_view unsent, std::size_t count,
                            std::vector<Answer>& answers) {
  const std::uint64_t otherwise_ms = greeted_ ? UINT32_MAX : kConnectMsMax;
  const std::uint64_t timeout_ms =
      (options_.deadline_ms != 0 ? options_.deadline_ms : otherwise_ms) + kGraceMs;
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
      RETURN_IF_ERROR(stream_->Exchange(unsent, received, timeout_ms * kMs));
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
  std::string bytes;
  std::uint32_t id = 0;
  for (const Client::Words& words : requests) {
    protocol::AppendRequestFrame(
        bytes, {words, ++id, options_.deadline_ms, durability == Durability::kBuffered});
  }
  std::vector<Answer> answers;
  if (const Status done = Transfer(bytes, requests.size(), answers); !done.ok()) {
    stream_.reset();
    const Error lost(Code::kIoError,
                     "no answer from " + address_.ToString() + ": " + done.error().message());
    answers.resize(requests.size(), {lost});
  }
  return answers;
}

Answer ClientLink::Ask(const Client::Words& words, Effect effect, Durability durability) {
  for (int attempt = 0;; ++attempt) {
    Answer answer{Connect()};
    if (answer.status.ok()) answer = std::move(Exchange({&words, 1}, durability).front());
    if (answer.status.ok() || attempt >= options_.retries) return answer;
    const bool refused = answer.status.error().code() == Code::kBusy;
    if (!refused && (effect == Effect::kMayWrite || stream_ || !Client::IsUnknown(answer.status)))
      return answer;
    network_.clock().SleepNanos((20 * kMs) << std::min(attempt, 6));
  }
}

}  // namespace beachdb
