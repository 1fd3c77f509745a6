// Any bytes as a file that `beach load` is given, in each format: read to the end or refused with a
// reason, the same both times, and what is taken are puts that a batch may hold. The first byte
// chooses the format and the options.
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

// The batch of all that could be read, and why it ended there.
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
  auto input = LoadInput::Open(source);
  CHECK(input.ok());
  const std::string first = ReadAll(*input);
  CHECK(input->Rewind().ok());
  CHECK(ReadAll(*input) == first);
  ::close(fd);
  return 0;
}
