// Fuzzes the decoder for composite keys. An accepted key must encode back to the same bytes.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "beachdb/key.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace beachdb;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  KeyReader reader(bytes);
  KeyWriter writer;
  while (!reader.AtEnd()) {
    std::string text;
    std::int64_t number = 0;
    std::uint64_t large = 0;
    if (reader.Read(text).ok()) {
      writer.Write(text);
    } else if (reader.Read(number).ok()) {
      writer.Write(number);
    } else if (reader.Read(large).ok()) {
      writer.Write(large);
    } else {
      CHECK(!reader.End().ok());
      return 0;
    }
  }
  CHECK(writer.key() == bytes);
  return 0;
}
