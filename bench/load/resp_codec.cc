// Implements the codec for beachd, Redis and Valkey.
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "bench/load/codec.h"
#include "protocol/words.h"

namespace beachdb::bench {
namespace {

class RespCodec final : public Codec {
 public:
  RespCodec(LoadProtocol protocol, std::size_t value_bytes)
      : waits_for_aof_(protocol == LoadProtocol::kRespWaitAof),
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
    if (command == LoadCommand::kSet && waits_for_aof_)
      out += "*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n$1\r\n1\r\n$1\r\n0\r\n";
  }

  Result<LoadReply> TakeReply(LoadCommand command, std::string_view& in,
                              std::string& /*out*/) override {
    if (command == LoadCommand::kSet && waits_for_aof_) return TakeSetAndWaitAof(in);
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
  static Result<LoadReply> TakeSetAndWaitAof(std::string_view& in) {
    constexpr std::string_view kStart = "+OK\r\n*2\r\n:1\r\n:";
    constexpr std::size_t kSize = kStart.size() + 3;
    if (!kStart.starts_with(in.substr(0, kStart.size()))) return Unexpected(in);
    if (in.size() < kSize) return LoadReply::kIncomplete;
    if (in[kStart.size()] == '0' || in[kStart.size() + 1] != '\r') return Unexpected(in);
    in.remove_prefix(kSize);
    return LoadReply::kSuccess;
  }

  const bool waits_for_aof_;
  const std::size_t value_bytes_;
  const std::string value_head_;
};

}  // namespace

std::unique_ptr<Codec> NewRespCodec(LoadProtocol protocol, std::size_t value_bytes) {
  return std::make_unique<RespCodec>(protocol, value_bytes);
}

}  // namespace beachdb::bench
