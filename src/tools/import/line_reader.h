// Lines of a file or of standard input as text_input.h gives them, as a stream: memory holds one
// line and one buffer.
//
// Thread safety: none.
// Errors: those of TextInput; kInvalidArgument: a line beyond the limits.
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
  // Sees the beginning of a line that is long (256 KiB), so that what can be no line of the kind is
  // refused before it fills the memory. nullptr: nobody looks.
  Status (*look)(std::string_view beginning) = nullptr;
};

class LineReader {
 public:
  // "-" is standard input.
  static Result<LineReader> Open(const std::string& path, const LineLimits& limits = {});

  struct Line {
    std::string_view text;  // without its newline; valid until the next call
    bool ended;             // false: the input ended without a newline
  };
  // nullopt: the end.
  Result<std::optional<Line>> Next();
  // Goes back to where the input began. REQUIRES: is_file().
  Status Rewind();

  const std::string& name() const { return input_.file().name(); }  // for messages
  std::uint64_t line_number() const { return line_number_; }  // of the last line; the first is 1
  // Of the file, however it is compressed; in all 0: unknown (a pipe).
  std::uint64_t bytes_read() const { return input_.file().bytes_read(); }
  std::uint64_t total_bytes() const { return input_.file().total_bytes(); }
  bool is_file() const { return input_.file().is_file(); }

 private:
  LineReader(TextInput input, const LineLimits& limits)
      : input_(std::move(input)), limits_(limits) {}

  Status CheckLength(std::string_view line) const;

  TextInput input_;
  LineLimits limits_;
  std::uint64_t line_number_ = 0;
  std::string buffer_;
  std::size_t begin_ = 0;  // what is before it was handed out
  bool at_end_ = false;
};

}  // namespace beachdb::tools
