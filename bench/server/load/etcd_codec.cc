// Implements the codec for etcd: the calls Put and Range of its KV service, as gRPC over HTTP/2
// (RFC 9113). A general gRPC library would take CPU time from the servers that are being measured.
// This codec needs one write per request, as the codec for RESP does.
//
// - A Range request holds only its key. The field `serializable` is false by default, so the read
//   is linearizable.
// - The headers of replies are not decoded. A unary call that fails has no response message, so a
//   call counts as successful only if its message arrived and states a revision.
// - PING frames are not answered. The server uses them to estimate the bandwidth, and would send a
//   new one with almost every request if it got answers. Ignoring them saves etcd that work.
// - The server's flow control windows are not tracked. One request is at most a quarter of the
//   initial window, and the server extends the window whenever a quarter of it has been used.
#include <algorithm>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/strings.h"
#include "bench/server/load/codec.h"

namespace beachdb::bench {
namespace {

enum FrameType : std::uint8_t {
  kData = 0,
  kHeaders = 1,
  kResetStream = 3,
  kSettings = 4,
  kGoAway = 7,
  kWindowUpdate = 8,
};
constexpr std::uint8_t kEndStream = 1, kAcknowledge = 1, kEndHeaders = 4;  // frame flags
constexpr std::size_t kFrameHeaderBytes = 9;
constexpr std::size_t kMessageHeaderBytes = 5;  // a compression flag and the message's length
constexpr std::uint32_t kWindowStep = 1u << 30;

// These are the numbers of the protobuf fields in etcd's rpc.proto and kv.proto.
constexpr std::uint32_t kRequestKey = 1, kRequestValue = 2;
constexpr std::uint32_t kResponseHeader = 1, kResponseKeyValue = 2;
constexpr std::uint32_t kHeaderRevision = 3, kKeyValueValue = 5;
constexpr std::uint32_t kVarintType = 0, kBytesType = 2;  // protobuf wire types

struct HeaderField {
  std::string_view name, value;
};
constexpr HeaderField kPutPath = {":path", "/etcdserverpb.KV/Put"};
constexpr HeaderField kRangePath = {":path", "/etcdserverpb.KV/Range"};
constexpr HeaderField kCommonFields[] = {
    {":authority", "localhost"}, {"content-type", "application/grpc"}, {"te", "trailers"}};

void PutBigEndian32(std::string& out, std::size_t n) {
  PutFixed32(out, __builtin_bswap32(static_cast<std::uint32_t>(n)));
}

void PutFrameHeader(std::string& out, std::size_t length, FrameType type, std::uint8_t flags,
                    std::uint32_t stream) {
  PutBigEndian32(out, length << 8 | type);
  out += static_cast<char>(flags);
  PutBigEndian32(out, stream);
}

void PutWindowUpdate(std::string& out) {
  PutFrameHeader(out, 4, kWindowUpdate, 0, 0);
  PutBigEndian32(out, kWindowStep);
}

void PutField(std::string& out, std::uint32_t number, std::string_view bytes) {
  PutVarint32(out, number << 3 | kBytesType);
  PutLengthPrefixed(out, bytes);
}

// Returns the first field with this number in a protobuf message, or nullopt if there is none
// before the message ends or becomes malformed. The contents of an integer field are left empty.
std::optional<std::string_view> FindField(std::string_view message, std::uint32_t number) {
  for (std::uint32_t tag = 0; GetVarint32(message, tag);) {
    std::string_view bytes;
    std::uint64_t integer = 0;
    const bool valid = (tag & 7) == kBytesType
                           ? GetLengthPrefixed(message, bytes)
                           : (tag & 7) == kVarintType && GetVarint64(message, integer);
    if (!valid) break;
    if (tag >> 3 == number) return bytes;
  }
  return std::nullopt;
}

class EtcdCodec final : public Codec {
 public:
  explicit EtcdCodec(std::size_t value_bytes) : value_bytes_(value_bytes) {}

  // etcd has no PING, so that command becomes a Range request whose result is ignored.
  void AppendRequest(LoadCommand command, std::string_view key, std::string_view value,
                     std::string& out) override {
    if (next_stream_ == 1) {
      out += "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
      PutFrameHeader(out, 0, kSettings, 0, 0);
      PutWindowUpdate(out);
    }
    scratch_ = "\x83\x86";  // ":method: POST" and ":scheme: http" in HPACK's static table
    PutHeaderField(command == LoadCommand::kSet ? kPutPath : kRangePath);
    for (const HeaderField& field : kCommonFields) PutHeaderField(field);
    PutFrameHeader(out, scratch_.size(), kHeaders, kEndHeaders, next_stream_);
    out += scratch_;

    scratch_.clear();
    PutField(scratch_, kRequestKey, command == LoadCommand::kPing ? "ping" : key);
    if (command == LoadCommand::kSet) PutField(scratch_, kRequestValue, value);
    PutFrameHeader(out, kMessageHeaderBytes + scratch_.size(), kData, kEndStream, next_stream_);
    out += '\0';
    PutBigEndian32(out, scratch_.size());
    out += scratch_;
    next_stream_ += 2;
    response_.clear();
  }

  Result<LoadReply> TakeReply(LoadCommand command, std::string_view& in,
                              std::string& out) override {
    while (in.size() >= kFrameHeaderBytes) {
      const std::size_t length = KeyPrefix32(in) >> 8;
      const auto type = static_cast<std::uint8_t>(in[3]), flags = static_cast<std::uint8_t>(in[4]);
      if (length > 16u << 10)
        return Error(Code::kIoError, "the server does not speak HTTP/2: " + EscapeBytes(in, 200));
      if (in.size() < kFrameHeaderBytes + length) break;
      const std::string_view payload = in.substr(kFrameHeaderBytes, length);
      in.remove_prefix(kFrameHeaderBytes + length);

      if (type == kHeaders && (flags & kEndStream) != 0) return CheckResponse(command);
      if (type == kResetStream || type == kGoAway)
        return Error(Code::kIoError, "etcd aborted a request: " + EscapeBytes(payload, 200));
      if (type == kSettings && (flags & kAcknowledge) == 0)
        PutFrameHeader(out, 0, kSettings, kAcknowledge, 0);
      if (type == kData) {
        response_ += payload;
        window_used_ += length;
      }
      if (window_used_ >= kWindowStep) {
        window_used_ -= kWindowStep;
        PutWindowUpdate(out);
      }
    }
    return LoadReply::kIncomplete;
  }

 private:
  // Appends `field` to scratch_ as HPACK (RFC 7541). The first use adds the field to the server's
  // dynamic table, and later uses take one byte. The newest entry of that table has index 62.
  void PutHeaderField(const HeaderField& field) {
    const auto found = std::find(header_table_.rbegin(), header_table_.rend(), &field);
    if (found != header_table_.rend()) {
      scratch_ += static_cast<char>(0x80 + 62 + (found - header_table_.rbegin()));
      return;
    }
    header_table_.push_back(&field);
    scratch_ += '\x40';
    PutLengthPrefixed(scratch_, field.name);  // A length below 127 is the same byte in HPACK.
    PutLengthPrefixed(scratch_, field.value);
  }

  Result<LoadReply> CheckResponse(LoadCommand command) const {
    const std::string_view message =
        std::string_view(response_).substr(std::min(kMessageHeaderBytes, response_.size()));
    if (!FindField(FindField(message, kResponseHeader).value_or(""), kHeaderRevision))
      return Error(Code::kIoError, "etcd answered a request with an error: see its log");
    if (command != LoadCommand::kGet) return LoadReply::kSuccess;
    const std::optional<std::string_view> pair = FindField(message, kResponseKeyValue);
    if (!pair) return LoadReply::kAbsent;
    const std::size_t bytes = FindField(*pair, kKeyValueValue).value_or("").size();
    if (bytes == value_bytes_) return LoadReply::kSuccess;
    return Error(Code::kIoError,
                 fmt::format("etcd returned {} bytes instead of {}", bytes, value_bytes_));
  }

  const std::size_t value_bytes_;
  std::uint32_t next_stream_ = 1;
  std::size_t window_used_ = 0;  // bytes of DATA received since the last WINDOW_UPDATE
  std::vector<const HeaderField*> header_table_;
  std::string scratch_;
  std::string response_;  // the DATA of the open request
};

}  // namespace

std::unique_ptr<Codec> NewEtcdCodec(std::size_t value_bytes) {
  return std::make_unique<EtcdCodec>(value_bytes);
}

}  // namespace beachdb::bench
