// Fuzzes the decoder of the file NODE. The input is read as it is, and also with a valid checksum,
// so that mutations reach the words. An accepted file must be written back with the same bytes.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "format/text_line.h"
#include "raft_store/node_file.h"
#include "tests/support/memory_file_system.h"

namespace beachdb::cluster {
namespace {

void TryNodeFile(std::string_view contents) {
  MemoryFileSystem fs;
  CHECK(fs.WriteFileSynced("d/NODE", contents).ok());
  const auto file = ReadNodeFile(fs, "d");
  if (!file.ok() || !file->has_value()) return;
  CHECK(WriteNodeFile(fs, "d", **file).ok());
  CHECK(fs.Bytes("d/NODE") == contents);
}

}  // namespace
}  // namespace beachdb::cluster

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr std::size_t kWordsMax = 200;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  beachdb::cluster::TryNodeFile(bytes);
  const std::string_view words = bytes.substr(0, kWordsMax);
  beachdb::cluster::TryNodeFile(beachdb::EncodeTextLine(words.substr(0, words.find('\n'))));
  return 0;
}
