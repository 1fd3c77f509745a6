// Writes a file sequentially in large aligned chunks, and computes its checksum along the way.
//
// The caller builds blocks directly in the write buffer, which avoids a copy. With direct I/O,
// every write is a multiple of the file's alignment. The last write is padded, and the file is then
// truncated to its real size.
//
// Thread safety: not thread-safe.
// Memory: about 1 MiB, or more while the buffer holds a larger block.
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

  // Returns buffer space for the `size` bytes at file position offset(). The pointer is valid until
  // Commit.
  char* Reserve(std::size_t size);
  // Appends the first `size` reserved bytes to the file. It issues a write once enough data is
  // buffered.
  Status Commit(std::size_t size);
  Status Append(std::string_view bytes);

  // Sets an incompatible feature bit in the file header. REQUIRES: a table's header was appended.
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
