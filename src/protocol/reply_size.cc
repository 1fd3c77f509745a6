#include "protocol/reply_size.h"

#include <cstdint>
#include <utility>

#include "base/coding.h"
#include "protocol/frame.h"
#include "protocol/words.h"

namespace beachdb::protocol {
namespace {

bool SkipReplyBytes(std::string_view& in, std::uint64_t bytes) {
  if (bytes > in.size()) return false;
  in.remove_prefix(bytes);
  return true;
}

// The next two functions remove one value from `in`, except for its elements, whose number they add
// to `values`. They return false if the value is malformed.
bool SkipRespHead(std::string_view& in, std::uint64_t& values) {
  const std::size_t end = in.find("\r\n");
  if (end == std::string_view::npos || end == 0) return false;
  const char sign = in.front();
  const std::string_view line = in.substr(1, end - 1);
  in.remove_prefix(end + 2);
  if (sign != '$' && std::string_view("+-:_,#(").find(sign) != std::string_view::npos) return true;
  const std::int64_t count = ParseInteger(line).value_or(-2);
  if (count < -1 || std::cmp_greater(count, in.size())) return false;
  if (count == -1) return sign == '$' || sign == '*';
  const auto size = static_cast<std::uint64_t>(count);
  if (sign == '$' || sign == '=') return SkipReplyBytes(in, size + 2);
  values += sign == '%' ? 2 * size : size;
  return sign == '*' || sign == '%' || sign == '~' || sign == '>';
}

bool SkipNativeHead(std::string_view& in, std::uint64_t& values) {
  if (in.empty()) return false;
  const auto tag = static_cast<Tag>(in.front());
  in.remove_prefix(1);
  std::uint64_t count = 0;
  switch (tag) {
    case Tag::kNull:
      return true;
    case Tag::kInteger:
      return SkipReplyBytes(in, sizeof(std::int64_t));
    case Tag::kError:
      return SkipReplyBytes(in, 1) && GetVarint64(in, count) && SkipReplyBytes(in, count);
    case Tag::kBytes:
    case Tag::kWord:
      return GetVarint64(in, count) && SkipReplyBytes(in, count);
    case Tag::kArray:
    case Tag::kMap:
      if (!GetVarint64(in, count) || count > in.size()) return false;
      values += tag == Tag::kMap ? 2 * count : count;
      return true;
  }
  return false;
}

}  // namespace

std::optional<std::size_t> SizeOfFirstReply(std::string_view replies, Dialect dialect) {
  if (dialect == Dialect::kNative) {
    const Result<std::optional<Frame>> frame = DecodeFrame(replies, replies.size());
    return frame.ok() && *frame ? std::optional((*frame)->size()) : std::nullopt;
  }
  std::string_view rest = replies;
  for (std::uint64_t values = 1; values > 0; --values) {
    const bool is_valid =
        IsResp(dialect) ? SkipRespHead(rest, values) : SkipNativeHead(rest, values);
    if (!is_valid) return std::nullopt;
  }
  return replies.size() - rest.size();
}

std::string_view ErrorIn(std::string_view reply, Dialect dialect) {
  if (IsResp(dialect)) return reply.starts_with('-') ? reply.substr(1, reply.size() - 3) : "";
  if (dialect == Dialect::kNative) reply.remove_prefix(kFrameHeaderSize);
  std::string_view message;
  const bool is_error = reply.starts_with(static_cast<char>(Tag::kError)) &&
                        SkipReplyBytes(reply, 2) && GetLengthPrefixed(reply, message);
  return is_error ? message : "";
}

void VisitStrings(std::string_view values, Dialect dialect,
                  const std::function<void(std::string_view)>& visit) {
  const auto skip_head = IsResp(dialect) ? SkipRespHead : SkipNativeHead;
  std::uint64_t elements = 0;
  for (std::string_view head = values; skip_head(values, elements); head = values) {
    const char sign = head.front();
    head = head.substr(1, head.size() - values.size() - 1);
    if (IsResp(dialect)) {
      if (sign == ',') visit(head.substr(0, head.size() - 2));
      head.remove_prefix(head.find('\n') + 1);
      if (sign == '$' && !head.empty()) visit(head.substr(0, head.size() - 2));
    } else if (std::string_view string;
               static_cast<Tag>(sign) == Tag::kBytes && GetLengthPrefixed(head, string)) {
      visit(string);
    }
  }
}

}  // namespace beachdb::protocol
