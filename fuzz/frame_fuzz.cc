// Fuzzes the decoders of the native protocol. The input is parsed as a raw frame, a request in a
// frame with valid checksums, a reply, a batch and a DUMP payload. An accepted request must encode
// back to the same bytes.
#include <cstddef>
#include <cstdint>
#include <string>

#include <isa-l/crc64.h>

#include "base/check.h"
#include "base/coding.h"
#include "protocol/answer.h"
#include "protocol/batch_steps.h"
#include "protocol/dump_payload.h"
#include "protocol/frame.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace beachdb;
  using namespace beachdb::protocol;
  std::string input(data, data + size);
  std::string sealed = std::string(kFrameHeaderSize, '\0') + input;
  SealFrame(sealed, 0, {});
  for (const std::string& bytes : {input, sealed}) {
    Request request;
    const Result<std::size_t> taken = ParseRequestFrame(bytes, 1u << 20, request);
    if (!taken.ok() || *taken == 0) continue;
    std::string again;
    AppendRequestFrame(again, request);
    CHECK(again == bytes.substr(0, *taken));
  }
  static_cast<void>(DecodeAnswer(input));
  static_cast<void>(VisitBatch(input, [](const BatchStep&) { return OkStatus(); }));
  PutFixed64(input, ~crc64_jones_refl(UINT64_MAX, data, size));
  if (const auto value = DecodeDump(input, 1u << 20); value.ok())
    CHECK(*DecodeDump(EncodeDump(*value), 0) == *value);
  return 0;
}
