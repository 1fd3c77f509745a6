// A segment holds the batches between two positions of a log, or says that they are missing.
// docs/internals/formats/archive.md specifies it. Integers are little-endian.
//
//   offset  size  field
//        0     8  magic          "BEACHSEG"
//        8     2  version        1
//       10     1  kind           0 batches, 1 gap
//       11     1  compression    0 none, 1 one LZ4 block
//       12     4  log
//       16     8  timeline
//       24     8  after          position
//       32     8  last           position, above `after`
//       40     8  history        of `last`
//       48     8  previous time
//       56     8  last time
//       64     8  size           of the body without compression
//       72     8  body checksum  XXH3 of the stored body
//       80     8  history        of `after`
//       88     4  checksum       CRC-32C of the preceding bytes
//       92        body           for each batch: the increases of the position and of the time,
//                                and the batch's size, as varints, and then the batch
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "archive/log_source.h"
#include "archive/names.h"
#include "beachdb/result.h"

namespace beachdb::archive {

inline constexpr std::size_t kSegmentHeaderBytes = 92;
// A writer ends a segment when its body has reached this size.
inline constexpr std::size_t kSegmentBytes = 8u << 20;
// No body is larger. The limit leaves space for the largest batch, and is within that of LZ4.
inline constexpr std::size_t kSegmentBodyBytesMax = 1536u << 20;

enum class SegmentKind : std::uint8_t { kBatches = 0, kGap = 1 };

struct SegmentHeader {
  LogId log = {};
  SegmentKind kind = SegmentKind::kBatches;
  Point after = {};
  Point last = {};
  std::uint64_t previous_time_ms = 0;
  std::uint64_t last_time_ms = 0;  // Only that of a gap may be before `previous_time_ms`.
  bool compressed = false;
  std::uint64_t body_bytes = 0;  // without compression
  std::uint64_t body_checksum = 0;

  bool is_gap() const { return kind == SegmentKind::kGap; }

  friend bool operator==(const SegmentHeader&, const SegmentHeader&) = default;
};

struct EncodedSegment {
  SegmentHeader header;
  std::string bytes;  // the whole object, for SegmentName(header.log, header.after.position)
};

// Builds one segment of batches. It is not thread-safe.
class SegmentBuilder {
 public:
  SegmentBuilder(LogId log, Point after, std::uint64_t previous_time_ms);

  // Appends a batch, and returns the time that the segment stores for it. That is the later of
  // `time_ms` and the time before it, and is the time that the batch's event must have.
  // REQUIRES: `position` is above `after` and all earlier positions, and the body stays within
  // kSegmentBodyBytesMax.
  std::uint64_t Add(std::uint64_t position, std::uint64_t time_ms, std::string_view batch);

  bool empty() const { return body_bytes() == 0; }
  std::size_t body_bytes() const { return bytes_.size() - kSegmentHeaderBytes; }

  // Returns the segment, which is compressed if that makes it smaller. It may have no batches.
  // REQUIRES: `last` is above `after`, and not below the position of any batch.
  EncodedSegment Finish(Point last) &&;

 private:
  SegmentHeader header_;  // `last` and `last_time_ms` are those of the latest batch
  std::string bytes_;     // space for the header, and then the body
};

// Returns the segment that records a gap. REQUIRES: `last` is above `after`.
EncodedSegment EncodeGap(LogId log, Point after, Point last, std::uint64_t previous_time_ms,
                         std::uint64_t last_time_ms);

// Decodes the header at the start of `bytes`, and ignores the rest. Returns kCorruption if it is
// damaged, and kNotSupported if it has a newer version.
Result<SegmentHeader> DecodeSegmentHeader(std::string_view bytes);

// Returns kCorruption unless the header belongs into the object SegmentName(log, after).
Status CheckSegmentPlace(const SegmentHeader& header, LogId log, std::uint64_t after);

struct BatchView {
  std::uint64_t position = 0;
  std::uint64_t time_ms = 0;
  std::string_view bytes;
};

// Reads the batches of one segment in order. It is not thread-safe.
class SegmentDecoder {
 public:
  // Takes a whole object, and checks its checksums and the order, positions and times of its
  // batches, but not their operations. The errors are those of DecodeSegmentHeader.
  static Result<SegmentDecoder> Open(std::string bytes);

  const SegmentHeader& header() const { return header_; }
  // Sets `batch` to the next batch, or returns false at the end. The bytes remain valid until the
  // decoder is moved or destroyed.
  bool Next(BatchView& batch);

 private:
  SegmentDecoder(const SegmentHeader& header, std::string body, std::size_t offset);

  SegmentHeader header_;
  std::string body_;
  std::size_t offset_;  // of the next batch in `body_`
  std::uint64_t position_;
  std::uint64_t time_ms_;
};

}  // namespace beachdb::archive
