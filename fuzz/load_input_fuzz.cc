// Fuzzes the input formats of `beach load`. The first byte selects the format and its options.
// Reading must reach the end or return an error, give the same result after a rewind, and produce
// only valid batches.
#include <sys/mman.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "kv/batch_format.h"
#include "tools/import/load_input.h"

namespace {

using beachdb::WriteBatch;
using namespace beachdb::tools;

// Reads the whole input. Returns the bytes of the resulting batch, followed by the error message if
// reading failed.
std::string ReadAll(LoadInput& input) {
  WriteBatch batch;
  for (;;) {
    const auto more = input.Next();
    if (!more.ok()) return std::string(batch.bytes()) + more.error().message();
    if (!*more) return std::string(batch.bytes());
    const std::uint32_t before = batch.count();
    if (const auto added = input.AddTo(batch); !added.ok()) {
      CHECK(!added.error().message().empty());
      CHECK(batch.count() == before);
      return std::string(batch.bytes()) + added.error().message();
    }
    CHECK(beachdb::ValidateBatch(batch.bytes()).ok());
    CHECK(batch.count() - before == input.records());
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const int fd = ::memfd_create("input", MFD_CLOEXEC);
  CHECK(fd >= 0);
  CHECK(::write(fd, data + 1, size - 1) == static_cast<ssize_t>(size - 1));
  LoadSource source;
  source.path = "/proc/self/fd/" + std::to_string(fd);
  source.format = static_cast<LoadFormat>(data[0] & 3);
  source.hex = source.format == LoadFormat::kTsv && (data[0] & 4) != 0;
  source.no_header = source.format == LoadFormat::kCsv && (data[0] & 4) != 0;
  if (source.format == LoadFormat::kJsonl && (data[0] & 4) != 0) source.key = "key";
  if (source.format != LoadFormat::kBatches && (data[0] & 8) != 0) source.encoding = "windows-1252";
  auto input = LoadInput::Open(source);
  CHECK(input.ok());
  const std::string first = ReadAll(*input);
  CHECK(input->Rewind().ok());
  CHECK(ReadAll(*input) == first);
  ::close(fd);
  return 0;
}
