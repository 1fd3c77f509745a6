// Fuzzes the decoders of the native protocol. The input is parsed as a raw frame, a request in a
// frame with valid checksums, a reply and a batch. An accepted request must encode
// back to the same bytes.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "protocol/answer.h"
#include "protocol/batch_steps.h"
#include "protocol/frame.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace beachdb;
  using namespace beachdb::protocol;
  const std::string input(data, data + size);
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
  return 0;
}
