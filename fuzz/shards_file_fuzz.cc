// Fuzzes the decoder of the file SHARDS. The input is decoded as it is, and also with a valid
// checksum added to each line, so that mutations reach the fields.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "format/text_line.h"
#include "raft_store/shards_file.h"

namespace {

void CheckDecoding(std::string_view contents) {
  const auto file = beachdb::cluster::DecodeShardsFile(contents);
  if (!file.ok()) return;
  CHECK(beachdb::cluster::EncodeShardsFile(*file) == contents);
  for (const auto& [shard, entry] : file->shards) CHECK(beachdb::cluster::IsShardNumber(shard));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr std::size_t kWordsMax = 200;
  std::string_view bytes(reinterpret_cast<const char*>(data), size);
  CheckDecoding(bytes);
  std::string checked;
  while (!bytes.empty()) {
    const std::string_view words = bytes.substr(0, std::min(bytes.find('\n'), kWordsMax));
    checked += beachdb::EncodeTextLine(words);
    bytes.remove_prefix(std::min(words.size() + 1, bytes.size()));
  }
  CheckDecoding(checked);
  return 0;
}
