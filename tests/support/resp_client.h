// Provides a RESP client for tests. It formats replies as short strings, such as OK, 7, "bytes",
// nil, [a b], {k v} and -ERR .... Instead of a reply, it returns "(closed)" if the connection has
// closed, and "(silent)" if the connection is open but nothing arrived within the timeout.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "net/blocking_stream.h"

namespace beachdb {

// Removes one reply from the front of `in` and returns it formatted. Returns nullopt if the reply
// is incomplete.
inline std::optional<std::string> TakeRespReply(std::string_view& in) {
  const std::size_t end = in.find("\r\n");
  if (end == std::string_view::npos) return std::nullopt;
  const char sign = in.front();
  const std::string line(in.substr(1, end - 1));
  in.remove_prefix(end + 2);
  if (sign == '+' || sign == ':') return line;
  if (sign == '-' || sign == '#' || sign == ',') return sign + line;
  if (sign == '_' || line == "-1") return "nil";
  const std::size_t count = std::stoul(line);
  if (sign == '$' || sign == '=') {
    if (in.size() < count + 2) return std::nullopt;
    return '"' + std::string(std::exchange(in, in.substr(count + 2)).substr(0, count)) + '"';
  }
  std::string items;
  for (std::size_t i = 0; i < count * (sign == '%' ? 2 : 1); ++i) {
    const std::optional<std::string> item = TakeRespReply(in);
    if (!item) return std::nullopt;
    items += (i > 0 ? " " : "") + *item;
  }
  return sign == '%' ? "{" + items + "}" : (sign == '>' ? ">[" : "[") + items + "]";
}

inline std::string RespRequest(const std::vector<std::string>& words) {
  std::string bytes = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words)
    bytes += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  return bytes;
}

class RespClient {
 public:
  static constexpr const char* kClosed = "(closed)";
  static constexpr const char* kSilent = "(silent)";

  RespClient(net::Network& network, std::uint64_t port, std::uint64_t timeout_nanos = kTimeout)
      : timeout_nanos_(timeout_nanos),
        stream_(net::BlockingStream::Connect(
            network, {"127.0.0.1", static_cast<std::uint16_t>(port)}, nullptr, timeout_nanos)) {}

  RespClient& SendBytes(std::string_view bytes) {
    while (!bytes.empty() && Exchange(bytes)) {
    }
    return *this;
  }
  // Sends inline commands, one per line.
  RespClient& Send(const std::string& lines) { return SendBytes(lines + "\n"); }
  // Reads `count` replies and returns them separated by commas.
  std::string Read(int count = 1) {
    std::string_view nothing;
    do {
      std::string_view rest = received_;
      const std::optional<std::string> reply = TakeRespReply(rest);
      if (!reply) continue;
      received_.erase(0, received_.size() - rest.size());
      return count > 1 ? *reply + ", " + Read(count - 1) : *reply;
    } while (Exchange(nothing));
    return stream_.ok() && stream_->Poll(received_).ok() ? kSilent : kClosed;
  }
  std::string Ask(const std::string& lines) {
    return Send(lines).Read(1 + std::count(lines.begin(), lines.end(), '\n'));
  }
  std::string AskWords(const std::vector<std::string>& words) {
    return SendBytes(RespRequest(words)).Read();
  }
  bool HasReply() { return stream_->Poll(received_).ok() && !received_.empty(); }
  bool connected() const { return stream_.ok(); }
  net::Stream& stream() { return stream_->stream(); }

 private:
  static constexpr std::uint64_t kTimeout = 200'000'000'000;  // nanoseconds
  bool Exchange(std::string_view& bytes) {
    return stream_.ok() && stream_->Exchange(bytes, received_, timeout_nanos_).ok();
  }

  std::uint64_t timeout_nanos_;
  Result<net::BlockingStream> stream_;
  std::string received_;
};

}  // namespace beachdb
