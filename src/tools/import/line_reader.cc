#include "tools/import/line_reader.h"

#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"

namespace beachdb::tools {
namespace {

constexpr std::size_t kChunkBytes = 256u << 10;

// Returns whether `line`, without its '\n', is text in which every second byte is zero, as in
// UTF-16 without a byte order mark.
bool LooksLikeUtf16(std::string_view line) {
  // Big-endian text starts with a zero byte, and its line ends with the first half of the newline.
  // Little-endian text with other characters than Latin-1 fails in a later line.
  const bool is_big_endian = line.starts_with('\0') && line.ends_with('\0');
  if (is_big_endian) line.remove_suffix(1);
  for (std::size_t at = 0; at + 1 < line.size(); at += 2) {
    const auto high = static_cast<unsigned char>(line[is_big_endian ? at : at + 1]);
    const auto low = static_cast<unsigned char>(line[is_big_endian ? at + 1 : at]);
    const bool is_text = high == 0 ? low >= ' ' || low == '\t' || low == '\r'
                                   : is_big_endian && (high & low) != 0xff;
    if (!is_text) return false;
  }
  return !line.empty() && line.size() % 2 == 0;
}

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
  } else if (limits_.look != nullptr && line.size() > kChunkBytes &&
             line.size() <= 2 * kChunkBytes) {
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
