// Fuzzes the reader of export streams. It must reach the end or return an error. Every batch that
// it returns must be valid and match the input bytes.
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/check.h"
#include "kv/batch_format.h"
#include "stream/export_stream.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace beachdb;
  std::string_view left(reinterpret_cast<const char*>(data), size);
  ExportReader reader("export", [&](std::span<char> out) -> Result<std::size_t> {
    const std::size_t taken = left.copy(out.data(), out.size());
    left.remove_prefix(taken);
    return taken;
  });
  std::string consumed;
  for (;;) {
    const auto more = reader.Next();
    if (!more.ok()) {
      CHECK(!more.error().message().empty());
      break;
    }
    if (!*more) break;
    consumed += reader.bytes();
    CHECK(consumed.size() == reader.offset());
    CHECK(ValidateBatch(reader.batch()).ok());
  }
  CHECK(consumed.size() <= size && consumed == std::string(data, data + consumed.size()));
  return 0;
}
