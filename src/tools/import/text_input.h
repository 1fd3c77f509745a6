// Reads a text file as UTF-8. It decompresses the file (expanded_file.h), removes a byte order
// mark, and converts the text with iconv from the encoding of that mark, or else from the given
// encoding.
//
// Input with neither is passed through unchanged, because keys and values need not be text. Code
// that writes such lines must start its output with ByteOrderMarkFor, so that the first line is not
// mistaken for a mark or for magic bytes.
//
// This class is not thread-safe. It returns the errors of ExpandedFile, and kInvalidArgument if the
// system lacks the encoding or the input is invalid in it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "tools/import/expanded_file.h"

namespace beachdb::tools {

class TextInput {
 public:
  // Opens the file without reading from it. The path "-" means standard input. `encoding` is a name
  // that iconv knows, or empty.
  static Result<TextInput> Open(const std::string& path, const std::string& encoding = {});

  // Reads converted text into `out`. Returns the number of bytes read, which may be less than the
  // size of `out`, or 0 at the end of the input. REQUIRES: `out` has at least 16 bytes.
  Result<std::size_t> Read(std::span<char> out);
  // Restarts from the beginning of the input. Requires file().is_file().
  Status Rewind();

  const ExpandedFile& file() const { return file_; }
  // Returns whether a mark or the caller has named the encoding. It is valid after the first Read.
  bool has_encoding() const { return !encoding_.empty(); }

 private:
  TextInput(ExpandedFile file, std::string encoding)
      : file_(std::move(file)), encoding_(std::move(encoding)) {}

  // Skips a byte order mark, and opens the converter if the text needs one.
  Status Start();
  // Appends more of the file to input_. Returns false at the end of the file.
  Result<bool> ReadMore();
  Result<std::size_t> Convert(std::span<char> out);

  ExpandedFile file_;
  std::string encoding_;
  bool has_started_ = false;
  std::shared_ptr<void> converter_;  // an iconv_t; null if the bytes are passed through
  std::string input_;                // bytes read from the file
  std::size_t taken_ = 0;            // the number of bytes of input_ already consumed
  std::uint64_t offset_ = 0;         // the offset at which input_ starts, for error messages
};

// Returns whether `line`, without its '\n', is text in which every second byte is zero. A TSV file
// in UTF-16 without a byte order mark has such lines, and they would parse as binary records.
bool LooksLikeUtf16(std::string_view line);

// Returns the prefix that a writer must put before `line`, the first line of a file, so that the
// line is read back unchanged. If the line could be mistaken for UTF-16 or for the magic bytes of
// another file type, the prefix is a UTF-8 byte order mark. Otherwise the prefix is empty.
std::string_view ByteOrderMarkFor(std::string_view line);

}  // namespace beachdb::tools
