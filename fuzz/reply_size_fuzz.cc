// Fuzzes SizeOfFirstReply. The size that it finds must not depend on the bytes after the reply.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/check.h"
#include "protocol/reply_size.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace beachdb::protocol;
  const std::string input(data, data + size);
  for (const Dialect dialect : {Dialect::kResp3, Dialect::kNative, Dialect::kUnframed}) {
    const std::optional<std::size_t> first = SizeOfFirstReply(input, dialect);
    if (!first) continue;
    CHECK(*first > 0 && *first <= size);
    CHECK(SizeOfFirstReply(input.substr(0, *first), dialect) == first);
  }
  return 0;
}
