// Reads a text file as UTF-8. It decompresses the file (expanded_file.h), removes a byte order
// mark, and converts the text with iconv from the encoding of that mark, or else from the given
// encoding.
//
// Input with neither is passed through unchanged, and the caller checks that it is UTF-8. Code that
// writes lines must start its output with ByteOrderMarkFor, so that the first line is not mistaken
// for a mark or for magic bytes.
//
// This class is not thread-safe. It returns the errors of ExpandedFile, and kInvalidArgument if the
// system lacks the encoding, the input is invalid in it, or the input is a tar archive.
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
  // Returns whether the given encoding is probably wrong, because the input is UTF-8. This is known
  // once Read has returned the first character beyond ASCII.
  bool is_utf8_converted() const { return is_utf8_converted_; }

 private:
  TextInput(ExpandedFile file, std::string encoding)
      : file_(std::move(file)), encoding_(std::move(encoding)) {}

  // Skips a byte order mark, and opens the converter if the text needs one.
  Status Start();
  // Appends more of the file to input_. Returns false at the end of the file.
  Result<bool> ReadMore();
  // Sets is_utf8_converted_ if the unread input has the first bytes beyond ASCII, and is UTF-8 from
  // there on. It judges a sample of up to 64 KiB.
  Status LookForUtf8();
  Result<std::size_t> Convert(std::span<char> out);

  ExpandedFile file_;
  std::string encoding_;
  bool has_started_ = false;
  bool may_be_utf8_ = false;  // true until LookForUtf8 has found a sample
  bool is_utf8_converted_ = false;
  std::shared_ptr<void> converter_;  // an iconv_t; null if the bytes are passed through
  std::string input_;                // bytes read from the file
  std::size_t taken_ = 0;            // the number of bytes of input_ already consumed
  std::uint64_t offset_ = 0;         // the offset at which input_ starts, for error messages
};

// Returns the prefix that a writer must put before `line`, the first line of a file, so that the
// line is read back unchanged. If the line starts like a byte order mark or the magic bytes of
// another file type, the prefix is a UTF-8 byte order mark. Otherwise the prefix is empty.
std::string_view ByteOrderMarkFor(std::string_view line);

}  // namespace beachdb::tools
