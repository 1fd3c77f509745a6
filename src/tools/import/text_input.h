// Reads a text file as UTF-8 with '\n' line endings. It decompresses the file (expanded_file.h),
// removes a byte order mark, converts UTF-16 (the "Unicode text" of spreadsheets), and converts the
// '\r' line endings of old Macs. The caller must strip the '\r' of a Windows line ending.
//
// Any other input is passed through unchanged, because keys and values need not be text. Code that
// writes such lines must start its output with ByteOrderMarkFor, so that the first line is not
// mistaken for one of the encodings above.
//
// This class is not thread-safe. It returns the errors of ExpandedFile, and kInvalidArgument for
// UTF-16 that is invalid or has no byte order mark.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "tools/import/expanded_file.h"

namespace beachdb::tools {

class TextInput {
 public:
  // Opens the file without reading from it. The path "-" means standard input.
  static Result<TextInput> Open(const std::string& path);

  // Reads converted text into `out`. Returns the number of bytes read, which may be less than the
  // size of `out`, or 0 at the end of the input.
  Result<std::size_t> Read(std::span<char> out);
  // Restarts from the beginning of the input. Requires file().is_file().
  Status Rewind();

  const ExpandedFile& file() const { return file_; }

 private:
  enum class Form : std::uint8_t { kUnknown, kAsItIs, kCarriageReturns, kUtf16Low, kUtf16High };

  explicit TextInput(ExpandedFile file) : file_(std::move(file)) {}

  // Reads up to the end of the first line, and detects the encoding and the line endings.
  Status Recognise();
  // Appends more of the file to input_. Returns false at the end of the file.
  Result<bool> ReadMore();
  // Converts all complete characters in input_ to UTF-8, and appends them to text_.
  Status TranslateUtf16();

  ExpandedFile file_;
  Form form_ = Form::kUnknown;
  std::string input_;             // bytes read from the file but not yet converted
  std::string text_;              // converted text
  std::size_t taken_ = 0;         // the number of bytes of text_ already returned
  std::uint64_t translated_ = 0;  // the file offset at which input_ starts, for error messages
};

// Returns the prefix that a writer must put before `line`, the first line of a file, so that
// TextInput reads the line back unchanged. If the line could be mistaken for UTF-16 or for the
// magic bytes of another file type, the prefix is a UTF-8 byte order mark. Otherwise the prefix is
// empty.
std::string_view ByteOrderMarkFor(std::string_view line);

}  // namespace beachdb::tools
