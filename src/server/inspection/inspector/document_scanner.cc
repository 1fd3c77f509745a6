#include "inspector/document_scanner.h"

#include <algorithm>

#include "base/try.h"

namespace beachdb::inspector {
namespace {

Error DocumentIsCutShort() { return {Code::kCorruption, "the text of the document is cut short"}; }

// Follows the strings and the brackets of one value, across the parts of the text.
struct ValueNesting {
  // Returns the offset of the punctuation after the value, or the size of the part if it has none.
  std::size_t FindEnd(std::string_view part) {
    for (std::size_t at = 0; at < part.size(); ++at) {
      const char c = part[at];
      if (in_string) {
        in_string = is_escaped || c != '"';
        is_escaped = !is_escaped && c == '\\';
      } else if (c == '"') {
        in_string = true;
      } else if (c == '[' || c == '{') {
        is_container = true;
        ++depth;
      } else if (c == ']' || c == '}' || c == ',' || c == ':') {
        if (depth == 0) return at;
        if (c == ']' || c == '}') --depth;
        if (c == ',' && depth == 1) ++commas;
      }
    }
    return part.size();
  }

  std::uint64_t depth = 0;
  std::uint64_t commas = 0;  // between the value's own children
  bool is_container = false;
  bool in_string = false;
  bool is_escaped = false;
};

}  // namespace

Result<bool> DocumentScanner::Fill() {
  if (unread_.empty()) {
    ASSIGN_OR_RETURN(unread_, next_part_());
  }
  return !unread_.empty();
}

Result<char> DocumentScanner::Peek() {
  ASSIGN_OR_RETURN(const bool has_text, Fill());
  if (!has_text) return DocumentIsCutShort();
  return unread_.front();
}

Result<bool> DocumentScanner::Enter() {
  unread_.remove_prefix(1);
  ASSIGN_OR_RETURN(const char next, Peek());
  return next != ']' && next != '}';
}

Result<ScannedValue> DocumentScanner::Pass(std::size_t excerpt_bytes, std::uint64_t excerpt_from) {
  ScannedValue value{.is_last = true};
  ValueNesting nesting;
  for (bool has_ended = false; !has_ended;) {
    ASSIGN_OR_RETURN(const bool has_text, Fill());
    if (!has_text) break;
    const std::string_view part = unread_.substr(0, nesting.FindEnd(unread_));
    const std::uint64_t before_excerpt = excerpt_from - std::min(excerpt_from, value.bytes);
    if (before_excerpt < part.size())
      value.excerpt += part.substr(before_excerpt, excerpt_bytes - value.excerpt.size());
    value.bytes += part.size();
    has_ended = part.size() < unread_.size();
    if (has_ended) value.is_last = unread_[part.size()] != ',';
    unread_.remove_prefix(part.size() + (has_ended ? 1 : 0));
  }
  if (value.bytes == 0 || nesting.depth > 0 || nesting.in_string) return DocumentIsCutShort();
  constexpr std::uint64_t kEmptyContainerBytes = 2;
  if (nesting.is_container && value.bytes > kEmptyContainerBytes)
    value.children = nesting.commas + 1;
  return value;
}

}  // namespace beachdb::inspector
