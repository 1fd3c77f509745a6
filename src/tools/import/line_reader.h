// Reads the lines of a file or of standard input, decoded by TextInput. It holds only the current
// line and one buffer in memory. A line ends with '\n', and the caller must strip the '\r' of a
// Windows line ending. If the start of the input has no '\n', then '\r' ends a line too.
//
// This class is not thread-safe. It returns the errors of TextInput, and kInvalidArgument if a line
// violates the LineLimits or the input is UTF-16 without a byte order mark.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "tools/import/text_input.h"

namespace beachdb::tools {

struct LineLimits {
  std::size_t bytes = 256u << 20;
  // An optional function that inspects the start of a line once the line exceeds 256 KiB. It can
  // reject a file of the wrong format early, before a huge line is read into memory.
  Status (*look)(std::string_view beginning) = nullptr;
};

class LineReader {
 public:
  // Opens the file. The path "-" means standard input. `encoding` is passed to TextInput.
  static Result<LineReader> Open(const std::string& path, const LineLimits& limits = {},
                                 const std::string& encoding = {});

  struct Line {
    std::string_view text;  // the line without its newline; valid until the next call to Next
    bool ended;             // false if the input ended without a newline
  };
  // Returns the next line, or nullopt at the end of the input.
  Result<std::optional<Line>> Next();
  // Restarts from the beginning of the input. Requires is_file().
  Status Rewind();

  // Returns the name of the input, for error messages.
  const std::string& name() const { return input_.file().name(); }
  // Returns the number of the line that was read last, counted from 1.
  std::uint64_t line_number() const { return line_number_; }
  // bytes_read() and total_bytes() count the bytes of the file before decompression. total_bytes()
  // returns 0 if the input is a pipe.
  std::uint64_t bytes_read() const { return input_.file().bytes_read(); }
  std::uint64_t total_bytes() const { return input_.file().total_bytes(); }
  bool is_file() const { return input_.file().is_file(); }
  bool is_utf8_converted() const { return input_.is_utf8_converted(); }

 private:
  LineReader(TextInput input, const LineLimits& limits)
      : input_(std::move(input)), limits_(limits) {}

  Status CheckLength(std::string_view line) const;
  // Returns the bytes of buffer_ from begin_ to `end` as the next line.
  Result<std::optional<Line>> TakeLine(std::size_t end);
  // Appends more text to buffer_, or sets at_end_.
  Status ReadMore();

  TextInput input_;
  LineLimits limits_;
  std::uint64_t line_number_ = 0;
  std::string buffer_;
  std::size_t begin_ = 0;  // the start of the unread data in buffer_
  bool at_end_ = false;
  bool has_lone_returns_ = false;  // true if '\r' ends a line too
};

}  // namespace beachdb::tools
