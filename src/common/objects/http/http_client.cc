#include "objects/http/http_client.h"

#include <algorithm>
#include <array>
#include <utility>

#include <curl/curl.h>
#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/strings.h"
#include "base/try.h"
#include "io/system_authorities.h"
#include "objects/ascii.h"

static_assert(LIBCURL_VERSION_NUM >= 0x075801, "libcurl before 7.88.1 is not supported");

namespace beachdb::objects {
namespace {

constexpr int kCancelPollMillis = 50;
constexpr std::size_t kReplyHeaderBytesMax = 64u << 10;
constexpr std::size_t kErrorBodyBytesMax = 64u << 10;
// The length that a reply announces is trusted up to this size, to allocate its body only once.
constexpr std::size_t kReservedBytesMax = 64u << 20;
constexpr long kTransferBufferBytes = 256L << 10;
constexpr long kStallBytesPerSecond = 1024;

// Collects a reply from the callbacks of libcurl.
class ReplyCollector {
 public:
  explicit ReplyCollector(const HttpRequest& request) : request_(request) {}

  static std::size_t OnHeader(const char* data, std::size_t /*one*/, std::size_t size, void* self) {
    return static_cast<ReplyCollector*>(self)->AddHeader({data, size}) ? size : 0;
  }
  static std::size_t OnBody(const char* data, std::size_t /*one*/, std::size_t size, void* self) {
    return static_cast<ReplyCollector*>(self)->AddBody({data, size}) ? size : 0;
  }

  // Returns whether a callback has ended the transfer, which libcurl reports as an error.
  bool has_stopped() const { return reply_.is_cut_off || header_bytes_ > kReplyHeaderBytesMax; }

  Result<HttpReply> Finish() {
    if (header_bytes_ > kReplyHeaderBytesMax) {
      return Error(Code::kIoError, "the headers of the reply exceed the limit of " +
                                       FormatBytes(kReplyHeaderBytesMax));
    }
    // libcurl takes the end of the connection for the end of the reply in both of these cases.
    if (!headers_ended_ || reply_.status < 200) {
      return Error(Code::kIoError, "the connection ended within the headers of the reply");
    }
    if (request_.method == "GET" && succeeded() && reply_.Header("content-length").empty() &&
        AsciiLower(reply_.Header("transfer-encoding")) != "chunked") {
      return Error(Code::kIoError, "the reply does not state its length, so it may be incomplete");
    }
    return std::move(reply_);
  }

 private:
  bool succeeded() const { return reply_.status / 100 == 2; }

  bool AddHeader(std::string_view line) {
    header_bytes_ += line.size();
    if (header_bytes_ > kReplyHeaderBytesMax) return false;
    line = TrimBlanks(line);
    if (line.starts_with("HTTP/")) {
      // The final reply can follow "100 Continue", or the reply of a proxy.
      const std::string_view status = line.substr(line.find(' ') + 1, 3);
      reply_ = {.status = static_cast<int>(ParseNumber<std::uint64_t>(status).value_or(0))};
      headers_ended_ = false;
    } else if (line.empty()) {
      headers_ended_ = true;
    } else if (const std::size_t colon = line.find(':'); colon != std::string_view::npos) {
      reply_.headers[AsciiLower(line.substr(0, colon))] = TrimBlanks(line.substr(colon + 1));
    }
    return true;
  }

  bool AddBody(std::string_view bytes) {
    if (reply_.status == 200 && reply_.Header("content-range").empty()) {
      const std::size_t unwanted =
          std::min<std::uint64_t>(request_.range_offset - dropped_bytes_, bytes.size());
      bytes.remove_prefix(unwanted);
      dropped_bytes_ += unwanted;
    }
    const std::size_t limit = succeeded() ? request_.reply_bytes_max : kErrorBodyBytesMax;
    if (reply_.body.empty()) {
      const std::size_t announced =
          ParseNumber<std::uint64_t>(reply_.Header("content-length")).value_or(0);
      reply_.body.reserve(std::min({announced, limit, kReservedBytesMax}));
    }
    const std::size_t room = limit - reply_.body.size();
    reply_.body.append(bytes.substr(0, room));
    reply_.is_cut_off = bytes.size() > room;
    return !reply_.is_cut_off;
  }

  const HttpRequest& request_;
  HttpReply reply_;
  std::size_t header_bytes_ = 0;
  std::uint64_t dropped_bytes_ = 0;
  bool headers_ended_ = false;
};

using CurlHeaders = std::unique_ptr<curl_slist, void (*)(curl_slist*)>;

Result<CurlHeaders> MakeCurlHeaders(const HttpRequest& request) {
  CurlHeaders headers(nullptr, &curl_slist_free_all);
  for (const std::string& line : request.headers) {
    curl_slist* const first = curl_slist_append(headers.get(), line.c_str());
    if (first == nullptr) return Error(Code::kIoError, "libcurl is out of memory");
    if (headers == nullptr) headers.reset(first);
  }
  return headers;
}

Error TransferError(CURLcode code, std::string_view detail, const HttpOptions& options) {
  // libcurl quotes the URL of a proxy that it cannot parse, including the password.
  if (detail.starts_with("Unsupported proxy")) {
    return {Code::kInvalidArgument,
            "the proxy's URL is invalid: correct https_proxy or http_proxy"};
  }
  std::string message = EscapeBytes(detail.empty() ? curl_easy_strerror(code) : detail, 256);
  switch (code) {
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
      return {Code::kInvalidArgument,
              message +
                  ": check the endpoint, and set AWS_CA_BUNDLE to the PEM file of the store's "
                  "certificate authority, or install ca-certificates"};
    case CURLE_URL_MALFORMAT:
      return {Code::kInvalidArgument, message + ": check the endpoint"};
    case CURLE_COULDNT_CONNECT:
    case CURLE_COULDNT_RESOLVE_HOST:
      return {Code::kIoError, message + ": " + options.unreachable_remedy};
    default:
      return {Code::kIoError, std::move(message)};
  }
}

}  // namespace

std::string_view HttpReply::Header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? std::string_view() : std::string_view(found->second);
}

// Runs one request at a time, and keeps its socket open between them. It uses the multi interface
// of libcurl, because a transfer of the easy interface notices a cancellation only once a second.
class HttpClient::Connection {
 public:
  Result<HttpReply> Send(const HttpClient& client, const HttpRequest& request) {
    if (multi_ == nullptr || easy_ == nullptr) return Error(Code::kIoError, "cannot start libcurl");
    ASSIGN_OR_RETURN(const CurlHeaders headers, MakeCurlHeaders(request));
    ReplyCollector collector(request);
    SetOptions(client.options_);
    SetRequest(request);
    Set(CURLOPT_HTTPHEADER, headers.get());
    Set(CURLOPT_HEADERFUNCTION, &ReplyCollector::OnHeader);
    Set(CURLOPT_HEADERDATA, &collector);
    Set(CURLOPT_WRITEFUNCTION, &ReplyCollector::OnBody);
    Set(CURLOPT_WRITEDATA, &collector);
    const Result<CURLcode> code = Transfer(client);
    curl_multi_remove_handle(multi_.get(), easy_.get());
    curl_easy_reset(easy_.get());  // It must not keep pointers to this call's variables.
    if (!code.ok()) return code.error();
    if (*code != CURLE_OK && !collector.has_stopped()) {
      return TransferError(*code, detail_.data(), client.options_);
    }
    return collector.Finish();
  }

 private:
  template <typename Value>
  void Set(CURLoption option, Value value) {
    if (option_error_ == CURLE_OK) option_error_ = curl_easy_setopt(easy_.get(), option, value);
  }

  void SetOptions(const HttpOptions& options) {
    detail_[0] = '\0';
    Set(CURLOPT_ERRORBUFFER, detail_.data());
    Set(CURLOPT_PROTOCOLS_STR, "http,https");
    Set(CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
    Set(CURLOPT_USERAGENT, "BeachDB/" BEACHDB_VERSION);
    Set(CURLOPT_NOSIGNAL, 1L);
    // A request that fails or is cancelled does not wait for the end of a slow DNS lookup.
    Set(CURLOPT_QUICK_EXIT, 1L);
    Set(CURLOPT_TCP_KEEPALIVE, 1L);
    Set(CURLOPT_BUFFERSIZE, kTransferBufferBytes);
    Set(CURLOPT_CONNECTTIMEOUT, static_cast<long>(options.timeouts.connect_seconds));
    Set(CURLOPT_LOW_SPEED_LIMIT, kStallBytesPerSecond);
    Set(CURLOPT_LOW_SPEED_TIME, static_cast<long>(options.timeouts.stall_seconds));
    if (!options.ca_bundle.empty()) {
      Set(CURLOPT_CAINFO, options.ca_bundle.c_str());
      Set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));  // The bundle replaces the system's.
    } else if (!HasDefaultAuthorities()) {
      const std::string file = FindSystemAuthorities();
      if (!file.empty()) Set(CURLOPT_CAINFO, file.c_str());
    }
  }

  // Returns whether libcurl was built with the location of the system's certificate authorities.
  bool HasDefaultAuthorities() const {
    for (const CURLINFO kind : {CURLINFO_CAINFO, CURLINFO_CAPATH}) {
      char* path = nullptr;
      if (curl_easy_getinfo(easy_.get(), kind, &path) == CURLE_OK && path != nullptr) return true;
    }
    return false;
  }

  void SetRequest(const HttpRequest& request) {
    Set(CURLOPT_URL, request.url.c_str());
    if (!request.use_proxy) Set(CURLOPT_PROXY, "");
    Set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
    if (request.method != "PUT" && request.method != "POST") return;
    // With CURLOPT_UPLOAD, libcurl 7.88 would wait for "100 Continue" before every body.
    // This way it waits only above 1 MiB.
    Set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
    Set(CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
  }

  // Runs the request, and returns libcurl's result for it.
  Result<CURLcode> Transfer(const HttpClient& client) {
    if (option_error_ != CURLE_OK) {
      return Error(Code::kInvalidArgument, fmt::format("libcurl has refused an option: {}",
                                                       curl_easy_strerror(option_error_)));
    }
    CURLMcode code = curl_multi_add_handle(multi_.get(), easy_.get());
    while (code == CURLM_OK) {
      RETURN_IF_ERROR(client.CheckRunning());
      int count = 0;
      code = curl_multi_perform(multi_.get(), &count);
      if (const CURLMsg* done = curl_multi_info_read(multi_.get(), &count)) {
        return done->data.result;
      }
      if (code == CURLM_OK) {
        code = curl_multi_poll(multi_.get(), nullptr, 0, kCancelPollMillis, nullptr);
      }
    }
    return Error(Code::kIoError, fmt::format("libcurl has failed: {}", curl_multi_strerror(code)));
  }

  std::array<char, CURL_ERROR_SIZE> detail_{};
  CURLcode option_error_ = CURLE_OK;
  const std::unique_ptr<CURLM, CURLMcode (*)(CURLM*)> multi_{curl_multi_init(),
                                                             &curl_multi_cleanup};
  const std::unique_ptr<CURL, void (*)(CURL*)> easy_{curl_easy_init(), &curl_easy_cleanup};
};

HttpClient::HttpClient(HttpOptions options) : options_(std::move(options)) {}

HttpClient::~HttpClient() = default;

Status HttpClient::CheckRunning() const {
  if (cancelled_) return Error(Code::kShutDown, "the request was cancelled");
  return OkStatus();
}

Result<HttpReply> HttpClient::Send(const HttpRequest& request) {
  static const CURLcode kStarted = curl_global_init(CURL_GLOBAL_DEFAULT);
  if (kStarted != CURLE_OK) return TransferError(kStarted, {}, options_);
  std::unique_ptr<Connection> connection;
  {
    MutexLock lock(mu_);
    if (!idle_.empty()) {
      connection = std::move(idle_.back());
      idle_.pop_back();
    }
  }
  if (connection == nullptr) connection = std::make_unique<Connection>();
  Result<HttpReply> reply = connection->Send(*this, request);
  // After a failure, the next attempt looks up the host and reads the CA bundle again. The other
  // idle connections are dropped too, because each of them could cost another timeout.
  std::vector<std::unique_ptr<Connection>> dropped;
  MutexLock lock(mu_);
  if (reply.ok()) {
    idle_.push_back(std::move(connection));
  } else {
    dropped.swap(idle_);
  }
  return reply;
}

}  // namespace beachdb::objects
