// Fuzzes the decoder for the SCAN positions of redis-cluster-port. An accepted position must encode
// back to the same bytes.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/check.h"
#include "routing/spanning_cursor.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using beachdb::service::SlotCursor;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const std::optional<SlotCursor> cursor = SlotCursor::Decode(bytes))
    CHECK(cursor->Encode() == bytes);
  return 0;
}
