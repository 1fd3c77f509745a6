// The bytes on a peer connection, as specified in docs/internals/formats/peer-protocol.md. Each
// side sends the magic and then frames:
//
//   offset  size  field
//        0     4  checksum   CRC-32C of the rest of the frame
//        4     3  size       payload bytes, at most kPayloadMax
//        7     1  type       a FrameType
//        8     4  guard      the complement of bytes 4 to 7
//       12  size  payload
//
// The guard reveals a damaged size at once, instead of after a wait for bytes that were never sent.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "peers/byte_buffer.h"
#include "peers/peer_identity.h"

namespace beachdb::cluster::peers {

// The magic is a complete line, so that a Redis or HTTP server answers it and can be recognised.
inline constexpr std::string_view kMagic = "BEACH.PEER\r\n";
inline constexpr std::size_t kHeaderSize = 12;
inline constexpr std::size_t kPayloadMax = 64u << 10;
inline constexpr std::size_t kHandshakePayloadMax = 2u << 10;
inline constexpr std::size_t kAddressMax = 300;

enum class FrameType : std::uint8_t {
  kHello = 1,
  kProof,
  kAccept,
  kRefuse,
  kRedundant,
  kKeepalive,
  kJoined,
  kUrgentPiece,
  kUrgentEnd,
  kBulkPiece,
  kBulkEnd,
  kSpread,
};

struct Frame {
  FrameType type;
  std::string_view payload;
};

// Appends a frame whose payload is `head` and `tail`. REQUIRES: they have at most kPayloadMax
// bytes.
void AppendFrame(ByteBuffer& out, FrameType type, std::string_view head,
                 std::string_view tail = {});

// Returns the frame at the start of `in`, or nullopt if it is incomplete. Returns kCorruption if it
// is damaged or its payload is larger than `payload_max`. The caller checks the type.
Result<std::optional<Frame>> ParseFrame(std::string_view in, std::size_t payload_max);

// Returns whether `in` starts with the whole magic. If it starts with anything other than a part of
// the magic, the error says which protocol the bytes seem to belong to.
Result<bool> ParseMagic(std::string_view in);

enum class Purpose : std::uint8_t { kLink = 1, kChannel, kSide };

// The part of a hello that concerns side connections. It is sent only if `sides` is not 0.
struct Spread {
  std::uint64_t link = 0;  // a number for the link that is unique in the dialler's process
  // The number of side connections that the sender offers. The dialler of a side connection sends
  // the position of that connection instead, counted from 1.
  std::uint8_t sides = 0;
};

struct Hello {
  std::uint32_t version_min = kOldestVersion;
  std::uint32_t version_max = kProtocolVersion;
  Purpose purpose = Purpose::kLink;
  bool has_secret = false;
  std::array<char, 32> nonce = {};
  PeerIdentity sender;
  Spread spread = {};
};

std::string EncodeHello(const Hello& hello);
// Returns kNotSupported if the sender has no version in common with this build. Bytes after the
// known fields are ignored, so that later versions can add fields.
Result<Hello> DecodeHello(std::string_view payload);

// Checks that a hello can carry `identity`.
Status ValidateIdentity(const PeerIdentity& identity);

}  // namespace beachdb::cluster::peers
