#include "json/parser.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstring>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "base/utf8.h"
#include "json/byte_search.h"
#include "json/value.h"

namespace beachdb::json {
namespace {

std::string EncodeCodePoint(std::uint32_t code) {
  std::string bytes;
  if (code < 0x80) {
    AppendEscaped(bytes, static_cast<char>(code));
    return bytes;
  }
  const unsigned trailing = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  bytes += static_cast<char>((0xff80u >> trailing) | (code >> (6 * trailing)));
  for (unsigned i = trailing; i-- > 0;) bytes += static_cast<char>(0x80 | ((code >> (6 * i)) & 63));
  return bytes;
}

// The parser copies its input in runs, which end only where the compact text differs. Its
// functions return false after they have set `error_`, which keeps Status out of the hot loop.
class TextParser {
 public:
  TextParser(std::string_view input, Meter& meter, std::size_t depth_max)
      : begin_(input.data()),
        end_(begin_ + input.size()),
        at_(begin_),
        run_(at_),
        meter_(meter),
        depth_max_(depth_max) {}

  Result<std::string> Run() {
    constexpr std::size_t kWorkPerByte = 2;
    const auto size = static_cast<std::size_t>(end_ - begin_);
    RETURN_IF_ERROR(meter_.Spend(kWorkPerByte * size));
    RETURN_IF_ERROR(meter_.Hold(size));
    out_.resize(size);
    if (!ReadValue(0)) return *error_;
    SkipSpace();
    if (at_ != end_ && !Fail("trailing characters")) return *error_;
    CopyRun(at_);
    out_.resize(written_);
    return std::move(out_);
  }

 private:
  // The offsets of a member in the output.
  struct Member {
    std::size_t begin = 0;
    std::size_t name_size = 0;
    std::size_t end = 0;
  };

  [[gnu::cold]] bool Fail(std::string_view what) {
    const std::string_view before(begin_, at_);
    const std::size_t column = before.size() - (before.rfind('\n') + 1) + (at_ == end_ ? 0 : 1);
    error_ = Error(Code::kInvalidArgument, fmt::format("{} at line {} column {}", what,
                                                       1 + std::count(begin_, at_, '\n'), column));
    return false;
  }
  bool Passes(const Status& status) {
    if (!status.ok()) error_ = status.error();
    return status.ok();
  }

  char Peek() const { return at_ < end_ ? *at_ : '\0'; }
  bool Take(char wanted) {
    if (Peek() != wanted) return false;
    ++at_;
    return true;
  }
  // Returns the offset in the output that corresponds to `at_`.
  std::size_t Offset() const { return written_ + static_cast<std::size_t>(at_ - run_); }
  void Write(std::string_view bytes) {
    std::memcpy(out_.data() + written_, bytes.data(), bytes.size());
    written_ += bytes.size();
  }
  // Copies the current run up to `stop`, and starts the next one at `at_`.
  void CopyRun(const char* stop) {
    // A copy of a fixed size needs no call. The output has room, because it never leads the input.
    constexpr std::ptrdiff_t kShortRun = 32;
    if (stop - run_ <= kShortRun && end_ - run_ >= kShortRun) {
      std::memcpy(out_.data() + written_, run_, kShortRun);
      written_ += static_cast<std::size_t>(stop - run_);
    } else {
      Write({run_, stop});
    }
    run_ = at_;
  }

  void SkipSpace() {
    if (Peek() > ' ') return;
    const char* const stop = at_;
    while (Peek() == ' ' || Peek() == '\n' || Peek() == '\t' || Peek() == '\r') ++at_;
    if (at_ != stop) CopyRun(stop);
  }

  bool ReadValue(std::size_t depth) {
    SkipSpace();
    switch (Peek()) {
      case '"':
        return ReadString();
      case '[':
      case '{':
        if (depth == depth_max_)
          return Fail(fmt::format("{}: more than {} levels", kTooDeep, depth_max_));
        return *at_++ == '[' ? ReadArray(depth + 1) : ReadObject(depth + 1);
      case 't':
        return ReadWord("true");
      case 'f':
        return ReadWord("false");
      case 'n':
        return ReadWord("null");
      default:
        return ReadNumber();
    }
  }

  bool ReadWord(std::string_view word) {
    if (!std::string_view(at_, end_).starts_with(word)) return Fail("expected value");
    at_ += word.size();
    return true;
  }

  bool TakeDigits() {
    const char* const first = at_;
    at_ = FindEndOfDigits(at_, end_);
    return at_ != first;
  }

  bool ReadNumber() {
    constexpr std::ptrdiff_t kSafeDigits = 200;  // An exponent of two digits cannot overflow them.
    const char* const first = at_;
    const bool is_negative = Take('-');
    if (!Take('0') && !TakeDigits()) {
      if (is_negative) return Fail("invalid number");
      return Fail(at_ == end_ ? "EOF while parsing a value" : "expected value");
    }
    if (Take('.') && !TakeDigits()) return Fail("invalid number");
    const char* exponent = at_;
    if (Take('e') || Take('E')) {
      if (!Take('+')) Take('-');
      exponent = at_;
      if (!TakeDigits()) return Fail("invalid number");
    }
    if (at_ - first <= kSafeDigits && at_ - exponent <= 2) return true;
    return Passes(meter_.Spend(16 * kValueWork)) &&
           (std::isfinite(ToDouble({first, at_})) || Fail("number out of range"));
  }

  // Most strings are plain ASCII, and this function is small enough to be inlined for them.
  bool ReadString() {
    at_ = FindUnusualInString(at_ + 1, end_);
    return Take('"') || ReadRestOfString();
  }

  [[gnu::noinline]] bool ReadRestOfString() {
    for (;;) {
      at_ = FindUnusualInString(at_, end_);
      if (at_ == end_) return Fail("EOF while parsing a string");
      if (Take('"')) return true;
      if (*at_ == '\\') {
        if (!ReadEscape()) return false;
      } else if (static_cast<unsigned char>(*at_) < ' ') {
        return Fail("control character (\\u0000-\\u001F) found while parsing a string");
      }
      while (static_cast<signed char>(Peek()) < 0) {
        const std::size_t length = Utf8Length({at_, end_});
        if (length == 0) return Fail("invalid UTF-8");
        at_ += length;
      }
    }
  }

  bool TakeCodeUnit(std::uint32_t& unit) {
    if (!Take('u') || end_ - at_ < 4 || std::from_chars(at_, at_ + 4, unit, 16).ptr != at_ + 4)
      return false;
    at_ += 4;
    return true;
  }

  bool ReadEscape() {
    const char* const escape = at_++;
    const char letter = Peek();
    if (letter == '"' || letter == '\\' || letter == 'n' || letter == 't' || letter == 'r' ||
        letter == 'b' || letter == 'f')
      return Take(letter);
    std::uint32_t code = '/';
    if (!Take('/') && !TakeCodeUnit(code)) return Fail("invalid escape");
    if (code >= 0xd800 && code < 0xe000) {
      std::uint32_t low = 0;
      if (code >= 0xdc00 || !Take('\\') || !TakeCodeUnit(low) || low < 0xdc00 || low >= 0xe000)
        return Fail("lone surrogate in hex escape");
      code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
    }
    CopyRun(escape);
    Write(EncodeCodePoint(code));
    return true;
  }

  bool ReadArray(std::size_t depth) {
    SkipSpace();
    if (Take(']')) return true;
    do {
      if (!ReadValue(depth)) return false;
      SkipSpace();
    } while (Take(','));
    return Take(']') || Fail(at_ == end_ ? "EOF while parsing a list" : "expected `,` or `]`");
  }

  bool ReadObject(std::size_t depth) {
    constexpr std::size_t kMembersAtOnce = 32;
    const auto fail = [this](std::string_view what) {
      return Fail(at_ == end_ ? "EOF while parsing an object" : what);
    };
    SkipSpace();
    if (Take('}')) return true;
    const std::size_t first = members_.size();
    do {
      SkipSpace();
      if (Peek() != '"') return fail("key must be a string");
      Member member{.begin = Offset()};
      if (!ReadString()) return false;
      member.name_size = Offset() - member.begin;
      SkipSpace();
      if (!Take(':')) return fail("expected `:`");
      if (!ReadValue(depth)) return false;
      member.end = Offset();
      if (members_.size() == members_.capacity() &&
          !Passes(MakeRoom(members_, kMembersAtOnce, meter_)))
        return false;
      members_.push_back(member);
      SkipSpace();
    } while (Take(','));
    if (Peek() != '}') return fail("expected `,` or `}`");
    CopyRun(at_);
    const std::span<Member> members = std::span(members_).subspan(first);
    if (MayHaveDuplicates(members) && !Passes(DropDuplicates(members))) return false;
    members_.resize(first);
    return Take('}');
  }

  std::string_view NameOf(const Member& member) const {
    return {out_.data() + member.begin, member.name_size};
  }

  // Compares all pairs of names in a small object, which is faster than sorting them.
  bool MayHaveDuplicates(std::span<const Member> members) const {
    constexpr std::size_t kFewMembers = 16;
    if (members.size() > kFewMembers) return true;
    for (std::size_t i = 1; i < members.size(); ++i) {
      const std::string_view name = NameOf(members[i]);
      for (const Member& earlier : members.first(i)) {
        if (earlier.name_size == name.size() &&
            out_[earlier.begin + name.size() - 2] == name[name.size() - 2] &&
            NameOf(earlier) == name)
          return true;
      }
    }
    return false;
  }

  // Rewrites the members at the end of the output, if any of their names repeat.
  Status DropDuplicates(std::span<Member> members) {
    const std::size_t begin = members.front().begin;
    RETURN_IF_ERROR(meter_.Spend(members.size() * std::bit_width(members.size()) * kValueWork));
    std::sort(members.begin(), members.end(), [this](const Member& a, const Member& b) {
      if (a.name_size != b.name_size) return a.name_size < b.name_size;
      const int order = NameOf(a).compare(NameOf(b));
      return order != 0 ? order < 0 : a.begin < b.begin;
    });
    const auto same = [this](const Member& a, const Member& b) { return NameOf(a) == NameOf(b); };
    if (std::adjacent_find(members.begin(), members.end(), same) == members.end())
      return OkStatus();

    RETURN_IF_ERROR(meter_.Spend(written_ - begin));
    kept_.clear();
    RETURN_IF_ERROR(MakeRoom(kept_, members.size(), meter_));
    for (const Member& member : members) {
      if (kept_.empty() || !same(kept_.back().second, member))
        kept_.emplace_back(member.begin, member);
      kept_.back().second = member;
    }
    std::sort(kept_.begin(), kept_.end(),
              [](const auto& a, const auto& b) { return a.first < b.first; });
    old_members_.clear();
    RETURN_IF_ERROR(MakeRoom(old_members_, written_ - begin, meter_));
    old_members_.assign(out_, begin, written_ - begin);
    written_ = begin;
    for (const auto& [position, member] : kept_) {
      if (written_ != begin) Write(",");
      Write(std::string_view(old_members_).substr(member.begin - begin, member.end - member.begin));
    }
    return OkStatus();
  }

  const char* const begin_;
  const char* const end_;
  const char* at_;
  const char* run_;  // the first byte of the input that is not yet copied
  Meter& meter_;
  const std::size_t depth_max_;
  std::string out_;
  std::size_t written_ = 0;
  std::vector<Member> members_;  // of all objects that are open
  // DropDuplicates reuses these buffers. The first has each name's first offset and last member.
  std::vector<std::pair<std::size_t, Member>> kept_;
  std::string old_members_;
  std::optional<Error> error_;
};

}  // namespace

Result<std::string> Parse(std::string_view input, Meter& meter, std::size_t depth_max) {
  return TextParser(input.empty() ? "" : input, meter, depth_max).Run();
}

}  // namespace beachdb::json
