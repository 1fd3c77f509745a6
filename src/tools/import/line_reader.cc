#include "tools/import/line_reader.h"

#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"

namespace beachdb::tools {
namespace {

constexpr std::size_t kChunkBytes = 256u << 10;

}  // namespace

Result<LineReader> LineReader::Open(const std::string& path, const LineLimits& limits) {
  ASSIGN_OR_RETURN(TextInput input, TextInput::Open(path));
  return LineReader(std::move(input), limits);
}

Status LineReader::Rewind() {
  RETURN_IF_ERROR(input_.Rewind());
  line_number_ = 0;
  buffer_.clear();
  begin_ = 0;
  at_end_ = false;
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

Result<std::optional<LineReader::Line>> LineReader::Next() {
  std::size_t searched = begin_;
  for (;;) {
    const std::size_t newline = buffer_.find('\n', searched);
    if (newline != std::string::npos) {
      ++line_number_;
      const std::string_view text(buffer_.data() + begin_, newline - begin_);
      begin_ = newline + 1;
      return std::optional<Line>(Line{text, true});
    }
    if (at_end_) {
      if (begin_ == buffer_.size()) return std::optional<Line>();
      ++line_number_;
      const std::string_view text = std::string_view(buffer_).substr(begin_);
      begin_ = buffer_.size();
      return std::optional<Line>(Line{text, false});
    }
    buffer_.erase(0, begin_);
    begin_ = 0;
    searched = buffer_.size();
    RETURN_IF_ERROR(CheckLength(buffer_));
    buffer_.resize(searched + kChunkBytes);
    const auto got = input_.Read({buffer_.data() + searched, kChunkBytes});
    buffer_.resize(searched + (got.ok() ? *got : 0));
    RETURN_IF_ERROR(got);
    at_end_ = *got == 0;
  }
}

}  // namespace beachdb::tools
