#include "http/http_connection.h"

#include <array>
#include <ctime>
#include <string_view>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "service/time_units.h"

namespace beachdb::server {
namespace {

constexpr int kHttpFailedLoginsMax = 10;
// Limits the bytes sent to one client per event loop iteration, so that a large response cannot
// starve other connections.
constexpr std::size_t kHttpWriteBytesMax = 256u << 10;

std::string_view ReasonPhrase(unsigned status) {
  constexpr std::pair<unsigned, std::string_view> kPhrases[] = {{200, "OK"},
                                                                {302, "Found"},
                                                                {304, "Not Modified"},
                                                                {400, "Bad Request"},
                                                                {401, "Unauthorized"},
                                                                {403, "Forbidden"},
                                                                {404, "Not Found"},
                                                                {405, "Method Not Allowed"},
                                                                {503, "Service Unavailable"}};
  for (const auto& [code, phrase] : kPhrases) {
    if (code == status) return phrase;
  }
  return "Internal Server Error";
}

std::string ResponseHead(const HttpResponse& response, bool keep_alive, std::uint64_t wall_micros) {
  const std::string length = response.status == 304
                                 ? ""
                                 : fmt::format("Content-Length: {}\r\n", response.content().size());
  std::string head = fmt::format(
      "HTTP/1.1 {} {}\r\nDate: {:%a, %d %b %Y %T} GMT\r\nConnection: {}\r\nContent-Type: {}\r\n"
      "{}X-Content-Type-Options: nosniff\r\nCache-Control: {}\r\n",
      response.status, ReasonPhrase(response.status),
      fmt::gmtime(static_cast<std::time_t>(wall_micros / 1'000'000)),
      keep_alive ? "keep-alive" : "close", response.type, length,
      response.etag.empty() ? "no-store" : "no-cache");
  if (!response.etag.empty()) head += fmt::format("ETag: {}\r\n", response.etag);
  if (response.status == 405) head += "Allow: GET, HEAD\r\n";
  return head + response.headers + "\r\n";
}

}  // namespace

HttpConnection::HttpConnection(const HttpSite& site, const HttpContext& context,
                               std::unique_ptr<net::Stream> stream)
    : site_(site),
      context_(context),
      stream_(std::move(stream)),
      peer_(stream_->peer()),
      charge_(context.memory),
      active_at_(context.clock.MonotonicNanos()) {}

void HttpConnection::Enter(Phase phase) {
  phase_ = phase;
  active_at_ = context_.clock.MonotonicNanos();
}

HttpJobRef HttpConnection::Advance() {
  if (phase_ == Phase::kWaiting || phase_ == Phase::kClosed) return nullptr;
  if (phase_ == Phase::kWriting) {
    Send();
    return nullptr;
  }
  if (!has_unparsed_input_) Receive();
  if (phase_ == Phase::kReading && std::exchange(has_unparsed_input_, false)) Parse();
  return job_;
}

void HttpConnection::Receive() {
  std::array<char, net::Stream::kReadMin> bytes;
  const Result<std::size_t> got = stream_->Read(bytes);
  if (!got.ok()) {
    if (got.error().code() != Code::kShutDown)
      context_.logger.Log(LogLevel::kDebug, peer_ + ": " + got.error().message());
    return Enter(Phase::kClosed);
  }
  if (phase_ != Phase::kReading || *got == 0) return;
  if (input_.size() + *got > service::Budget::kSmall &&
      context_.memory.left() < input_.size() + *got) {
    keep_alive_ = false;
    const Error refusal = charge_.Refusal(charge_.bytes() + input_.size() + *got);
    return Answer(HttpError(refusal.code() == Code::kBusy ? 503 : 413, refusal.ToString()));
  }
  input_.append(bytes.data(), *got);
  has_unparsed_input_ = true;
}

void HttpConnection::Parse() {
  const std::size_t available = parser_.memory_usage() + input_.size();
  Result<std::optional<HttpParser::Parsed>> parsed = parser_.Parse(input_);
  if (!parsed.ok()) {
    context_.protocol_errors.Add();
    keep_alive_ = false;
    return Answer(HttpError(400, parsed.error().message()));
  }
  std::optional<HttpParser::Parsed>& complete = *parsed;
  if (!complete) return;
  Enter(Phase::kWaiting);
  keep_alive_ = complete->keep_alive;
  job_ = std::make_shared<HttpJob>(std::move(complete->request), context_.memory);
  job_->charge.Set(available - input_.size());
  job_->request.peer = peer_;
  job_->request.deadline = active_at_ + context_.deadline;
  if (CheckPeer().ok()) job_->request.certified_name = stream_->certified_name();
  input_.shrink_to_fit();
}

void HttpConnection::NoteLogin(unsigned status) {
  const HttpRequest& request = job_->request;
  if (request.authorization.empty() || site_.IsPublic(request.path)) return;
  if (status == 401 && ++failed_logins_ >= kHttpFailedLoginsMax) keep_alive_ = false;
  // Remember the credentials if the response proves that they are valid, so that the next request
  // can skip the password check. Only 200 and 404 prove that, because other statuses can be
  // returned before the password is checked.
  verified_authorization_ = status == 200 || status == 404 ? request.authorization : "";
}

void HttpConnection::Answer(HttpResponse response) {
  if (job_ != nullptr) {
    NoteLogin(response.status);
    site_.AddHeaders(job_->request, response);
  }
  head_ = ResponseHead(response, keep_alive_, context_.clock.WallMicros());
  if (job_ != nullptr && job_->request.method == "HEAD") response = {};
  // Append a small body to the headers, so that the whole response needs only one write.
  if (response.content().size() <= service::Budget::kSmall)
    head_ += std::exchange(response, {}).content();
  response_ = std::move(response);
  job_.reset();
  sent_ = 0;
  Enter(Phase::kWriting);
  Send();
}

void HttpConnection::Send() {
  const std::string_view rest = sent_ < head_.size()
                                    ? std::string_view(head_).substr(sent_)
                                    : response_.content().substr(sent_ - head_.size());
  const Result<std::size_t> taken = stream_->Write(rest.substr(0, kHttpWriteBytesMax));
  if (!taken.ok()) return Enter(Phase::kClosed);
  if (*taken > 0) Enter(Phase::kWriting);
  sent_ += *taken;
  if (sent_ < head_.size() + response_.content().size()) return;
  std::string().swap(head_);
  std::string().swap(response_.body);
  response_.charge.reset();
  has_unparsed_input_ = keep_alive_ && !input_.empty();
  // If the connection is to be closed, shut down only the sending side for now. Closing a socket
  // that has unread input resets it, and the client could lose the response.
  if (!keep_alive_) stream_->EndWriting();
  Enter(keep_alive_ ? Phase::kReading : Phase::kLingering);
}

std::size_t HttpConnection::HeldBytes() const {
  return sizeof *this + input_.capacity() + parser_.memory_usage() + head_.capacity() +
         verified_authorization_.capacity() +
         (response_.charge == nullptr ? response_.body.capacity() : 0);
}

bool HttpConnection::Watch(net::Poller& poller, std::uint64_t tag) {
  if (phase_ == Phase::kClosed) return false;
  charge_.Set(HeldBytes());
  // If another request is already buffered, wait for the socket to be writable before parsing it.
  // This lets other connections run between a client's pipelined requests.
  const net::Interest interest{
      .read = (phase_ == Phase::kReading && !has_unparsed_input_) || phase_ == Phase::kLingering,
      .write =
          phase_ == Phase::kWriting || has_unparsed_input_ || stream_->handshake_wants_to_write()};
  if (interest == std::exchange(interest_, interest)) return true;
  const Status watched = poller.Watch(stream_->descriptor(), tag, interest);
  if (!watched.ok()) context_.logger.Warning(peer_ + ": " + watched.error().message());
  return watched.ok();
}

std::uint64_t HttpConnection::due() const {
  if (job_ != nullptr) return job_->request.deadline;
  return active_at_ +
         (phase_ == Phase::kLingering ? service::kSecond : std::uint64_t{context_.stall_timeout});
}

}  // namespace beachdb::server
