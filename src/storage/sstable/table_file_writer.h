// Writes a file sequentially in large aligned chunks, and computes its checksum along the way.
//
// The caller builds blocks directly in the write buffer, which avoids a copy. With direct I/O,
// every write is a multiple of the file's alignment. The last write is padded, and the file is then
// truncated to its real size.
//
// Thread safety: not thread-safe.
// Memory: about 1 MiB, or 2 MiB with direct I/O, and more while the buffer holds a
// larger block.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/aligned_buffer.h"
#include "beachdb/result.h"
#include "io/file_system.h"

namespace beachdb {

class TableFileWriter {
 public:
  explicit TableFileWriter(std::unique_ptr<File> file);

  // Returns a buffer in which the caller can build the next `size` bytes of the file. The pointer
  // is valid until the next call to Commit.
  char* Reserve(std::size_t size);
  // Appends the first `size` bytes of the buffer that Reserve returned. The bytes are written to
  // the file once enough data has been buffered.
  Status Commit(std::size_t size);
  Status Append(std::string_view bytes);

  // Sets incompatible feature bits in the file header.
  // REQUIRES: the caller has already appended a table file header.
  Status AddFeature(std::uint32_t feature);

  // Writes the remaining data, truncates the file to its real size, and syncs and closes it.
  Status Finish();

  std::uint64_t offset() const { return written_ + used_; }
  std::uint32_t checksum() const { return checksum_; }  // CRC-32C of all committed bytes

 private:
  Status WriteFront(std::size_t size);
  Status WritePiece(std::size_t size);

  std::unique_ptr<File> file_;
  AlignedBuffer buffer_;
  std::size_t used_ = 0;
  std::uint64_t written_ = 0;
  std::uint32_t checksum_ = 0;
};

}  // namespace beachdb
