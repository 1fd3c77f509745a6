#include "protocol/reply.h"

#include <algorithm>
#include <charconv>

#include "base/bytes.h"
#include "base/coding.h"
#include "protocol/frame.h"

namespace beachdb::protocol {
namespace {

// Redis sends these errors without a prefix, and clients compare their whole text.
bool StaysWithoutWord(std::string_view message) {
  return message == "Unknown Index name" || message == "Index already exists";
}

std::string WithWord(const Error& error) {
  if (!ErrorWord(error.message()).empty() || StaysWithoutWord(error.message()))
    return error.message();
  switch (error.code()) {
    case Code::kBusy:
    case Code::kNoSpace:
    case Code::kShutDown:
      return "TRYAGAIN " + error.ToString();
    case Code::kConflict:
      return "CONFLICT " + error.message();
    case Code::kInvalidArgument:
      return "ERR " + error.message();
    default:
      return "ERR " + error.ToString();
  }
}

constexpr std::size_t kNumberLineMax = 24;
constexpr std::size_t kShortStringMax = 999;

char* StoreLineEnd(char* at) {
  StoreFixed16(at, '\r' | '\n' << 8);
  return at + 2;
}

// Returns the end of the line.
char* StoreNumberLine(char* at, char sign, std::int64_t number) {
  *at = sign;
  return StoreLineEnd(std::to_chars(at + 1, at + kNumberLineMax - 2, number).ptr);
}

// Writes the size, and a very short string too, in place. The space has a constant size, which a
// few stores fill. Filling a variable size takes longer than writing the string.
void AppendShortString(std::string& out, std::string_view bytes) {
  constexpr std::size_t kSpace = 48, kInPlaceMax = 32;
  const std::size_t size = bytes.size(), begin = out.size();
  char* const first = &out.append(kSpace, '$')[begin];
  char* at = first + 1;
  if (size >= 100) *at++ = static_cast<char>('0' + size / 100);
  if (size >= 10) *at++ = static_cast<char>('0' + size / 10 % 10);
  *at++ = static_cast<char>('0' + size % 10);
  at = StoreLineEnd(at);
  if (size > kInPlaceMax) {
    out.erase(begin + static_cast<std::size_t>(at - first)).append(bytes).append("\r\n", 2);
    return;
  }
  CopyBytes(at, bytes);
  out.erase(begin + static_cast<std::size_t>(StoreLineEnd(at + size) - first));
}

}  // namespace

std::string_view ErrorWord(std::string_view message) {
  for (const std::string_view word :
       {"ERR",       "TRYAGAIN",   "UNKNOWN",  "CONFLICT",  "NOAUTH",   "NOPERM",    "WRONGPASS",
        "NOPROTO",   "EXECABORT",  "BUSYKEY",  "WRONGTYPE", "NOSCRIPT", "BUSYGROUP", "NOGROUP",
        "UNBLOCKED", "INVALIDOBJ", "READONLY", "CROSSSLOT", "MOVED",    "LOADING"}) {
    if (message.starts_with(word) && message.substr(word.size()).starts_with(' ')) return word;
  }
  return {};
}

void Reply::BeginFrame() { out_.append(kFrameHeaderSize, '\0'); }

void Reply::EndFrame(std::uint32_t id) { SealFrame(out_, frame_, {id}); }

Reply& Reply::Raw(std::string_view written) {
  out_ += written;
  return *this;
}

Reply& Reply::NumberLine(char sign, std::int64_t number) {
  if (number >= 0 && number < 10) {
    out_ += {sign, static_cast<char>('0' + number), '\r', '\n'};
    return *this;
  }
  char line[kNumberLineMax];
  return Raw({line, StoreNumberLine(line, sign, number)});
}

Reply& Reply::Head(char sign, Tag tag, std::size_t count) {
  if (!native()) return NumberLine(sign, static_cast<std::int64_t>(count));
  out_ += static_cast<char>(tag);
  PutVarint32(out_, static_cast<std::uint32_t>(count));
  return *this;
}

Reply& Reply::Word(std::string_view word) {
  if (native()) return Head(0, Tag::kWord, word.size()).Raw(word);
  return word == "OK" ? Raw("+OK\r\n") : Raw("+").Raw(word).Raw("\r\n");
}

Reply& Reply::Integer(std::int64_t number) {
  if (!native()) return NumberLine(':', number);
  out_ += static_cast<char>(Tag::kInteger);
  PutFixed64(out_, static_cast<std::uint64_t>(number));
  return *this;
}

bool Reply::Grow(std::size_t bytes) {
  overflowed_ = overflowed_ || out_.size() + bytes > end_max_;
  if (overflowed_) return false;
  const std::size_t needed = out_.size() + bytes + kFraming;
  const std::size_t capacity = std::max(needed, 2 * out_.capacity());
  overflowed_ = memory_ != nullptr && !memory_->Allows(out_.size() + bytes - frame_, capacity);
  if (!overflowed_) out_.reserve(capacity);
  return !overflowed_;
}

Reply& Reply::Bytes(std::string_view bytes) {
  if (!Reserve(bytes.size())) return *this;
  if (!native() && bytes.size() <= kShortStringMax) {
    AppendShortString(out_, bytes);
    return *this;
  }
  Head('$', Tag::kBytes, bytes.size()).Raw(bytes);
  return native() ? *this : Raw("\r\n");
}

Reply& Reply::Text(std::string_view text) {
  if (dialect_ != Dialect::kResp3) return Bytes(text);
  if (!Reserve(text.size())) return *this;
  return Head('=', Tag::kBytes, text.size() + 4).Raw("txt:").Raw(text).Raw("\r\n");
}

Reply& Reply::Null() {
  if (!native()) return Raw(dialect_ == Dialect::kResp2 ? "$-1\r\n" : "_\r\n");
  out_ += static_cast<char>(Tag::kNull);
  return *this;
}

Reply& Reply::NullArray() { return dialect_ == Dialect::kResp2 ? Raw("*-1\r\n") : Null(); }

Reply& Reply::Double(std::string_view text) {
  return dialect_ == Dialect::kResp3 ? Raw(",").Raw(text).Raw("\r\n") : Bytes(text);
}

Reply& Reply::Boolean(bool value) {
  if (dialect_ == Dialect::kResp3) return Raw(value ? "#t\r\n" : "#f\r\n");
  return value ? Integer(1) : Null();
}

Reply& Reply::Failure(const Error& error) { return Failure(error.code(), WithWord(error)); }

Reply& Reply::Failure(Code code, std::string message) {
  if (native()) {
    out_ += {static_cast<char>(Tag::kError), static_cast<char>(code)};
    PutLengthPrefixed(out_, message);
    return *this;
  }
  // Replace line breaks in the error message with spaces. The message may quote a client's input,
  // and a line break would end the RESP error early and make the rest look like another reply.
  std::replace_if(
      message.begin(), message.end(), [](char c) { return c == '\r' || c == '\n'; }, ' ');
  return Raw("-").Raw(message).Raw("\r\n");
}

std::string_view Reply::ErrorSince(std::size_t mark) const {
  std::string_view written = std::string_view(out_).substr(mark), message;
  if (!native()) return written.substr(1, written.size() - 3);  // without "-" and "\r\n"
  written.remove_prefix(2);                                     // the tag and the code
  return GetLengthPrefixed(written, message) ? message : "";
}

Reply& Reply::Map(std::size_t count) {
  return dialect_ == Dialect::kResp2 ? Array(2 * count) : Head('%', Tag::kMap, count);
}

Reply& Reply::Push(std::size_t count) {
  return Head(dialect_ == Dialect::kResp2 ? '*' : '>', Tag::kArray, count);
}

void Reply::MoveBefore(std::size_t mark, std::size_t late) {
  const std::string moved = out_.substr(late);
  out_.resize(late);
  out_.insert(mark, moved);
}

void Reply::EncloseSince(std::size_t mark, std::size_t count) {
  const std::size_t late = out_.size();
  Array(count).MoveBefore(mark, late);
}

}  // namespace beachdb::protocol
