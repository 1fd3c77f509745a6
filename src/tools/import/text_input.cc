#include "tools/import/text_input.h"

#include <iconv.h>

#include <algorithm>
#include <cerrno>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"

namespace beachdb::tools {
namespace {

constexpr std::size_t kTextPieceBytes = 256u << 10;

struct ByteOrderMark {
  std::string_view bytes;
  const char* encoding;
};
constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";
// The mark of UTF-32LE comes first, because it starts with that of UTF-16LE.
constexpr ByteOrderMark kByteOrderMarks[] = {{{"\xff\xfe\0\0", 4}, "UTF-32LE"},
                                             {"\xff\xfe", "UTF-16LE"},
                                             {"\xfe\xff", "UTF-16BE"},
                                             {kUtf8Mark, "UTF-8"}};

const ByteOrderMark* MarkOf(std::string_view beginning) {
  for (const ByteOrderMark& mark : kByteOrderMarks) {
    if (beginning.starts_with(mark.bytes)) return &mark;
  }
  return nullptr;
}

}  // namespace

Result<TextInput> TextInput::Open(const std::string& path, const std::string& encoding) {
  ASSIGN_OR_RETURN(ExpandedFile file, ExpandedFile::Open(path));
  return TextInput(std::move(file), encoding);
}

Status TextInput::Rewind() {
  RETURN_IF_ERROR(file_.Rewind());
  has_started_ = false;
  converter_.reset();
  input_.clear();
  taken_ = 0;
  offset_ = 0;
  return OkStatus();
}

Result<bool> TextInput::ReadMore() {
  input_.erase(0, taken_);
  offset_ += std::exchange(taken_, 0);
  const std::size_t had = input_.size();
  input_.resize(had + kTextPieceBytes);
  const auto got = file_.Read({input_.data() + had, kTextPieceBytes});
  input_.resize(had + (got.ok() ? *got : 0));
  RETURN_IF_ERROR(got);
  return *got > 0;
}

Status TextInput::Start() {
  // A pipe may deliver a mark in pieces, but a short first line must not wait for more input.
  const auto may_follow = [this](const ByteOrderMark& mark) {
    return input_.size() < mark.bytes.size() && mark.bytes.starts_with(input_);
  };
  for (bool more = true;
       more && std::any_of(std::begin(kByteOrderMarks), std::end(kByteOrderMarks), may_follow);) {
    ASSIGN_OR_RETURN(more, ReadMore());
  }
  has_started_ = true;
  if (const ByteOrderMark* mark = MarkOf(input_)) {
    encoding_ = mark->encoding;
    taken_ = mark->bytes.size();
    if (mark->bytes == kUtf8Mark) return OkStatus();  // An export puts it before binary keys.
  }
  if (encoding_.empty()) return OkStatus();
  iconv_t converter = ::iconv_open("UTF-8", encoding_.c_str());
  if (reinterpret_cast<std::intptr_t>(converter) == -1) {
    return Error(Code::kInvalidArgument,
                 fmt::format("this system cannot convert the encoding '{}': `iconv -l` lists the "
                             "names that --encoding accepts",
                             EscapeBytes(encoding_)));
  }
  converter_.reset(converter, ::iconv_close);
  return OkStatus();
}

Result<std::size_t> TextInput::Read(std::span<char> out) {
  if (!has_started_) RETURN_IF_ERROR(Start());
  if (converter_ != nullptr) return Convert(out);
  if (taken_ == input_.size()) return file_.Read(out);
  const std::size_t size = input_.copy(out.data(), out.size(), taken_);
  taken_ += size;
  return size;
}

Result<std::size_t> TextInput::Convert(std::span<char> out) {
  for (bool more = true;;) {
    char* from = input_.data() + taken_;
    std::size_t left = input_.size() - taken_;
    char* to = out.data();
    std::size_t room = out.size();
    // Without input, iconv writes a last character that it has held back for a possible accent.
    const std::size_t outcome =
        ::iconv(converter_.get(), more ? &from : nullptr, &left, &to, &room);
    const bool is_invalid = outcome == static_cast<std::size_t>(-1) && errno == EILSEQ;
    taken_ = input_.size() - left;
    if (room < out.size() || !more) return out.size() - room;
    if (is_invalid) {
      return Error(Code::kInvalidArgument,
                   fmt::format("{}: offset {}: expected {}, found '{}': the file is damaged, or "
                               "has another encoding",
                               file_.name(), offset_ + taken_, encoding_,
                               EscapeBytes(std::string_view(input_).substr(taken_, 4))));
    }
    ASSIGN_OR_RETURN(more, ReadMore());
    if (!more && left > 0)
      return Error(Code::kInvalidArgument, file_.name() + " is cut short within a character");
  }
}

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

std::string_view ByteOrderMarkFor(std::string_view line) {
  const bool is_ambiguous = MarkOf(line) != nullptr || HasMagicBytes(line) || LooksLikeUtf16(line);
  return is_ambiguous ? kUtf8Mark : std::string_view();
}

}  // namespace beachdb::tools
