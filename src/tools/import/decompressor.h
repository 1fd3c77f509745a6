// Expands what gzip, zstd and lz4 have written, a piece at a time; several streams one behind the
// other are one, as their own programs have it.
//
// Thread safety: none. Memory: what the format needs to look back, at most 128 MiB (zstd).
// Errors: kInvalidArgument: damaged, or wants more memory.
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
  // REQUIRES: kGzip, kZstd or kLz4.
  explicit Decompressor(FileKind kind);
  ~Decompressor();
  Decompressor(Decompressor&&) noexcept;
  Decompressor& operator=(Decompressor&&) = delete;
  Decompressor(const Decompressor&) = delete;
  Decompressor& operator=(const Decompressor&) = delete;

  // Takes bytes off the front of `in`, and returns how many it has written to `out`: none when it
  // needs more than `in` held.
  Result<std::size_t> Expand(std::string_view& in, std::span<char> out);
  // Whether the input may end here: no stream has begun that has not ended.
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
