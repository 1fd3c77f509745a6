// Fuzzes the decoders of a receipt, of its key and of the counter. An accepted input must encode
// back to the same bytes.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "types/receipt.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace types = beachdb::types;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto receipt = types::DecodeReceipt(bytes); receipt.ok())
    CHECK(!receipt->elements.empty() && types::EncodeReceipt(*receipt) == bytes);
  if (const auto last = types::DecodeLastReceipt(bytes); last.ok())
    CHECK(types::EncodeLastReceipt(*last) == bytes);
  const auto number = types::NumberOfReceipt(bytes);
  if (number.ok() && bytes.starts_with(types::kLastReceiptKey))
    CHECK(types::ReceiptKey(types::DatabaseOfReceipt(bytes), *number) == bytes);
  return 0;
}
