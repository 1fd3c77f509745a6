#include "protocol/frame.h"

#include <fmt/format.h>

#include "base/coding.h"
#include "base/crc32c.h"
#include "base/strings.h"
#include "base/try.h"

namespace beachdb::protocol {
namespace {

constexpr std::uint8_t kFrameVersion = 1;
constexpr std::uint8_t kFlagBuffered = 1;
constexpr std::uint8_t kFlagUnordered = 2;

Error FrameError(const std::string& why) { return {Code::kInvalidArgument, "frame: " + why}; }

}  // namespace

Result<std::optional<Frame>> DecodeFrame(std::string_view in, std::size_t payload_max) {
  if (!kFrameMagic.starts_with(in.substr(0, 2))) return FrameError("it does not begin with BE AC");
  if (in.size() < kFrameHeaderSize) return std::optional<Frame>();
  if (crc32c::Value(in.substr(0, 20)) != LoadFixed32(&in[20]))
    return FrameError("header checksum mismatch");
  const auto version = static_cast<std::uint8_t>(in[2]);
  const FrameHead head{LoadFixed32(&in[8]), LoadFixed32(&in[12]), static_cast<std::uint8_t>(in[3])};
  if (version != kFrameVersion || head.flags > (kFlagBuffered | kFlagUnordered)) {
    return Error(
        Code::kNotSupported,
        fmt::format("frame: unsupported version {} or flags {}; this build speaks version {}",
                    version, head.flags, kFrameVersion));
  }
  const std::size_t length = LoadFixed32(&in[4]);
  if (length > payload_max) {
    return FrameError(fmt::format("the payload has {} bytes, but the limit is {}", length,
                                  FormatBytes(payload_max)));
  }
  const std::string_view payload = in.substr(kFrameHeaderSize, length);
  if (payload.size() < length) return std::optional<Frame>();
  if (crc32c::Value(payload) != LoadFixed32(&in[16]))
    return FrameError("payload checksum mismatch");
  return std::optional(Frame{head, payload});
}

void SealFrame(std::string& out, std::size_t begin, const FrameHead& head) {
  const std::string_view payload = std::string_view(out).substr(begin + kFrameHeaderSize);
  char* const header = &out[begin];
  kFrameMagic.copy(header, 2);
  header[2] = kFrameVersion;
  header[3] = static_cast<char>(head.flags);
  StoreFixed32(header + 4, static_cast<std::uint32_t>(payload.size()));
  StoreFixed32(header + 8, head.id);
  StoreFixed32(header + 12, head.deadline_ms);
  StoreFixed32(header + 16, crc32c::Value(payload));
  StoreFixed32(header + 20, crc32c::Value({header, 20}));
}

Result<std::size_t> ParseRequestFrame(std::string_view in, std::size_t bytes_max,
                                      Request& request) {
  request.too_large = in.size() >= kFrameHeaderSize && LoadFixed32(&in[4]) > bytes_max &&
                      DecodeFrame(in.substr(0, kFrameHeaderSize), SIZE_MAX).ok();
  ASSIGN_OR_RETURN(const std::optional<Frame> frame, DecodeFrame(in, bytes_max));
  if (!frame) return std::size_t{0};
  request.id = frame->head.id;
  request.deadline_ms = frame->head.deadline_ms;
  request.buffered = (frame->head.flags & kFlagBuffered) != 0;
  request.unordered = (frame->head.flags & kFlagUnordered) != 0;
  request.args.clear();
  std::string_view rest = frame->payload;
  do {
    if (request.args.size() == kArgumentsMax) return FrameError("too many arguments");
    if (!GetLengthPrefixed(rest, request.args.emplace_back()))
      return FrameError("an argument is cut short");
  } while (!rest.empty());
  return frame->size();
}

void AppendRequestFrame(std::string& out, const Request& request) {
  const std::size_t begin = out.size();
  out.append(kFrameHeaderSize, '\0');
  for (const std::string_view arg : request.args) PutLengthPrefixed(out, arg);
  const int flags =
      (request.buffered ? kFlagBuffered : 0) | (request.unordered ? kFlagUnordered : 0);
  SealFrame(out, begin, {request.id, request.deadline_ms, static_cast<std::uint8_t>(flags)});
}

}  // namespace beachdb::protocol
