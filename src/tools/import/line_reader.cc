#include "tools/import/line_reader.h"

#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"

namespace beachdb::tools {
namespace {

constexpr std::size_t kChunkBytes = 256u << 10;

}  // namespace

Result<LineReader> LineReader::Open(const std::string& path, const LineLimits& limits,
                                    const std::string& encoding) {
  ASSIGN_OR_RETURN(TextInput input, TextInput::Open(path, encoding));
  return LineReader(std::move(input), limits);
}

Status LineReader::Rewind() {
  RETURN_IF_ERROR(input_.Rewind());
  line_number_ = 0;
  buffer_.clear();
  begin_ = 0;
  at_end_ = has_lone_returns_ = false;
  return OkStatus();
}

Status LineReader::CheckLength(std::string_view line) const {
  Status sound;
  if (line.size() > limits_.bytes) {
    sound = Error(Code::kInvalidArgument,
                  fmt::format("the line is longer than {}", FormatBytes(limits_.bytes)));
  } else if (limits_.look != nullptr && line.size() >= kChunkBytes &&
             line.size() < 2 * kChunkBytes) {
    sound = limits_.look(line);
  }
  if (sound.ok()) return sound;
  return sound.error().WithContext(fmt::format("{}:{}: ", name(), line_number_ + 1));
}

Result<std::optional<LineReader::Line>> LineReader::TakeLine(std::size_t end) {
  const Line line{{buffer_.data() + begin_, end - begin_}, end < buffer_.size()};
  begin_ = line.ended ? end + 1 : end;
  if (++line_number_ == 1 && !input_.has_encoding() && LooksLikeUtf16(line.text)) {
    return Error(
        Code::kInvalidArgument,
        fmt::format(
            "{} is UTF-16 without a byte order mark: save it as UTF-8, or give `beach load` "
            "--encoding UTF-16{}",
            name(), line.text.starts_with('\0') ? "BE" : "LE"));
  }
  return std::optional(line);
}

Status LineReader::ReadMore() {
  const std::size_t had = buffer_.size();
  buffer_.resize(had + kChunkBytes);
  const auto got = input_.Read({buffer_.data() + had, kChunkBytes});
  buffer_.resize(had + (got.ok() ? *got : 0));
  RETURN_IF_ERROR(got);
  at_end_ = *got == 0;
  return OkStatus();
}

Result<std::optional<LineReader::Line>> LineReader::Next() {
  std::size_t searched = begin_;
  for (;;) {
    const std::size_t newline =
        has_lone_returns_ ? buffer_.find_first_of("\r\n", searched) : buffer_.find('\n', searched);
    if (newline != std::string::npos) return TakeLine(newline);
    if (line_number_ == 0 && (at_end_ || buffer_.size() >= kChunkBytes)) {
      const std::size_t first = std::string_view(buffer_).substr(0, kChunkBytes).find('\r');
      has_lone_returns_ = first != std::string_view::npos;
      if (has_lone_returns_) return TakeLine(first);
    }
    if (at_end_ && begin_ == buffer_.size()) return std::optional<Line>();
    if (at_end_) return TakeLine(buffer_.size());
    buffer_.erase(0, begin_);
    begin_ = 0;
    searched = buffer_.size();
    RETURN_IF_ERROR(CheckLength(buffer_));
    RETURN_IF_ERROR(ReadMore());
  }
}

}  // namespace beachdb::tools
