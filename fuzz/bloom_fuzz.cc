// Fuzzes the decoders of a Bloom filter's layout and of the pieces that BF.LOADCHUNK receives. The
// input is a piece without its magic and checksum. An accepted layout must encode back to the same
// bytes, and a filter that was loaded must work and pass the checker.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "types/bloom/dump.h"
#include "types/memory_records_test_util.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace types = beachdb::types;
  std::string_view input(reinterpret_cast<const char*>(data), size);
  std::string piece = std::string("BEACHBF1").append(input);
  beachdb::PutFixed32(piece, beachdb::crc32c::Value(piece));
  const auto first = types::LoadBloomLayout(piece);

  std::uint64_t cursor = 0;
  std::string_view encoded;
  if (!beachdb::GetVarint64(input, cursor) || !beachdb::GetLengthPrefixed(input, encoded)) return 0;
  const auto layout = types::BloomLayout::Decode(encoded);
  CHECK(first.ok() == (layout.ok() && cursor == types::kFirstBloomCursor && input.empty()));
  if (!layout.ok()) return 0;
  CHECK(layout->Encode() == encoded);

  types::MemoryRecords records(1);
  auto filter = types::BloomFilter::Create(*records.Open("key", types::Type::kBloom), *layout);
  if (!types::LoadBloomChunks(*filter, cursor, piece).ok()) return 0;
  CHECK(*filter->Add("item") == types::BloomFilter::Added::kFull || *filter->MayContain("item"));
  CHECK(filter->Save().ok());
  CHECK(types::CheckBloomFilter(*records.Open("key", types::Type::kBloom)).ok());
  return 0;
}
