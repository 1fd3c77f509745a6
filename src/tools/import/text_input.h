// A file as the text that is meant, in UTF-8 with a line feed at the end of each line: however it
// was compressed (expanded_file.h), with or without a byte order mark, in UTF-16 (which
// spreadsheets call "Unicode text"), with the line ends of old Macs. A carriage return in front of
// a line feed is left to who reads the lines.
//
// What none of this fits is read byte by byte as it is: keys and values need not be text. Whoever
// writes lines that could be taken for more than they are puts ByteOrderMarkFor in front of them.
//
// Thread safety: none.
// Errors: those of ExpandedFile; kInvalidArgument: UTF-16 that is damaged, or that has no mark.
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
  // "-" is standard input. Reads nothing yet.
  static Result<TextInput> Open(const std::string& path);

  // Fewer bytes than asked: there may be more; none: the end.
  Result<std::size_t> Read(std::span<char> out);
  // Goes back to where it began. REQUIRES: file().is_file().
  Status Rewind();

  const ExpandedFile& file() const { return file_; }

 private:
  enum class Form : std::uint8_t { kUnknown, kAsItIs, kCarriageReturns, kUtf16Low, kUtf16High };

  explicit TextInput(ExpandedFile file) : file_(std::move(file)) {}

  // Reads the first line, or as much of it as it takes to tell the form.
  Status Recognise();
  // Appends to input_; false: the end.
  Result<bool> ReadMore();
  // Takes what it can of input_ into text_.
  Status TranslateUtf16();

  ExpandedFile file_;
  Form form_ = Form::kUnknown;
  std::string input_;             // read from the file, not translated
  std::string text_;              // translated,
  std::size_t taken_ = 0;         // and up to here handed on
  std::uint64_t translated_ = 0;  // bytes of the input, for messages
};

// What must stand in front of lines that begin with `line`, so that TextInput takes them for what
// they are: nothing, but for a few first lines in the world a byte order mark.
std::string_view ByteOrderMarkFor(std::string_view line);

}  // namespace beachdb::tools
