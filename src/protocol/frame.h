// A frame of the native protocol: around every request and every reply.
// Specified in docs/reference/protocol.md; its examples are checked by frame_test.cc.
//
//   offset  size  field
//        0     2  magic             BE AC: no request of RESP begins so
//        2     1  version           1
//        3     1  flags             1: buffered, 2: unordered; 0 in replies
//        4     4  length            of the payload
//        8     4  id                the client's choice; a reply has that of its request
//       12     4  deadline          milliseconds; 0: that of the connection, and in replies
//       16     4  payload checksum  CRC-32C
//       20     4  header checksum   CRC-32C of the 20 bytes before it
//       24     n  payload           request: arguments, each a varint size and bytes; reply:
//       reply.h
//
// Errors: kInvalidArgument; kNotSupported for another version or an unknown flag.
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

// The frame at the front of `in`; nullopt: it is not whole yet.
Result<std::optional<Frame>> DecodeFrame(std::string_view in, std::size_t payload_max);
// Fills in the header, for which there is room at `begin`; the payload is all behind it.
void SealFrame(std::string& out, std::size_t begin, const FrameHead& head);

// As RespParser::Parse.
Result<std::size_t> ParseRequestFrame(std::string_view in, std::size_t bytes_max, Request& request);
void AppendRequestFrame(std::string& out, const Request& request);

}  // namespace beachdb::protocol
