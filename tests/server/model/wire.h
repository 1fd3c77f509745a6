// A test client for RESP2, RESP3 and the native protocol. It renders replies as text that preserves
// their types: +OK, :7, ,1.5, #t, "bytes", nil, [a b], ~[set], {k v} and >[push]. An error is
// rendered as its first word, such as -ERR, because the rest differs between servers. A native
// reply is rendered in the same way.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "net/blocking_stream.h"
#include "protocol/frame.h"
#include "protocol/reply.h"
#include "tests/support/resp_client.h"

namespace beachdb::server_model {

using Words = std::vector<std::string>;

struct Response {
  std::string text;
  std::string bytes = {};  // the content of a string or a number
  std::vector<Response> items = {};

  bool failed() const { return text.starts_with('-') || text.starts_with('('); }
};

class Wire {
 public:
  enum class Framing : std::uint8_t { kResp, kNative };

  Wire(net::Network& network, const net::Address& address, Framing framing = Framing::kResp)
      : stream_(net::BlockingStream::Connect(network, address, nullptr, kTimeout)),
        framing_(framing) {}

  bool native() const { return framing_ == Framing::kNative; }

  // Sends the commands without waiting for a reply.
  void Send(const std::vector<Words>& commands) {
    std::string bytes;
    for (const Words& words : commands) {
      if (native()) {
        protocol::AppendRequestFrame(bytes, {{words.begin(), words.end()}, ++sent_});
      } else {
        bytes += RespRequest(words);
      }
    }
    for (std::string_view rest = bytes; !rest.empty() && Exchange(rest);) {
    }
  }

  // Returns the next reply. Its text is "(closed)" if the connection has ended, and "(silent)"
  // after a timeout.
  Response Read() {
    std::string_view nothing;
    do {
      std::string_view rest = received_;
      std::optional<Response> reply = native() ? TakeFrame(rest) : TakeResp(rest);
      if (!reply) continue;
      received_.erase(0, received_.size() - rest.size());
      return *std::move(reply);
    } while (Exchange(nothing));
    return {stream_.ok() && stream_->Poll(received_).ok() ? "(silent)" : "(closed)"};
  }

  Response Ask(const Words& words) {
    Send({words});
    return Read();
  }

 private:
  static constexpr std::uint64_t kTimeout = 100'000'000'000;  // nanoseconds

  bool Exchange(std::string_view& bytes) {
    return stream_.ok() && stream_->Exchange(bytes, received_, kTimeout).ok();
  }

  static Response Scalar(char sign, std::string_view bytes) {
    const std::string copy(bytes);
    if (sign == '-') return {sign + copy.substr(0, copy.find(' ')), copy};
    return {sign == '$' || sign == '=' ? '"' + copy + '"' : sign + copy, copy};
  }

  static Response Aggregate(char sign, std::vector<Response> items) {
    std::string text = sign == '%' ? "{" : sign == '*' ? "[" : sign + std::string("[");
    for (const Response& item : items) text.append(&item == items.data() ? "" : " ") += item.text;
    return {text + (sign == '%' ? "}" : "]"), "", std::move(items)};
  }

  static std::optional<Response> TakeResp(std::string_view& in) {
    const std::size_t end = in.find("\r\n");
    if (end == std::string_view::npos) return std::nullopt;
    const char sign = in.front();
    const std::string line(in.substr(1, end - 1));
    in.remove_prefix(end + 2);
    if (std::string_view("+:-,#").find(sign) != std::string_view::npos) return Scalar(sign, line);
    if (sign == '_') return Response{"nil"};
    if (line == "-1") return Response{sign + std::string("nil")};
    const std::size_t count = std::stoul(line);
    if (sign == '$' || sign == '=') {
      if (in.size() < count + 2) return std::nullopt;
      return Scalar(sign, std::exchange(in, in.substr(count + 2)).substr(0, count));
    }
    std::vector<Response> items;
    while (items.size() < count * (sign == '%' ? 2 : 1)) {
      std::optional<Response> item = TakeResp(in);
      if (!item) return std::nullopt;
      items.push_back(*std::move(item));
    }
    return Aggregate(sign, std::move(items));
  }

  static Response TakeNative(std::string_view& in) {
    using protocol::Tag;
    const auto tag = static_cast<Tag>(in.at(0));
    in.remove_prefix(tag == Tag::kError ? 2 : 1);
    std::uint64_t number = 0;
    std::string_view bytes;
    if (tag == Tag::kNull) return {"nil"};
    if (tag == Tag::kInteger && GetFixed64(in, number))
      return Scalar(':', std::to_string(static_cast<std::int64_t>(number)));
    if (tag < Tag::kArray && GetLengthPrefixed(in, bytes))
      return Scalar(tag == Tag::kBytes ? '$' : tag == Tag::kWord ? '+' : '-', bytes);
    if (!GetVarint64(in, number)) return {"(malformed)"};
    std::vector<Response> items(number * (tag == Tag::kMap ? 2 : 1));
    for (Response& item : items) item = TakeNative(in);
    return Aggregate(tag == Tag::kMap ? '%' : '*', std::move(items));
  }

  std::optional<Response> TakeFrame(std::string_view& in) {
    const auto frame = protocol::DecodeFrame(in, SIZE_MAX);
    if (!frame.ok()) return Response{"(malformed)"};
    if (!*frame) return std::nullopt;
    in.remove_prefix((*frame)->size());
    if ((*frame)->head.id != ++answered_) return Response{"(wrong id)"};
    std::string_view payload = (*frame)->payload;
    Response reply = TakeNative(payload);
    return payload.empty() ? reply : Response{"(malformed)"};
  }

  Result<net::BlockingStream> stream_;
  Framing framing_;
  std::string received_;
  std::uint32_t sent_ = 0;
  std::uint32_t answered_ = 0;
};

}  // namespace beachdb::server_model
