#include "http/http_parser.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include <boost/beast/http/basic_parser.hpp>

#include "base/strings.h"
#include "objects/http/url.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

namespace http = boost::beast::http;

constexpr std::size_t kParametersMax = 32;

// Splits a request target into the path and the query parameters of `request`. Returns false if
// there are too many parameters.
bool SplitTarget(std::string_view target, HttpRequest& request) {
  const std::size_t mark = std::min(target.find('?'), target.size());
  request.path = objects::UriUnescape(target.substr(0, mark));
  for (std::size_t at = mark + 1, end = 0; at < target.size(); at = end + 1) {
    end = std::min(target.find('&', at), target.size());
    std::string pair(target.substr(at, end - at));
    if (pair.empty()) continue;
    std::replace(pair.begin(), pair.end(), '+', ' ');
    const std::size_t equals = pair.find('=');
    request.query[objects::UriUnescape(pair.substr(0, equals))] =
        equals == std::string::npos ? "" : objects::UriUnescape(pair.substr(equals + 1));
    if (request.query.size() > kParametersMax) return false;
  }
  return true;
}

}  // namespace

class HttpParser::Message final : public http::basic_parser<true> {
 public:
  HttpRequest request;

 private:
  using Text = boost::beast::string_view;
  using Failure = boost::beast::error_code;

  void on_request_impl(http::verb /*command*/, Text method, Text target, int /*version*/,
                       Failure& failure) override {
    request.method.assign(method.data(), method.size());
    if (!SplitTarget({target.data(), target.size()}, request)) failure = http::error::bad_target;
  }
  void on_field_impl(http::field field, Text /*name*/, Text value, Failure& failure) override {
    if (field == http::field::accept) request.accept.assign(value.data(), value.size());
    if (field == http::field::if_none_match)
      request.if_none_match.assign(value.data(), value.size());
    std::string* kept = nullptr;
    if (field == http::field::host) kept = &request.host;
    if (field == http::field::origin) kept = &request.origin;
    if (field == http::field::authorization) kept = &request.authorization;
    if (kept == nullptr) return;
    // Reject a repeated header, because a proxy and this server could each use a different copy.
    if (!kept->empty()) failure = http::error::bad_field;
    kept->assign(value.data(), value.size());
  }
  std::size_t on_body_impl(Text body, Failure& /*failure*/) override { return body.size(); }
  std::size_t on_chunk_body_impl(std::uint64_t /*left*/, Text body, Failure& /*failure*/) override {
    return body.size();
  }
  void on_response_impl(int /*status*/, Text /*reason*/, int /*version*/,
                        Failure& /*failure*/) override {}
  void on_header_impl(Failure& /*failure*/) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>& /*size*/,
                         Failure& /*failure*/) override {}
  void on_chunk_header_impl(std::uint64_t /*size*/, Text /*extensions*/,
                            Failure& /*failure*/) override {}
  void on_finish_impl(Failure& /*failure*/) override {}
};

HttpParser::HttpParser() = default;
HttpParser::~HttpParser() = default;

Result<std::optional<HttpParser::Parsed>> HttpParser::Parse(std::string& input) {
  // RFC 9112 asks a server to ignore empty lines before a request.
  if (message_ == nullptr) input.erase(0, input.find_first_not_of("\r\n"));
  if (input.empty()) return std::optional<Parsed>();
  if (message_ == nullptr) {
    message_ = std::make_unique<Message>();
    message_->eager(true);
    // Set the header limit of Boost.Beast higher than our own limit, so that an oversized request
    // fails our size check below and gets our error message.
    message_->header_limit(2 * kRequestBytesMax);
  }
  boost::beast::error_code failure;
  const std::size_t used =
      message_->put(boost::asio::const_buffer(input.data(), input.size()), failure);
  input.erase(0, used);
  consumed_ += used;
  if (consumed_ + (message_->is_done() ? 0 : input.size()) > kRequestBytesMax ||
      failure == http::error::body_limit) {
    return service::InvalidArgument("the request is too large: the limit is " +
                                    FormatBytes(kRequestBytesMax));
  }
  if (failure && failure != http::error::need_more)
    return service::InvalidArgument("the request is not valid HTTP: " + failure.message());
  if (!message_->is_done()) return std::optional<Parsed>();
  const std::unique_ptr<Message> done = std::move(message_);
  consumed_ = 0;
  return std::optional<Parsed>({std::move(done->request), done->keep_alive()});
}

}  // namespace beachdb::server
