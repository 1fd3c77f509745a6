// Reads an InputFile and decompresses it if necessary. gzip, zstd and lz4 are detected by their
// magic bytes, and other files are read unchanged. Concatenated streams are read as one, as the
// command-line tools of these formats do.
//
// This class is not thread-safe. It holds the decompression window in memory, which is at most
// 128 MiB (for zstd). It returns the errors of InputFile, and kInvalidArgument if the compressed
// data is corrupt or truncated, or needs a larger window. A file of a known but unsupported type
// also gives kInvalidArgument, with a message that says how to convert the file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "tools/import/input_file.h"

namespace beachdb::tools {

// Calls a decompression library once. It removes the consumed bytes from the front of `in` and the
// written bytes from the front of `out`, and returns whether a compressed stream ends there.
using Decompressor = std::function<Result<bool>(std::string_view& in, std::span<char>& out)>;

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
  Result<std::size_t> Decompress(std::span<char> out);

  InputFile file_;
  bool recognised_ = false;
  Decompressor decompressor_;  // empty if the file is not compressed
  bool is_within_stream_ = false;
  std::string input_;      // bytes read from the file
  std::size_t taken_ = 0;  // the number of bytes of input_ already consumed
};

// Returns whether ExpandedFile may decompress or refuse a file that starts with `beginning`.
bool HasMagicBytes(std::string_view beginning);

}  // namespace beachdb::tools
