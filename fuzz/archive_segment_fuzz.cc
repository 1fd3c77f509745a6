// Fuzzes the decoder of an archive's segments. Each input is tried unchanged and with both
// checksums repaired. The batches of an accepted segment must build a segment with the same header.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "archive/segment.h"
#include "base/check.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "base/hash.h"

namespace beachdb::archive {
namespace {

void TrySegment(std::string bytes) {
  Result<SegmentDecoder> decoder = SegmentDecoder::Open(std::move(bytes));
  if (!decoder.ok()) return;
  SegmentHeader header = decoder->header();
  SegmentBuilder builder(header.log, header.after, header.previous_time_ms);
  for (BatchView batch; decoder->Next(batch);) {
    const std::uint64_t time_ms = builder.Add(batch.position, batch.time_ms, batch.bytes);
    CHECK(time_ms == batch.time_ms && !header.is_gap());
  }
  if (header.is_gap()) return;
  const EncodedSegment rebuilt = std::move(builder).Finish(header.last);
  header.compressed = rebuilt.header.compressed;
  header.body_checksum = rebuilt.header.body_checksum;
  CHECK(rebuilt.header == header);
  const Result<SegmentDecoder> again = SegmentDecoder::Open(rebuilt.bytes);
  CHECK(again.ok() && again->header() == header);
}

std::string WithChecksums(std::string bytes) {
  constexpr std::size_t kBodyChecksumAt = 72;
  constexpr std::size_t kChecksumAt = 88;
  if (bytes.size() < kSegmentHeaderBytes) return bytes;
  const std::string_view view = bytes;
  StoreFixed64(bytes.data() + kBodyChecksumAt, Hash64(view.substr(kSegmentHeaderBytes)));
  StoreFixed32(bytes.data() + kChecksumAt, crc32c::Value(view.substr(0, kChecksumAt)));
  return bytes;
}

}  // namespace
}  // namespace beachdb::archive

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string bytes(std::string_view(reinterpret_cast<const char*>(data), size));
  beachdb::archive::TrySegment(bytes);
  beachdb::archive::TrySegment(beachdb::archive::WithChecksums(bytes));
  return 0;
}
