#include "peers/wire.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/check.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "base/try.h"

namespace beachdb::cluster::peers {
namespace {

constexpr std::size_t kHelloFixedSize = 72;
constexpr char kSearchTag = 2;
constexpr std::size_t kSpreadSize = 10;
constexpr char kSpreadTag = 1;

// Describes a sender whose first bytes are not the magic. The text does not quote the bytes,
// because the log shows each distinct text once.
const char* DescribeStranger(std::string_view in) {
  constexpr char kTlsAlert = 21;
  constexpr char kTlsHandshake = 22;
  if (in[0] == kTlsAlert || in[0] == kTlsHandshake) {
    return "only one side uses TLS: set peer-ca on all nodes or on none";
  }
  if (in[0] == '-' || in[0] == '+') {
    return "the address is a Redis port, not a peer port: use the node's peer-port";
  }
  if (in[0] == 'H') return "the address is an HTTP port, not a peer port: use the node's peer-port";
  if (in[0] == '*') return "a Redis client has connected to a peer port: use the node's data port";
  return "the connection does not use BeachDB's peer protocol: check the address and the port";
}

}  // namespace

void AppendFrame(ByteBuffer& out, FrameType type, std::string_view head, std::string_view tail) {
  const std::size_t payload_size = head.size() + tail.size();
  CHECK(payload_size <= kPayloadMax);
  const std::size_t size = kHeaderSize + payload_size;
  char* const frame = out.Reserve(size).data();
  const std::uint32_t word =
      static_cast<std::uint32_t>(payload_size) | static_cast<std::uint32_t>(type) << 24;
  StoreFixed32(frame + 4, word);
  StoreFixed32(frame + 8, ~word);
  head.copy(frame + kHeaderSize, head.size());
  tail.copy(frame + kHeaderSize + head.size(), tail.size());
  StoreFixed32(frame, crc32c::Value({frame + 4, size - 4}));
  out.Commit(size);
}

Result<std::optional<Frame>> ParseFrame(std::string_view in, std::size_t payload_max) {
  if (in.size() < kHeaderSize) return std::optional<Frame>();
  const std::uint32_t word = LoadFixed32(in.data() + 4);
  if (LoadFixed32(in.data() + 8) != ~word) {
    return Error(Code::kCorruption, "a frame has a damaged header: check the network");
  }
  const std::size_t size = word & 0xff'ffff;
  if (size > payload_max) {
    return Error(Code::kCorruption,
                 fmt::format("a frame is too large: the limit is {} bytes", payload_max));
  }
  if (in.size() < kHeaderSize + size) return std::optional<Frame>();
  if (LoadFixed32(in.data()) != crc32c::Value(in.substr(4, kHeaderSize - 4 + size))) {
    return Error(Code::kCorruption, "a frame has a wrong checksum: check the network");
  }
  return std::optional(Frame{static_cast<FrameType>(word >> 24), in.substr(kHeaderSize, size)});
}

Result<bool> ParseMagic(std::string_view in) {
  if (in.starts_with(kMagic)) return true;
  if (kMagic.starts_with(in)) return false;
  return Error(Code::kInvalidArgument, DescribeStranger(in));
}

std::string EncodeHello(const Hello& hello) {
  std::string out;
  PutFixed32(out, hello.version_min);
  PutFixed32(out, hello.version_max);
  PutFixed64(out, hello.sender.group.cluster);
  PutFixed32(out, hello.sender.group.group);
  PutFixed64(out, hello.sender.node);
  PutFixed64(out, hello.sender.process);
  out.push_back(static_cast<char>(hello.purpose));
  out.push_back(hello.has_secret ? 1 : 0);
  out.append(hello.nonce.data(), hello.nonce.size());
  PutFixed16(out, static_cast<std::uint16_t>(hello.sender.address.size()));
  out += hello.sender.address;
  if (hello.spread.sides != 0) {
    out.push_back(kSpreadTag);
    PutFixed64(out, hello.spread.link);
    out.push_back(static_cast<char>(hello.spread.sides));
  }
  if (hello.sender.is_searching) out.push_back(kSearchTag);
  return out;
}

Result<Hello> DecodeHello(std::string_view payload) {
  const Error malformed(Code::kCorruption, "a hello frame is malformed");
  if (payload.size() < 8) return malformed;
  const char* const bytes = payload.data();
  Hello hello;
  hello.version_min = LoadFixed32(bytes);
  hello.version_max = LoadFixed32(bytes + 4);
  if (std::max(hello.version_min, kOldestVersion) > std::min(hello.version_max, kProtocolVersion)) {
    return Error(
        Code::kNotSupported,
        fmt::format("the nodes have no protocol version in common ({} to {}, and {} to "
                    "{}): upgrade the older node",
                    hello.version_min, hello.version_max, kOldestVersion, kProtocolVersion));
  }
  if (payload.size() < kHelloFixedSize) return malformed;
  hello.sender.group = {LoadFixed64(bytes + 8), LoadFixed32(bytes + 16)};
  hello.sender.node = LoadFixed64(bytes + 20);
  hello.sender.process = LoadFixed64(bytes + 28);
  hello.purpose = static_cast<Purpose>(bytes[36]);
  hello.has_secret = bytes[37] == 1;
  payload.copy(hello.nonce.data(), hello.nonce.size(), 38);
  const std::size_t address_size = LoadFixed16(bytes + 70);
  if (hello.purpose < Purpose::kLink || hello.purpose > Purpose::kSide ||
      (bytes[37] != 0 && !hello.has_secret) || address_size > payload.size() - kHelloFixedSize) {
    return malformed;
  }
  hello.sender.address = payload.substr(kHelloFixedSize, address_size);
  std::string_view rest = payload.substr(kHelloFixedSize + address_size);
  if (rest.size() >= kSpreadSize && rest[0] == kSpreadTag) {
    hello.spread = {LoadFixed64(rest.data() + 1), static_cast<std::uint8_t>(rest[9])};
    rest.remove_prefix(kSpreadSize);
  }
  hello.sender.is_searching = rest.starts_with(kSearchTag);
  if (hello.purpose == Purpose::kSide && hello.spread.sides == 0) return malformed;
  RETURN_IF_ERROR(ValidateIdentity(hello.sender));
  return hello;
}

Status ValidateIdentity(const PeerIdentity& identity) {
  if (identity.node == 0) return Error(Code::kInvalidArgument, "a node ID must not be 0");
  const auto is_control = [](unsigned char c) { return c < ' ' || c == 0x7f; };
  if (identity.address.size() > kAddressMax ||
      std::any_of(identity.address.begin(), identity.address.end(), is_control)) {
    return Error(Code::kInvalidArgument,
                 fmt::format("an advertised address must be printable and have at most {} bytes: "
                             "check advertise-host",
                             kAddressMax));
  }
  return OkStatus();
}

}  // namespace beachdb::cluster::peers
