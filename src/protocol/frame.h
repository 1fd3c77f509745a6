// Encodes and decodes the frames of the native protocol. Every request and every reply is one
// frame. docs/reference/protocol.md specifies the format, and frame_test.cc checks its examples.
//
//   offset  size  field             content
//        0     2  magic             BE AC, which no RESP request starts with
//        2     1  version           1
//        3     1  flags             1 = buffered, 2 = unordered; 0 in replies
//        4     4  length            the size of the payload
//        8     4  id                chosen by the client, and repeated in the reply
//       12     4  deadline          in milliseconds; 0 for the connection's default, and in replies
//       16     4  payload checksum  CRC-32C
//       20     4  header checksum   CRC-32C of the preceding 20 bytes
//       24     n  payload           a request's arguments, each as a varint size and the bytes,
//                                   or a reply's value (see reply.h)
//
// Decoding returns kNotSupported for an unknown version or flag, and kInvalidArgument for any other
// malformed frame.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "protocol/request.h"

namespace beachdb::protocol {

inline constexpr std::string_view kFrameMagic = "\xbe\xac";
inline constexpr std::size_t kFrameHeaderSize = 24;

struct FrameHead {
  std::uint32_t id = 0;
  std::uint32_t deadline_ms = 0;
  std::uint8_t flags = 0;
};

struct Frame {
  FrameHead head;
  std::string_view payload;
  std::size_t size() const { return kFrameHeaderSize + payload.size(); }
};

// Returns the frame at the start of `in`, or nullopt if it is still incomplete.
Result<std::optional<Frame>> DecodeFrame(std::string_view in, std::size_t payload_max);
// Fills in the header of a frame. The caller has reserved kFrameHeaderSize bytes at offset `begin`,
// and the rest of `out` is the payload.
void SealFrame(std::string& out, std::size_t begin, const FrameHead& head);

// Parses the request frame at the start of `in` into `request`, whose arguments then point into
// `in`. Returns the size of the frame, or 0 if it is still incomplete.
Result<std::size_t> ParseRequestFrame(std::string_view in, std::size_t bytes_max, Request& request);
void AppendRequestFrame(std::string& out, const Request& request);

}  // namespace beachdb::protocol
