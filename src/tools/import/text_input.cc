#include "tools/import/text_input.h"

#include <iconv.h>
#include <strings.h>

#include <algorithm>
#include <cerrno>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "base/utf8.h"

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

bool NamesUtf8(const std::string& encoding) {
  return ::strncasecmp(encoding.c_str(), "UTF-8", 5) == 0 ||
         ::strncasecmp(encoding.c_str(), "UTF8", 4) == 0;
}

// The header of a tar archive has the magic bytes of POSIX or of GNU after the first file's name.
bool IsTarArchive(std::string_view beginning) {
  using std::string_view_literals::operator""sv;
  constexpr std::size_t kMagicOffset = 257;
  const std::string_view magic = beginning.substr(std::min(kMagicOffset, beginning.size()));
  return magic.starts_with("ustar\0"sv) || magic.starts_with("ustar  \0"sv);
}

}  // namespace

Result<TextInput> TextInput::Open(const std::string& path, const std::string& encoding) {
  ASSIGN_OR_RETURN(ExpandedFile file, ExpandedFile::Open(path));
  return TextInput(std::move(file), encoding);
}

Status TextInput::Rewind() {
  RETURN_IF_ERROR(file_.Rewind());
  has_started_ = is_utf8_converted_ = false;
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
  if (IsTarArchive(input_)) {
    return Error(
        Code::kInvalidArgument,
        file_.name() + " is a tar archive: unpack it with `tar -xf`, and name a file in it");
  }
  const ByteOrderMark* mark = MarkOf(input_);
  may_be_utf8_ = mark == nullptr && !NamesUtf8(encoding_);
  if (mark != nullptr) {
    encoding_ = mark->encoding;
    taken_ = mark->bytes.size();
    if (mark->bytes == kUtf8Mark) return OkStatus();  // Binary keys of old exports may follow.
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
  return LookForUtf8();
}

Status TextInput::LookForUtf8() {
  constexpr std::size_t kSampleBytes = 64u << 10;
  if (!may_be_utf8_) return OkStatus();
  std::string_view unread = std::string_view(input_).substr(taken_);
  const auto first = static_cast<std::size_t>(
      std::find_if(unread.begin(), unread.end(), [](unsigned char c) { return c >= 0x80; }) -
      unread.begin());
  if (first == unread.size()) return OkStatus();
  may_be_utf8_ = false;
  // A read may end within a character, but a whole line of a pipe must not wait for more input.
  for (bool more = true;
       more && unread.size() < first + 2 * kSampleBytes && unread.back() != '\n';) {
    ASSIGN_OR_RETURN(more, ReadMore());
    unread = input_;
  }
  for (std::size_t at = first; at < std::min(unread.size(), first + kSampleBytes);) {
    const std::size_t length = Utf8Length(unread.substr(at));
    if (length == 0 || unread[at] == '\0') return OkStatus();  // UTF-16 has zero bytes.
    at += length;
  }
  is_utf8_converted_ = true;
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
    RETURN_IF_ERROR(LookForUtf8());
  }
}

std::string_view ByteOrderMarkFor(std::string_view line) {
  return MarkOf(line) != nullptr || HasMagicBytes(line) ? kUtf8Mark : std::string_view();
}

}  // namespace beachdb::tools
