#include "protocol/answer.h"

#include <string>

#include "base/coding.h"
#include "protocol/reply.h"

namespace beachdb::protocol {
namespace {

constexpr int kNestingMax = 16;

// Converts an error reply into an Error. Removes the prefixes of the message that only repeat the
// error code.
Error ErrorOf(Code code, std::string_view message) {
  const std::string_view word = ErrorWord(message);
  if (word == "ERR" || word == "TRYAGAIN" || word == "CONFLICT")
    message.remove_prefix(word.size() + 1);
  const std::string name = std::string(CodeName(code)) + ": ";
  if (message.starts_with(name)) message.remove_prefix(name.size());
  return {code, std::string(message)};
}

bool TakeAnswer(std::string_view& in, int depth, Answer& answer) {
  if (in.empty() || depth > kNestingMax) return false;
  const auto tag = static_cast<Tag>(in.front());
  in.remove_prefix(1);
  std::string_view bytes;
  std::uint64_t number = 0;
  switch (tag) {
    case Tag::kNull:
      return true;
    case Tag::kInteger:
      if (!GetFixed64(in, number)) return false;
      answer.integer = static_cast<std::int64_t>(number);
      return true;
    case Tag::kBytes:
    case Tag::kWord:
      if (!GetLengthPrefixed(in, bytes)) return false;
      answer.bytes = bytes;
      return true;
    case Tag::kError: {
      const auto code = in.empty() ? Code{} : static_cast<Code>(in.front());
      if (code < Code::kInvalidArgument || code > Code::kShutDown) return false;
      in.remove_prefix(1);
      if (!GetLengthPrefixed(in, bytes)) return false;
      answer.status = ErrorOf(code, bytes);
      return true;
    }
    case Tag::kArray:
    case Tag::kMap:
      if (!GetVarint64(in, number) || number > in.size()) return false;
      for (number *= tag == Tag::kMap ? 2 : 1; number > 0; --number) {
        if (!TakeAnswer(in, depth + 1, answer.items.emplace_back())) return false;
      }
      return true;
  }
  return false;
}

}  // namespace

Result<Answer> DecodeAnswer(std::string_view payload) {
  Answer answer;
  if (TakeAnswer(payload, 0, answer) && payload.empty()) return answer;
  return Error(Code::kInvalidArgument, "frame: the payload is not a valid reply");
}

}  // namespace beachdb::protocol
