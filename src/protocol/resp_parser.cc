#include "protocol/resp_parser.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/strings.h"
#include "protocol/words.h"
#include "text/encodings.h"

namespace beachdb::protocol {
namespace {

constexpr std::size_t kLineMax = 64u << 10;  // the maximum length of a line, in bytes

Error ProtocolError(const std::string& why) {
  return {Code::kInvalidArgument, "ERR Protocol error: " + why};
}

bool IsBlank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

char TakeByte(std::string_view& line) { return std::exchange(line, line.substr(1)).front(); }

// Consumes the escape sequence that follows a backslash within quotes, and returns its byte.
char TakeEscaped(std::string_view& line) {
  const char c = TakeByte(line);
  if (const auto byte = HexDecode(line.substr(0, 2)); c == 'x' && byte && byte->size() == 1) {
    line.remove_prefix(2);
    return byte->front();
  }
  const std::size_t known = std::string_view("nrtba").find(c);
  return known == std::string_view::npos ? c : "\n\r\t\b\a"[known];
}

// Moves one word from `line` to `out`, and removes its quotes. Returns false if a quote is not
// closed, or if the word continues after the closing quote.
bool TakeWord(std::string_view& line, std::string& out) {
  char quote = 0;
  while (!line.empty() && (quote != 0 || !IsBlank(line.front()))) {
    const char c = TakeByte(line);
    if (quote != 0 && c == quote) return line.empty() || IsBlank(line.front());
    if (quote == 0 && (c == '"' || c == '\'')) {
      quote = c;
    } else if (c == '\\' && quote != 0 && !line.empty() &&
               (quote == '"' || line.front() == quote)) {
      out += TakeEscaped(line);
    } else {
      out += c;
    }
  }
  return quote == 0;
}

bool IsLineEnd(const char* at) { return LoadFixed16(at) == ('\r' | '\n' << 8); }

// Parses the argument at offset `at` in one pass, and advances `at`. Returns false, and changes
// nothing, unless the argument has 1 to 9999 bytes and has arrived completely.
inline bool TakeShortArgument(std::string_view in, std::size_t& at, std::string_view& arg) {
  constexpr std::size_t kDigitsMax = 4;
  if (in.size() < at + kDigitsMax + 3 || in[at] != '$') return false;
  const auto digit = [in](std::size_t i) { return static_cast<unsigned char>(in[i] - '0'); };
  std::size_t size = digit(at + 1), end = at + 2;
  if (size == 0 || size > 9) return false;
  for (; digit(end) <= 9 && end <= at + kDigitsMax; ++end) size = 10 * size + digit(end);
  const std::size_t begin = end + 2;
  if (!IsLineEnd(&in[end]) || in.size() < begin + size + 2 || !IsLineEnd(&in[begin + size]))
    return false;
  arg = {&in[begin], size};
  at = begin + size + 2;
  return true;
}

// Nearly all requests are complete, and have fewer than ten short arguments. Returns the size of
// such a request, and 0 for any other.
inline std::size_t ParseShortRequest(std::string_view in, Request& request) {
  std::size_t at = 4;
  if (in.size() < at || in[0] != '*' || in[1] < '1' || in[1] > '9' || !IsLineEnd(&in[2])) return 0;
  request.args.resize(static_cast<std::size_t>(in[1] - '0'));
  for (std::string_view& arg : request.args) {
    if (!TakeShortArgument(in, at, arg)) return 0;
  }
  request.ResetOptions();
  return at;
}

}  // namespace

std::optional<std::vector<std::string>> SplitQuotedWords(std::string_view line) {
  for (std::vector<std::string> words;;) {
    line = {std::find_if_not(line.begin(), line.end(), IsBlank), line.end()};
    if (line.empty()) return words;
    if (!TakeWord(line, words.emplace_back())) return std::nullopt;
  }
}

std::optional<std::string_view> RespParser::Line(std::string_view in, std::size_t& next) const {
  std::string_view line = in.substr(at_, kLineMax);
  const std::size_t end = line.find('\n');
  if (end == std::string_view::npos) return std::nullopt;
  next = at_ + end + 1;
  line = line.substr(0, end);
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

Result<std::size_t> RespParser::Parse(std::string_view in, std::size_t bytes_max,
                                      Request& request) {
  if (at_ == 0) {
    if (const std::size_t size = ParseShortRequest(in.substr(0, bytes_max), request)) return size;
  }
  return ParseInSteps(in, bytes_max, request);
}

Result<std::size_t> RespParser::ParseInSteps(std::string_view in, std::size_t bytes_max,
                                             Request& request) {
  if (in.starts_with("\x16\x03")) return ProtocolError("this port does not use TLS");
  const std::string_view allowed = in.substr(0, bytes_max);
  while (at_ == 0 || missing_ > 0) {
    if (std::string_view arg; at_ > 0 && TakeShortArgument(allowed, at_, arg)) {
      pieces_.push_back({static_cast<std::size_t>(arg.data() - in.data()), arg.size()});
      --missing_;
      continue;
    }
    std::size_t next = 0;
    const std::optional<std::string_view> line = Line(in, next);
    const bool is_inline = at_ == 0 && !in.starts_with('*');
    if (is_inline && bytes_max < kLineMax && (line ? next > bytes_max : in.size() >= bytes_max)) {
      request.too_large = true;
      return ProtocolError("too big inline request: a request may have " + FormatBytes(bytes_max));
    }
    if (!line && in.size() - at_ >= kLineMax) return ProtocolError("too big inline request");
    if (!line) return std::size_t{0};
    if (at_ == 0) {
      at_ = next;
      if (!line->starts_with('*')) return ParseInline(*line, request);
      missing_ = ParseInteger(line->substr(1)).value_or(INT64_MAX);
      if (std::cmp_greater(missing_, kArgumentsMax)) {
        return ProtocolError(fmt::format("invalid multibulk length (at most {})", kArgumentsMax));
      }
      continue;
    }
    if (in[at_] != '$')
      return ProtocolError("expected '$', got '" + EscapeBytes(in.substr(at_, 1)) + "'");
    const std::int64_t size = ParseInteger(line->substr(1)).value_or(-1);
    if (size < 0) return ProtocolError("invalid bulk length");
    const std::size_t end = next + static_cast<std::size_t>(size) + 2;
    if (end > bytes_max) {
      request.too_large = true;
      return ProtocolError("invalid bulk length: the request size limit is " +
                           FormatBytes(bytes_max));
    }
    known_size_ = end;
    if (in.size() < end) return std::size_t{0};
    if (in[end - 2] != '\r' || in[end - 1] != '\n')
      return ProtocolError("an argument is not as long as it says");
    pieces_.push_back({next, static_cast<std::size_t>(size)});
    at_ = end;
    --missing_;
  }
  return Finish(in, request);
}

Result<std::size_t> RespParser::ParseInline(std::string_view line, Request& request) {
  words_.clear();
  for (;;) {
    line = {std::find_if_not(line.begin(), line.end(), IsBlank), line.end()};
    if (line.empty()) break;
    const std::size_t offset = words_.size();
    if (!TakeWord(line, words_)) return ProtocolError("unbalanced quotes in request");
    pieces_.push_back({offset, words_.size() - offset});
  }
  const std::size_t size = Finish(words_, request);
  // Reject HTTP requests. Otherwise a web page could make a browser send commands to this port in
  // the body of a POST.
  if (!request.args.empty() && (Is(request.args[0], "post") || Is(request.args[0], "host:"))) {
    return ProtocolError("this port does not serve HTTP");
  }
  return size;
}

std::size_t RespParser::Finish(std::string_view bytes, Request& request) {
  request.ResetOptions();
  request.args.clear();
  for (const Piece& piece : pieces_)
    request.args.emplace_back(bytes.data() + piece.offset, piece.size);
  pieces_.clear();
  known_size_ = 0;
  return std::exchange(at_, 0);
}

}  // namespace beachdb::protocol
