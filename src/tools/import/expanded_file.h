// Reads an InputFile and decompresses it if necessary. gzip, zstd and lz4 are detected by their
// magic bytes, and other files are read unchanged.
//
// This class is not thread-safe. It returns the errors of InputFile, and kInvalidArgument if the
// compressed data is corrupt or truncated. A file of a known but unsupported type also gives
// kInvalidArgument, with a message that says how to convert the file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "tools/import/decompressor.h"
#include "tools/import/input_file.h"

namespace beachdb::tools {

class ExpandedFile {
 public:
  // Opens the file without reading from it. The path "-" means standard input.
  static Result<ExpandedFile> Open(const std::string& path);

  // Reads decompressed data into `out`. Returns the number of bytes read, which may be less than
  // the size of `out`, or 0 at the end of the input.
  Result<std::size_t> Read(std::span<char> out);
  // Restarts from the beginning of the input. Requires is_file().
  Status Rewind();

  const std::string& name() const { return file_.name(); }
  bool is_file() const { return file_.is_file(); }
  // bytes_read() and total_bytes() count the bytes of the file on disk, before decompression.
  std::uint64_t bytes_read() const { return file_.bytes_read(); }
  std::uint64_t total_bytes() const { return file_.total_bytes(); }

 private:
  explicit ExpandedFile(InputFile file) : file_(std::move(file)) {}

  // Reads enough of the file to detect its type.
  Status Recognise();
  // Appends more of the file to input_. Returns false at the end of the file.
  Result<bool> ReadMore();

  InputFile file_;
  bool recognised_ = false;
  std::optional<Decompressor> decompressor_;
  std::string input_;      // bytes read from the file
  std::size_t taken_ = 0;  // the number of bytes of input_ already consumed
};

}  // namespace beachdb::tools
