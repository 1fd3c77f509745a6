// Decompresses gzip, zstd and lz4 incrementally. Concatenated streams are read as one, as the
// command-line tools of these formats do.
//
// This class is not thread-safe. Its memory use is the size of the decompression window, which is
// at most 128 MiB (for zstd). It returns kInvalidArgument if the data is corrupt or needs a larger
// window.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>

#include "beachdb/result.h"
#include "tools/import/file_kind.h"

namespace beachdb::tools {

class Decompressor {
 public:
  // `kind` must be kGzip, kZstd or kLz4.
  explicit Decompressor(FileKind kind);
  ~Decompressor();
  Decompressor(Decompressor&&) noexcept;
  Decompressor& operator=(Decompressor&&) = delete;
  Decompressor(const Decompressor&) = delete;
  Decompressor& operator=(const Decompressor&) = delete;

  // Consumes bytes from the front of `in`, and returns the number of bytes written to `out`.
  // Returns 0 if it needs more input.
  Result<std::size_t> Expand(std::string_view& in, std::span<char> out);
  // Returns true if every compressed stream that has started has also ended. If the input ends
  // while this method returns false, the file is truncated.
  bool complete() const { return complete_; }

 private:
  struct Contexts;

  Result<std::size_t> ExpandGzip(std::string_view& in, std::span<char> out);
  Result<std::size_t> ExpandZstd(std::string_view& in, std::span<char> out);
  Result<std::size_t> ExpandLz4(std::string_view& in, std::span<char> out);

  FileKind kind_;
  std::unique_ptr<Contexts> contexts_;
  bool complete_ = true;
};

}  // namespace beachdb::tools
