// Implements the codec for beachd, Redis and Valkey.
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "bench/server/load/codec.h"
#include "protocol/words.h"

namespace beachdb::bench {
namespace {

class RespCodec final : public Codec {
 public:
  RespCodec(LoadProtocol protocol, std::size_t value_bytes)
      : protocol_(protocol),
        value_bytes_(value_bytes),
        value_head_(fmt::format("\r\n${}\r\n", value_bytes)) {}

  void AppendRequest(LoadCommand command, std::string_view key, std::string_view value,
                     std::string& out) override {
    static constexpr std::string_view kHeads[] = {
        "*2\r\n$3\r\nGET\r\n$16\r\n", "*3\r\n$3\r\nSET\r\n$16\r\n",
        "*2\r\n$4\r\nINCR\r\n$7\r\ncounter", "*1\r\n$4\r\nPING"};
    out += kHeads[static_cast<int>(command)];
    if (command <= LoadCommand::kSet) out += key;
    if (command == LoadCommand::kSet) out.append(value_head_).append(value);
    out += "\r\n";
    if (command != LoadCommand::kSet || protocol_ == LoadProtocol::kResp) return;
    if (protocol_ == LoadProtocol::kRespWaitTwice)
      out += "*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n";
    out += "*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n$1\r\n1\r\n$1\r\n0\r\n";
  }

  Result<LoadReply> TakeReply(LoadCommand command, std::string_view& in,
                              std::string& /*out*/) override {
    if (command == LoadCommand::kSet && protocol_ != LoadProtocol::kResp)
      return TakeSetAndWaitAof(in);
    const std::size_t end = in.find('\r');
    if (end == std::string_view::npos) return LoadReply::kIncomplete;
    const std::int64_t bytes =
        in[0] == '$' ? protocol::ParseInteger(in.substr(1, end - 1)).value_or(0) : -1;
    if (in[0] != "$+:+"[static_cast<int>(command)] ||
        (bytes >= 0 && std::cmp_not_equal(bytes, value_bytes_))) {
      return Unexpected(in.substr(0, end));
    }
    const std::size_t size = end + 2 + (bytes >= 0 ? bytes + 2 : 0);
    if (in.size() < size) return LoadReply::kIncomplete;
    in.remove_prefix(size);
    return command == LoadCommand::kGet && bytes < 0 ? LoadReply::kAbsent : LoadReply::kSuccess;
  }

 private:
  static Error Unexpected(std::string_view reply) {
    return Error(Code::kIoError, "an unexpected reply: " + EscapeBytes(reply, 200));
  }

  // Accepts only replies which say that the primary and one to nine replicas have synced the write.
  Result<LoadReply> TakeSetAndWaitAof(std::string_view& in) const {
    const std::string_view pattern = protocol_ == LoadProtocol::kRespWaitTwice
                                         ? "+OK\r\n:N\r\n*2\r\n:1\r\n:N\r\n"
                                         : "+OK\r\n*2\r\n:1\r\n:N\r\n";
    for (std::size_t i = 0; i < pattern.size(); ++i) {
      if (i == in.size()) return LoadReply::kIncomplete;
      const bool matches = pattern[i] == 'N' ? in[i] >= '1' && in[i] <= '9' : in[i] == pattern[i];
      if (!matches) return Unexpected(in);
    }
    in.remove_prefix(pattern.size());
    return LoadReply::kSuccess;
  }

  const LoadProtocol protocol_;
  const std::size_t value_bytes_;
  const std::string value_head_;
};

}  // namespace

std::unique_ptr<Codec> NewRespCodec(LoadProtocol protocol, std::size_t value_bytes) {
  return std::make_unique<RespCodec>(protocol, value_bytes);
}

}  // namespace beachdb::bench
