#include "io/aligned_read.h"

#include <cstring>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/exit_safe.h"
#include "base/try.h"

namespace beachdb {

// Takes the buffer that the calling thread keeps for reuse. Allocates a new buffer if this is the
// thread's first read, or if another ReadBuffer is already using the thread's buffer.
ReadBuffer::ReadBuffer() {
  if (auto* spare = InstanceOfThread<Memory>()) memory_ = std::move(*spare);
  if (memory_ != nullptr) return;
  memory_.reset(static_cast<char*>(::operator new(kReadBufferSize, kAlignment)));
}

ReadBuffer::~ReadBuffer() {
  if (auto* spare = InstanceOfThread<Memory>()) *spare = std::move(memory_);
}

Result<std::size_t> ReadUnaligned(File& file, std::uint64_t offset, std::span<char> out) {
  if (file.alignment() == 1) return file.ReadAt(offset, out);
  CHECK(kReadBufferSize % file.alignment() == 0);
  const ReadBuffer buffer;
  std::size_t done = 0;
  while (done < out.size()) {
    const std::uint64_t from = offset + done;
    // Limit the size of this read so that it ends on an alignment boundary. Every later read of the
    // loop then starts at an aligned offset.
    const std::size_t room = kReadBufferSize - from % file.alignment();
    const CoveringRange range(file, from, std::min(out.size() - done, room));
    ASSIGN_OR_RETURN(const std::size_t got, file.ReadAt(range.begin, {buffer.data(), range.size}));
    const std::size_t part = range.WantedOf(got);
    std::memcpy(out.data() + done, buffer.data() + range.skip, part);
    done += part;
    if (part < range.wanted) break;  // reached the end of the file
  }
  return done;
}

Status CheckComplete(std::uint64_t offset, std::size_t size, const Result<std::size_t>& got) {
  if (!got.ok()) return got.error();
  if (*got == size) return OkStatus();
  return Error(Code::kCorruption,
               fmt::format("file ends at {}, want {} bytes at {}", offset + *got, size, offset));
}

Status ReadExactly(File& file, std::uint64_t offset, std::span<char> out) {
  return CheckComplete(offset, out.size(), ReadUnaligned(file, offset, out));
}

}  // namespace beachdb
