#include "tests/tools/object_store/mock_s3.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "base/base64.h"
#include "base/check.h"
#include "base/strings.h"

namespace beachdb::objects {
namespace {

constexpr std::uint64_t kMockPollNanos = 10'000'000;  // Threads notice the end at this interval.

std::vector<std::string> Split(std::string_view text, std::string_view separator) {
  std::vector<std::string> parts;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t end = std::min(text.find(separator, at), text.size());
    parts.emplace_back(text.substr(at, end - at));
    at = end + separator.size();
  }
  return parts;
}

// Returns the text before and after the first `separator`.
std::pair<std::string, std::string> Halves(const std::string& text, std::string_view separator) {
  const std::size_t at = text.find(separator);
  if (at == std::string::npos) return {text, ""};
  return {text.substr(0, at), text.substr(at + separator.size())};
}

std::string PercentEncode(std::string_view text, std::string_view kept) {
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool plain = std::isalnum(byte) != 0 || kept.find(c) != std::string_view::npos;
    encoded += plain ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return encoded;
}

std::string PercentDecode(const std::string& text) {
  std::string decoded;
  for (std::size_t at = 0; at < text.size(); at += text[at] == '%' ? 3 : 1) {
    decoded += text[at] == '%' ? static_cast<char>(std::stoi(text.substr(at + 1, 2), nullptr, 16))
                               : text[at];
  }
  return decoded;
}

std::map<std::string, std::string> QueryOf(const MockRequest& request) {
  std::map<std::string, std::string> query;
  for (const std::string& pair : Split(Halves(request.target, "?").second, "&")) {
    const auto [name, value] = Halves(pair, "=");
    query[PercentDecode(name)] = PercentDecode(value);
  }
  return query;
}

std::string Digest(const EVP_MD* kind, std::string_view bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  const int done = EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, kind, nullptr);
  CHECK(done == 1);
  return {digest.begin(), digest.begin() + size};
}

std::string Mac(const std::string& key, const std::string& text) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> mac{};
  unsigned size = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), mac.data(), &size);
  return {mac.begin(), mac.begin() + size};
}

// Returns the path and the query in the canonical form of Signature Version 4.
std::pair<std::string, std::string> CanonicalTarget(const MockRequest& request) {
  std::string query;
  for (const auto& [name, value] : QueryOf(request)) {
    query += fmt::format("{}{}={}", query.empty() ? "" : "&", PercentEncode(name, "-._~"),
                         PercentEncode(value, "-._~"));
  }
  return {PercentEncode(PercentDecode(Halves(request.target, "?").first), "-._~/"), query};
}

bool HasHeaders(const MockRequest& request, const std::string& prefix) {
  const auto first = request.headers.lower_bound(prefix);
  return first != request.headers.end() && first->first.starts_with(prefix);
}

// Returns the header Authorization that the request must have. The headers that change a request's
// meaning must all be signed.
std::string ExpectedAuthorization(const MockRequest& request, const AwsCredentials& credentials,
                                  const std::string& prefix) {
  const bool google = prefix == "x-goog-";
  const std::string version = google ? "GOOG4" : "AWS4";
  std::string names;
  std::string lines;
  for (const auto& [name, value] : request.headers) {
    if (name == "accept" || name == "authorization" || name == "content-length" ||
        name == "expect" || name == "user-agent") {
      continue;
    }
    names += fmt::format("{}{}", names.empty() ? "" : ";", name);
    lines += fmt::format("{}:{}\n", name, value);
  }
  const auto [path, query] = CanonicalTarget(request);
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, path, query, lines, names,
                  request.Header(prefix + "content-sha256"));
  const std::string time = request.Header(prefix + "date");
  const std::string scope =
      google ? time.substr(0, 8) + "/auto/storage/goog4_request"
             : fmt::format("{}/{}/s3/aws4_request", time.substr(0, 8), MockS3::kRegion);
  std::string key = version + credentials.secret_access_key;
  for (const std::string& part : Split(scope, "/")) key = Mac(key, part);
  const std::string text = version + fmt::format("-HMAC-SHA256\n{}\n{}\n{}", time, scope,
                                                 HexEncode(Digest(EVP_sha256(), canonical)));
  return version + fmt::format("-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
                               credentials.access_key_id, scope, names, HexEncode(Mac(key, text)));
}

MockRequest ParseHead(std::string_view head) {
  const std::vector<std::string> lines = Split(head, "\r\n");
  const std::vector<std::string> words = Split(lines.at(0), " ");
  MockRequest request{.method = words.at(0), .target = words.at(1)};
  for (std::size_t i = 1; i < lines.size(); ++i) {
    auto [name, value] = Halves(lines[i], ": ");
    for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    std::string& stored = request.headers[name];
    if (!stored.empty()) stored += ',';
    stored += value;
  }
  return request;
}

}  // namespace

std::string MockRequest::Header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

std::string HttpBytes(int status, std::string_view body, std::string_view headers) {
  return fmt::format("HTTP/1.1 {} Mock\r\nContent-Length: {}\r\n{}\r\n{}", status, body.size(),
                     headers, body);
}

std::string ErrorBytes(int status, std::string_view code, std::string_view message,
                       std::string_view headers) {
  return HttpBytes(
      status, fmt::format("<Error><Code>{}</Code><Message>{}</Message></Error>", code, message),
      headers);
}

// ---- connections --------------------------------------------------------------------------------

// The server's end of a connection. Its methods return false when the connection or server ends.
class MockS3::Peer {
 public:
  Peer(std::unique_ptr<net::Stream> stream, const std::atomic<bool>& stopping)
      : poller_(*net::PosixNetwork().NewPoller()),
        stream_(std::move(stream)),
        stopping_(stopping) {}

  bool ReceiveRequest(MockRequest& request) {
    while (received_.find("\r\n\r\n") == std::string::npos) {
      if (!ReceiveMore()) return false;
    }
    const std::size_t end = received_.find("\r\n\r\n");
    request = ParseHead(received_.substr(0, end));
    received_.erase(0, end + 4);
    if (!request.Header("expect").empty() && !Send("HTTP/1.1 100 Continue\r\n\r\n")) return false;
    const std::size_t size = std::stoull("0" + request.Header("content-length"));
    while (received_.size() < size) {
      if (!ReceiveMore()) return false;
    }
    request.body = received_.substr(0, size);
    received_.erase(0, size);
    return true;
  }

  bool ReceiveMore() {
    std::string buffer(64u << 10, '\0');
    const Result<std::size_t> got = stream_->Read(buffer);
    if (!got.ok()) return false;
    received_.append(buffer, 0, *got);
    return *got > 0 || Await({.read = true});
  }

  bool Send(std::string_view bytes) {
    while (!bytes.empty()) {
      const Result<std::size_t> sent = stream_->Write(bytes);
      if (!sent.ok() || (*sent == 0 && !Await({.write = true}))) return false;
      bytes.remove_prefix(*sent);
    }
    return true;
  }

 private:
  bool Await(net::Interest interest) {
    if (!poller_->Watch(stream_->descriptor(), 0, interest).ok()) return false;
    poller_->Wait(kMockPollNanos);
    return !stopping_;
  }

  const std::unique_ptr<net::Poller> poller_;
  const std::unique_ptr<net::Stream> stream_;
  const std::atomic<bool>& stopping_;
  std::string received_;
};

MockS3::MockS3(std::optional<net::TlsContext> tls)
    : tls_(std::move(tls)),
      listener_(*net::PosixNetwork().Listen({"127.0.0.1", 0})),
      acceptor_([this] { AcceptConnections(); }) {}

MockS3::~MockS3() {
  stopping_ = true;
  acceptor_.join();
}

void MockS3::AcceptConnections() {
  const std::unique_ptr<net::Poller> poller = *net::PosixNetwork().NewPoller();
  const Status watched = poller->Watch(listener_->descriptor(), 0, {.read = true});
  CHECK(watched.ok());
  std::vector<std::thread> threads;
  while (!stopping_) {
    poller->Wait(kMockPollNanos);
    std::unique_ptr<net::Stream> stream = *listener_->Accept();
    if (stream == nullptr) continue;
    ++connections_;
    if (tls_) stream = *tls_->Accept(std::move(stream));
    threads.emplace_back(&MockS3::Serve, this, std::move(stream));
  }
  for (std::thread& thread : threads) thread.join();
}

void MockS3::Serve(std::unique_ptr<net::Stream> stream) {
  Peer peer(std::move(stream), stopping_);
  for (;;) {
    MockRequest request;
    if (!peer.ReceiveRequest(request)) return;
    const MockFault answer = Answer(std::move(request));
    if (!peer.Send(answer.reply)) return;
    while (answer.act == MockFault::Act::kRepliesAndHangs && peer.ReceiveMore()) {
    }
    if (answer.act != MockFault::Act::kReplies) return;
  }
}

// ---- the test's side ----------------------------------------------------------------------------

std::string MockS3::endpoint() const {
  return fmt::format("{}://127.0.0.1:{}", tls_ ? "https" : "http", port());
}

AwsVariables MockS3::Variables() const {
  const std::lock_guard<std::mutex> lock(mu_);
  return {{"AWS_ENDPOINT_URL", endpoint()},
          {"AWS_REGION", kRegion},
          {"AWS_ACCESS_KEY_ID", credentials_.access_key_id},
          {"AWS_SECRET_ACCESS_KEY", credentials_.secret_access_key},
          {"AWS_SESSION_TOKEN", credentials_.session_token}};
}

void MockS3::SetCredentials(const AwsCredentials& credentials) {
  const std::lock_guard<std::mutex> lock(mu_);
  credentials_ = credentials;
}

void MockS3::ImitateGoogle() {
  const std::lock_guard<std::mutex> lock(mu_);
  is_google_ = true;
}

void MockS3::ServeInstead(std::function<std::string(const MockRequest&)> service) {
  const std::lock_guard<std::mutex> lock(mu_);
  service_ = std::move(service);
}

void MockS3::Queue(const std::vector<MockFault>& faults) {
  const std::lock_guard<std::mutex> lock(mu_);
  faults_.insert(faults_.end(), faults.begin(), faults.end());
}

void MockS3::Put(const std::string& key, const std::string& bytes) {
  const std::lock_guard<std::mutex> lock(mu_);
  objects_[key] = bytes;
}

std::vector<MockRequest> MockS3::Requests() const {
  const std::lock_guard<std::mutex> lock(mu_);
  return requests_;
}

void MockS3::AwaitRequests(std::size_t count) const {
  std::unique_lock<std::mutex> lock(mu_);
  arrived_.wait(lock, [&] { return requests_.size() >= count; });
}

// ---- S3 -----------------------------------------------------------------------------------------

MockFault MockS3::Answer(MockRequest request) {
  using Act = MockFault::Act;
  const std::lock_guard<std::mutex> lock(mu_);
  requests_.push_back({request.method, request.target, request.headers});
  arrived_.notify_all();
  if (const auto refusal = service_ ? std::nullopt : Refusal(request)) return {*refusal};
  if (faults_.empty()) return {Perform(request)};
  MockFault fault = std::move(faults_.front());
  faults_.pop_front();
  if (fault.act == Act::kPerformsAndCloses) Perform(request);
  if (fault.act != Act::kDamagesUpload) return fault;
  request.body.at(0) ^= 1;
  return {Perform(request)};
}

std::optional<std::string> MockS3::Refusal(const MockRequest& request) const {
  const auto [path, query] = CanonicalTarget(request);
  if (request.target != (query.empty() ? path : fmt::format("{}?{}", path, query))) {
    return ErrorBytes(400, "InvalidURI", "The URL is not in its canonical form.");
  }
  const bool has_goog = is_google_ && HasHeaders(request, "x-goog-");
  if (has_goog && HasHeaders(request, "x-amz-")) return ErrorBytes(400, "ExcessHeaderValues");
  const std::string prefix = has_goog ? "x-goog-" : "x-amz-";
  const std::string authorization = request.Header("authorization");
  if (!is_google_ && authorization.find(kRegion) == std::string::npos) {
    return HttpBytes(400, fmt::format("<Error><Code>AuthorizationHeaderMalformed</Code>"
                                      "<Region>{}</Region></Error>",
                                      kRegion));
  }
  const std::string token = request.Header("x-amz-security-token");
  if (token != credentials_.session_token) return ErrorBytes(400, "InvalidToken", token);
  if (authorization != ExpectedAuthorization(request, credentials_, prefix)) {
    return ErrorBytes(403, "SignatureDoesNotMatch", authorization);
  }
  const std::string hash = request.Header(prefix + "content-sha256");
  if (hash != "UNSIGNED-PAYLOAD" && hash != HexEncode(Digest(EVP_sha256(), request.body))) {
    return ErrorBytes(400, "XAmzContentSHA256Mismatch");
  }
  return std::nullopt;
}

std::string MockS3::Perform(const MockRequest& request) {
  if (service_) return service_(request);
  const std::string path = PercentDecode(Halves(request.target, "?").first).substr(1);
  const bool is_virtual = request.Header("host").starts_with("tidepool.");
  if (!is_virtual && !path.starts_with("tidepool/")) return ErrorBytes(404, "NoSuchBucket");
  const std::string key = is_virtual ? path : Halves(path, "/").second;
  if (request.method == "PUT") return PutObject(key, request);
  if (request.method == "GET") {
    return key.empty() ? ListObjects(QueryOf(request)) : GetObject(key, request);
  }
  if (objects_.erase(key) == 0 && is_google_) return ErrorBytes(404, "NoSuchKey");
  return "HTTP/1.1 204 No Content\r\n\r\n";
}

std::string MockS3::PutObject(const std::string& key, const MockRequest& request) {
  if (request.Header("content-md5") != Base64Encode(Digest(EVP_md5(), request.body))) {
    return ErrorBytes(400, "BadDigest");
  }
  const bool must_be_new = is_google_ ? request.Header("x-goog-if-generation-match") == "0"
                                      : request.Header("if-none-match") == "*";
  if (must_be_new && objects_.contains(key)) {
    return ErrorBytes(412, "PreconditionFailed");
  }
  objects_[key] = request.body;
  return HttpBytes(200, "");
}

std::string MockS3::GetObject(const std::string& key, const MockRequest& request) const {
  const auto found = objects_.find(key);
  if (found == objects_.end()) return ErrorBytes(404, "NoSuchKey");
  const std::string& bytes = found->second;
  const std::string range = request.Header("range");
  if (range.empty()) return HttpBytes(200, bytes);
  const std::size_t first = std::stoull(Halves(range, "bytes=").second);
  const std::size_t last = std::stoull(Halves(range, "-").second);
  if (first >= bytes.size()) return ErrorBytes(416, "InvalidRange");
  const std::string part = bytes.substr(first, last - first + 1);
  return HttpBytes(206, part,
                   fmt::format("Content-Range: bytes {}-{}/{}\r\n", first, first + part.size() - 1,
                               bytes.size()));
}

// A token is the last key, after a character that alternates between "/" and "+". Both occur in the
// tokens of Amazon S3, which are in base64.
std::string MockS3::ListObjects(std::map<std::string, std::string> query) const {
  if (query["list-type"] != "2") return ErrorBytes(501, "NotImplemented");
  const std::string token = query["continuation-token"];
  const std::string after = token.empty() ? query["start-after"] : *Base64Decode(token.substr(1));
  std::size_t left = std::min<std::size_t>(kPageKeys, std::stoull(query["max-keys"]));
  std::string xml = "<ListBucketResult><EncodingType>url</EncodingType>";
  std::string last;
  bool truncated = false;
  for (const auto& [key, bytes] : objects_) {
    if (key <= after || !key.starts_with(query["prefix"])) continue;
    truncated = left == 0;
    if (truncated) break;
    --left;
    last = key;
    std::string encoded = PercentEncode(key, "-._/ ");
    std::replace(encoded.begin(), encoded.end(), ' ', '+');
    xml += fmt::format("<Contents><Key>{}</Key><Size>{}</Size></Contents>", encoded, bytes.size());
  }
  if (truncated) {
    xml += fmt::format("<NextContinuationToken>{}{}</NextContinuationToken>",
                       token.empty() ? '/' : '+', Base64Encode(last));
  }
  xml += fmt::format("<IsTruncated>{}</IsTruncated></ListBucketResult>", truncated);
  return HttpBytes(200, xml);
}

}  // namespace beachdb::objects
