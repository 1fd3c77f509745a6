#include "tools/import/text_input.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "base/try.h"
#include "tools/import/file_kind.h"

namespace beachdb::tools {
namespace {

using std::string_literals::operator""s;

constexpr std::size_t kTextPieceBytes = 256u << 10;
// The maximum number of bytes that are inspected to detect a file's text encoding.
constexpr std::size_t kLookMax = 64u << 10;

constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";
constexpr std::string_view kUtf16LowMark = "\xff\xfe";
constexpr std::string_view kUtf16HighMark = "\xfe\xff";

// The byte order of UTF-16: kLow is little-endian, and kHigh is big-endian.
enum class ByteOrder : std::uint8_t { kLow, kHigh };

std::uint32_t UnitAt(std::string_view bytes, std::size_t at, ByteOrder order) {
  const auto first = static_cast<unsigned char>(bytes[at]);
  const auto second = static_cast<unsigned char>(bytes[at + 1]);
  return order == ByteOrder::kLow ? first | second << 8 : first << 8 | second;
}

// Returns whether the first line of `bytes` looks like UTF-16 text with the byte order `order`. The
// line must contain no control characters, and must end in a UTF-16 newline, which is '\n' paired
// with a zero byte. Other data rarely meets both conditions.
bool IsUtf16Line(std::string_view bytes, ByteOrder order) {
  const std::size_t newline = bytes.find('\n');
  bool has_latin = false;
  for (std::size_t at = 0; at + 1 < bytes.size(); at += 2) {
    const std::uint32_t unit = UnitAt(bytes, at, order);
    if (unit == '\n') return newline == (order == ByteOrder::kLow ? at : at + 1);
    if (unit == 0xffff || (unit < 0x20 && unit != '\t' && unit != '\r')) return false;
    has_latin = has_latin || unit < 0x80;
  }
  return newline == std::string_view::npos && has_latin;
}

std::optional<ByteOrder> UnmarkedUtf16(std::string_view bytes) {
  if (bytes.size() < 2 || bytes.find('\n') == std::string_view::npos) return std::nullopt;
  if ((bytes[0] == '\0') == (bytes[1] == '\0')) return std::nullopt;
  const ByteOrder order = bytes[0] == '\0' ? ByteOrder::kHigh : ByteOrder::kLow;
  return IsUtf16Line(bytes, order) ? std::optional(order) : std::nullopt;
}

// Returns whether `bytes` hold the complete first line, which is enough to detect the encoding.
bool HasFirstLine(std::string_view bytes) {
  const std::size_t newline = bytes.find('\n');
  if (newline == std::string_view::npos) return false;
  // In little-endian UTF-16, a newline is '\n' followed by a zero byte, so the line is complete
  // only once that extra byte has been read.
  const bool may_be_low =
      bytes.starts_with(kUtf16LowMark) || (bytes.size() > 1 && bytes[1] == '\0');
  return !may_be_low || newline + 1 < bytes.size();
}

void AppendUtf8(std::uint32_t point, std::string& out) {
  const auto tail = [&](int shift) {
    out.push_back(static_cast<char>(0x80 | (point >> shift & 0x3f)));
  };
  if (point < 0x80) {
    out.push_back(static_cast<char>(point));
  } else if (point < 0x800) {
    out.push_back(static_cast<char>(0xc0 | point >> 6));
    tail(0);
  } else if (point < 0x10000) {
    out.push_back(static_cast<char>(0xe0 | point >> 12));
    tail(6);
    tail(0);
  } else {
    out.push_back(static_cast<char>(0xf0 | point >> 18));
    tail(12);
    tail(6);
    tail(0);
  }
}

}  // namespace

Result<TextInput> TextInput::Open(const std::string& path) {
  ASSIGN_OR_RETURN(ExpandedFile file, ExpandedFile::Open(path));
  return TextInput(std::move(file));
}

Status TextInput::Rewind() {
  RETURN_IF_ERROR(file_.Rewind());
  form_ = Form::kUnknown;
  input_.clear();
  text_.clear();
  taken_ = 0;
  translated_ = 0;
  return OkStatus();
}

Result<bool> TextInput::ReadMore() {
  const std::size_t had = input_.size();
  input_.resize(had + kTextPieceBytes);
  const auto got = file_.Read({input_.data() + had, kTextPieceBytes});
  input_.resize(had + (got.ok() ? *got : 0));
  RETURN_IF_ERROR(got);
  return *got > 0;
}

Status TextInput::Recognise() {
  bool more = true;
  while (more && input_.size() < kLookMax && !HasFirstLine(input_)) {
    ASSIGN_OR_RETURN(more, ReadMore());
  }
  const std::string_view rest =
      std::string_view(input_).substr(std::min<std::size_t>(2, input_.size()));
  std::size_t mark = 0;
  form_ = Form::kAsItIs;
  if (input_.starts_with(kUtf8Mark)) {
    mark = kUtf8Mark.size();
  } else if (input_.starts_with(kUtf16LowMark) && IsUtf16Line(rest, ByteOrder::kLow)) {
    form_ = Form::kUtf16Low;
    mark = 2;
  } else if (input_.starts_with(kUtf16HighMark) && IsUtf16Line(rest, ByteOrder::kHigh)) {
    form_ = Form::kUtf16High;
    mark = 2;
  } else if (const auto order = UnmarkedUtf16(input_)) {
    return Error(
        Code::kInvalidArgument,
        fmt::format("{} is UTF-16 without a byte order mark: `iconv -f UTF-16{} -t UTF-8 FILE` "
                    "prints it as UTF-8",
                    file_.name(), *order == ByteOrder::kLow ? "LE" : "BE"));
  }
  if (form_ == Form::kAsItIs && input_.find('\n') == std::string::npos &&
      input_.find('\r') != std::string::npos) {
    form_ = Form::kCarriageReturns;
  }
  input_.erase(0, mark);
  translated_ = mark;
  if (form_ == Form::kAsItIs || form_ == Form::kCarriageReturns) text_ = std::move(input_);
  return OkStatus();
}

Status TextInput::TranslateUtf16() {
  const ByteOrder order = form_ == Form::kUtf16Low ? ByteOrder::kLow : ByteOrder::kHigh;
  std::size_t at = 0;
  while (at + 1 < input_.size()) {
    std::uint32_t point = UnitAt(input_, at, order);
    std::size_t size = 2;
    if (point >= 0xd800 && point < 0xe000) {
      if (at + 3 >= input_.size()) break;
      const std::uint32_t second = UnitAt(input_, at + 2, order);
      if (point >= 0xdc00 || second < 0xdc00 || second >= 0xe000) {
        return Error(Code::kInvalidArgument,
                     fmt::format("{}: offset {}: expected UTF-16, found half a character",
                                 file_.name(), translated_ + at));
      }
      point = 0x10000 + ((point - 0xd800) << 10) + (second - 0xdc00);
      size = 4;
    }
    AppendUtf8(point, text_);
    at += size;
  }
  input_.erase(0, at);
  translated_ += at;
  return OkStatus();
}

Result<std::size_t> TextInput::Read(std::span<char> out) {
  if (form_ == Form::kUnknown) RETURN_IF_ERROR(Recognise());
  const bool is_utf16 = form_ == Form::kUtf16Low || form_ == Form::kUtf16High;
  std::size_t size = 0;
  if (taken_ == text_.size() && !is_utf16) {
    ASSIGN_OR_RETURN(size, file_.Read(out));
  } else {
    while (taken_ == text_.size()) {
      text_.clear();
      taken_ = 0;
      RETURN_IF_ERROR(TranslateUtf16());
      if (!text_.empty()) break;
      ASSIGN_OR_RETURN(const bool more, ReadMore());
      if (more) continue;
      if (input_.empty()) return std::size_t{0};
      return Error(Code::kInvalidArgument, file_.name() + " is cut short within a character");
    }
    size = std::min(out.size(), text_.size() - taken_);
    std::copy_n(text_.data() + taken_, size, out.data());
    taken_ += size;
  }
  if (form_ == Form::kCarriageReturns)
    std::replace(out.begin(), out.begin() + static_cast<std::ptrdiff_t>(size), '\r', '\n');
  return size;
}

std::string_view ByteOrderMarkFor(std::string_view line) {
  const std::string beginning = std::string(line.substr(0, kLookMax)) + "\n\0"s;
  const bool is_mark = line.starts_with(kUtf8Mark) || line.starts_with(kUtf16LowMark) ||
                       line.starts_with(kUtf16HighMark);
  if (is_mark || KindOf(beginning).kind != FileKind::kPlain || UnmarkedUtf16(beginning)) {
    return kUtf8Mark;
  }
  return {};
}

}  // namespace beachdb::tools
