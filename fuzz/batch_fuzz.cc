// Fuzzes the batch decoder. An accepted batch must be readable to its end and encode back to the
// same bytes. A marked put must also survive the public API that rewrites it.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "beachdb/write_batch.h"
#include "kv/batch_format.h"
#include "kv/expiry.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace beachdb;
  const std::string input(data, data + size);
  auto batch = WriteBatch::FromBytes(input);
  if (!batch.ok()) return 0;
  std::string again(kBatchHeaderSize, '\0');
  BatchReader reader(batch->bytes());
  std::uint32_t count = 0;
  for (BatchOp op; reader.Next(op); ++count) {
    const std::size_t offset = again.size();
    CHECK(AppendBatchOp(again, op).ok());
    if (op.kind != Kind::kPutMarked) continue;
    WriteBatch marked;
    CHECK(marked.PutMarked(op.key, ValueBehindExpiry(op.value), ExpiresAt(op.value)).ok());
    CHECK(marked.bytes().substr(kBatchHeaderSize) == again.substr(offset));
  }
  CHECK(count == batch->count());
  CHECK(again == input);
  return 0;
}
