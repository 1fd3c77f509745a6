// Fuzzes the decoder of the messages that the nodes of a cluster exchange. Every message has
// exactly one encoding, so encoding an accepted message must give the input back.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "replication/messages.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto message = beachdb::cluster::DecodeMessage(bytes))
    CHECK(beachdb::cluster::EncodeMessage(*message) == bytes);
  return 0;
}
