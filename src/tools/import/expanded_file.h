// An InputFile as it was before it was compressed: gzip, zstd and lz4 are recognised by their first
// bytes, and all else is read as it is.
//
// Thread safety: none.
// Errors: those of InputFile; kInvalidArgument: compressed bytes that are damaged or cut short, or
// a kind of file that only other programs can read (the message names the command).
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
  // "-" is standard input. Reads nothing yet.
  static Result<ExpandedFile> Open(const std::string& path);

  // Fewer bytes than asked: there may be more; none: the end.
  Result<std::size_t> Read(std::span<char> out);
  // Goes back to where it began. REQUIRES: is_file().
  Status Rewind();

  const std::string& name() const { return file_.name(); }
  bool is_file() const { return file_.is_file(); }
  // Of the file as it lies there.
  std::uint64_t bytes_read() const { return file_.bytes_read(); }
  std::uint64_t total_bytes() const { return file_.total_bytes(); }

 private:
  explicit ExpandedFile(InputFile file) : file_(std::move(file)) {}

  // Reads as much as it takes to tell what it is.
  Status Recognise();
  // Appends to input_; false: the end.
  Result<bool> ReadMore();

  InputFile file_;
  bool recognised_ = false;
  std::optional<Decompressor> decompressor_;
  std::string input_;      // read from the file,
  std::size_t taken_ = 0;  // and up to here handed on
};

}  // namespace beachdb::tools
