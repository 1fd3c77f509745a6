// Reads an arbitrary byte range from a file that requires aligned I/O (see File::alignment). The
// enclosing aligned range is read into an aligned buffer, and the requested bytes are copied out.
//
// All functions are thread-safe. A thread keeps its buffer until it exits, so later reads do not
// allocate. Only the touched pages of the buffer become resident, which is a few pages if the
// blocks are small.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <span>

#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb {

inline constexpr std::size_t kReadBufferSize = 512u << 10;  // in bytes

// Borrows the calling thread's read buffer for one or more reads. The buffer has kReadBufferSize
// bytes and is aligned for any file. The object must be destroyed on the thread that created it.
class ReadBuffer {
 public:
  ReadBuffer();
  ~ReadBuffer();
  ReadBuffer(const ReadBuffer&) = delete;
  ReadBuffer& operator=(const ReadBuffer&) = delete;

  char* data() const { return memory_.get(); }

 private:
  static constexpr std::align_val_t kAlignment{4096};
  struct Free {
    void operator()(char* p) const { ::operator delete(static_cast<void*>(p), kAlignment); }
  };
  using Memory = std::unique_ptr<char, Free>;

  Memory memory_;
};

// The smallest aligned range of a file that contains a given byte range.
struct CoveringRange {
  CoveringRange(const File& file, std::uint64_t offset, std::size_t bytes)
      : begin(offset / file.alignment() * file.alignment()),
        skip(static_cast<std::size_t>(offset - begin)),
        wanted(bytes),
        size((skip + bytes + file.alignment() - 1) / file.alignment() * file.alignment()) {}

  // Returns how many of the bytes that the caller asked for are available, given that a read of the
  // enclosing aligned range returned `got` bytes.
  std::size_t WantedOf(std::size_t got) const {
    return got <= skip ? 0 : std::min(got - skip, wanted);
  }

  std::uint64_t begin;
  std::size_t skip;    // offset of the requested bytes within the aligned range
  std::size_t wanted;  // number of requested bytes
  std::size_t size;
};

// Works like File::ReadAt, but accepts any offset, size and destination address. A range that is
// larger than the read buffer is read in several pieces.
Result<std::size_t> ReadUnaligned(File& file, std::uint64_t offset, std::span<char> out);
// Works like ReadUnaligned, but returns kCorruption if the file ends before `out` is full.
Status ReadExactly(File& file, std::uint64_t offset, std::span<char> out);
// Checks that a read of `size` bytes at `offset` was complete. `got` is the result of that read.
// Returns the read's error if the read failed, and kCorruption if the read returned too few bytes.
Status CheckComplete(std::uint64_t offset, std::size_t size, const Result<std::size_t>& got);

}  // namespace beachdb
