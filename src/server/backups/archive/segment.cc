#include "archive/segment.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <lz4.h>

#include "base/check.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "base/hash.h"
#include "base/strings.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

constexpr std::string_view kSegmentMagic = "BEACHSEG";
constexpr std::uint16_t kSegmentVersion = 1;
constexpr std::size_t kSegmentChecksumAt = kSegmentHeaderBytes - 4;
// LZ4 needs at least one byte for every 255 bytes of output.
constexpr std::uint64_t kLz4RatioMax = 255;
static_assert(kSegmentBodyBytesMax <= LZ4_MAX_INPUT_SIZE);

Error DamagedSegment(std::string message) { return {Code::kCorruption, std::move(message)}; }

std::string EncodeSegmentHeader(const SegmentHeader& header) {
  std::string out(kSegmentMagic);
  PutFixed16(out, kSegmentVersion);
  out += static_cast<char>(header.kind);
  out += static_cast<char>(header.compressed);
  PutFixed32(out, header.log.log);
  for (const std::uint64_t field :
       {header.log.timeline, header.after.position, header.last.position, header.last.history,
        header.previous_time_ms, header.last_time_ms, header.body_bytes, header.body_checksum,
        header.after.history}) {
    PutFixed64(out, field);
  }
  PutFixed32(out, crc32c::Value(out));
  return out;
}

// Returns space for a header followed by the compressed body, or nullopt if that is not smaller.
std::optional<std::string> CompressSegmentBody(std::string_view body) {
  if (body.empty()) return std::nullopt;
  const int size = static_cast<int>(body.size());
  std::string out(kSegmentHeaderBytes + body.size(), '\0');
  const int stored =
      LZ4_compress_default(body.data(), out.data() + kSegmentHeaderBytes, size, size - 1);
  if (stored <= 0) return std::nullopt;
  out.resize(kSegmentHeaderBytes + static_cast<std::size_t>(stored));
  return out;
}

Result<std::string> ExpandSegmentBody(std::string_view stored, std::uint64_t body_bytes) {
  if (stored.size() < body_bytes && body_bytes <= stored.size() * kLz4RatioMax) {
    std::string body(body_bytes, '\0');
    const int size = static_cast<int>(body_bytes);
    const int expanded =
        LZ4_decompress_safe(stored.data(), body.data(), static_cast<int>(stored.size()), size);
    if (expanded == size) return body;
  }
  return DamagedSegment(
      fmt::format("the LZ4 block of {} bytes does not expand to the {} bytes that the header names",
                  stored.size(), body_bytes));
}

// Takes one batch off the front of `in`. Its position and time are the increases that are stored.
bool TakeStoredBatch(std::string_view& in, BatchView& increase) {
  return GetVarint64(in, increase.position) && GetVarint64(in, increase.time_ms) &&
         GetLengthPrefixed(in, increase.bytes);
}

Status CheckSegmentBody(const SegmentHeader& header, std::string_view body) {
  if (body.size() != header.body_bytes) {
    return DamagedSegment(fmt::format("the body has {} bytes, but the header names {}", body.size(),
                                      header.body_bytes));
  }
  if (header.is_gap()) return OkStatus();
  std::uint64_t positions_left = header.last.position - header.after.position;
  std::uint64_t ms_left = header.last_time_ms - header.previous_time_ms;
  while (!body.empty()) {
    const std::uint64_t offset = header.body_bytes - body.size();
    BatchView increase;
    if (!TakeStoredBatch(body, increase))
      return DamagedSegment(fmt::format("the batch at offset {} of the body is cut short", offset));
    if (increase.position == 0 || increase.position > positions_left ||
        increase.time_ms > ms_left) {
      return DamagedSegment(fmt::format(
          "the batch at offset {} of the body is outside the header's positions or times", offset));
    }
    positions_left -= increase.position;
    ms_left -= increase.time_ms;
  }
  if (ms_left == 0) return OkStatus();
  return DamagedSegment("the header's last time is not that of the last batch");
}

}  // namespace

SegmentBuilder::SegmentBuilder(LogId log, Point after, std::uint64_t previous_time_ms)
    : header_{.log = log,
              .after = after,
              .last = after,
              .previous_time_ms = previous_time_ms,
              .last_time_ms = previous_time_ms},
      bytes_(kSegmentHeaderBytes, '\0') {}

std::uint64_t SegmentBuilder::Add(std::uint64_t position, std::uint64_t time_ms,
                                  std::string_view batch) {
  CHECK(position > header_.last.position);
  time_ms = std::max(time_ms, header_.last_time_ms);
  PutVarint64(bytes_, position - header_.last.position);
  PutVarint64(bytes_, time_ms - header_.last_time_ms);
  PutLengthPrefixed(bytes_, batch);
  CHECK(body_bytes() <= kSegmentBodyBytesMax);
  header_.last.position = position;
  header_.last_time_ms = time_ms;
  return time_ms;
}

EncodedSegment SegmentBuilder::Finish(Point last) && {
  CHECK(last.position > header_.after.position && last.position >= header_.last.position);
  header_.last = last;
  header_.body_bytes = body_bytes();
  std::optional<std::string> smaller =
      CompressSegmentBody(std::string_view(bytes_).substr(kSegmentHeaderBytes));
  header_.compressed = smaller.has_value();
  if (smaller) bytes_ = *std::move(smaller);
  header_.body_checksum = Hash64(std::string_view(bytes_).substr(kSegmentHeaderBytes));
  EncodeSegmentHeader(header_).copy(bytes_.data(), kSegmentHeaderBytes);
  return {header_, std::move(bytes_)};
}

EncodedSegment EncodeGap(LogId log, Point after, Point last, std::uint64_t previous_time_ms,
                         std::uint64_t last_time_ms) {
  CHECK(last.position > after.position);
  const SegmentHeader header{.log = log,
                             .kind = SegmentKind::kGap,
                             .after = after,
                             .last = last,
                             .previous_time_ms = previous_time_ms,
                             .last_time_ms = last_time_ms,
                             .body_checksum = Hash64("")};
  return {header, EncodeSegmentHeader(header)};
}

Result<SegmentHeader> DecodeSegmentHeader(std::string_view bytes) {
  if (bytes.size() < kSegmentHeaderBytes) {
    return DamagedSegment(fmt::format("the header is cut short: want {} bytes, found {}",
                                      kSegmentHeaderBytes, bytes.size()));
  }
  if (!bytes.starts_with(kSegmentMagic)) {
    return DamagedSegment(fmt::format("bad magic: want {}, found {}", kSegmentMagic,
                                      EscapeBytes(bytes.substr(0, kSegmentMagic.size()))));
  }
  const char* const at = bytes.data();
  const std::uint32_t stored = LoadFixed32(at + kSegmentChecksumAt);
  const std::uint32_t actual = crc32c::Value(bytes.substr(0, kSegmentChecksumAt));
  if (stored != actual) {
    return DamagedSegment(
        fmt::format("header checksum mismatch: want {:08x}, found {:08x}", stored, actual));
  }
  const std::uint16_t version = LoadFixed16(at + 8);
  if (version > kSegmentVersion) {
    return Error(
        Code::kNotSupported,
        fmt::format("it has version {}, but this build reads version {}: use a newer build",
                    version, kSegmentVersion));
  }
  const auto kind = static_cast<std::uint8_t>(at[10]);
  const auto compression = static_cast<std::uint8_t>(at[11]);
  if (version == 0 || kind > 1 || compression > 1)
    return DamagedSegment("the header has an unknown version, kind or compression");
  const SegmentHeader header{.log = {LoadFixed64(at + 16), LoadFixed32(at + 12)},
                             .kind = static_cast<SegmentKind>(kind),
                             .after = {LoadFixed64(at + 24), LoadFixed64(at + 80)},
                             .last = {LoadFixed64(at + 32), LoadFixed64(at + 40)},
                             .previous_time_ms = LoadFixed64(at + 48),
                             .last_time_ms = LoadFixed64(at + 56),
                             .compressed = compression == 1,
                             .body_bytes = LoadFixed64(at + 64),
                             .body_checksum = LoadFixed64(at + 72)};
  if (header.last.position <= header.after.position ||
      (!header.is_gap() && header.last_time_ms < header.previous_time_ms)) {
    return DamagedSegment("the header says that the segment ends before it begins");
  }
  if (header.body_bytes > (header.is_gap() ? 0 : kSegmentBodyBytesMax))
    return DamagedSegment(fmt::format("a body of {} bytes is impossible", header.body_bytes));
  return header;
}

Status CheckSegmentPlace(const SegmentHeader& header, LogId log, std::uint64_t after) {
  if (header.log == log && header.after.position == after) return OkStatus();
  return DamagedSegment("its header says that it is " +
                        SegmentName(header.log, header.after.position));
}

SegmentDecoder::SegmentDecoder(const SegmentHeader& header, std::string body, std::size_t offset)
    : header_(header),
      body_(std::move(body)),
      offset_(offset),
      position_(header.after.position),
      time_ms_(header.previous_time_ms) {}

Result<SegmentDecoder> SegmentDecoder::Open(std::string bytes) {
  ASSIGN_OR_RETURN(const SegmentHeader header, DecodeSegmentHeader(bytes));
  const std::string_view stored = std::string_view(bytes).substr(kSegmentHeaderBytes);
  if (const std::uint64_t actual = Hash64(stored); actual != header.body_checksum) {
    return DamagedSegment(
        fmt::format("body checksum mismatch: want {:016x}, but the {} bytes have {:016x}",
                    header.body_checksum, stored.size(), actual));
  }
  if (!header.compressed) {
    RETURN_IF_ERROR(CheckSegmentBody(header, stored));
    return SegmentDecoder(header, std::move(bytes), kSegmentHeaderBytes);
  }
  ASSIGN_OR_RETURN(std::string body, ExpandSegmentBody(stored, header.body_bytes));
  RETURN_IF_ERROR(CheckSegmentBody(header, body));
  return SegmentDecoder(header, std::move(body), 0);
}

bool SegmentDecoder::Next(BatchView& batch) {
  std::string_view rest = std::string_view(body_).substr(offset_);
  BatchView increase;
  if (!TakeStoredBatch(rest, increase)) return false;
  offset_ = body_.size() - rest.size();
  position_ += increase.position;
  time_ms_ += increase.time_ms;
  batch = {position_, time_ms_, increase.bytes};
  return true;
}

}  // namespace beachdb::archive
