// Reads the compact text of a JSON document from start to end, one value at a time. It holds only
// one part of the text, so its memory does not depend on the size of the document.
//
// Errors: the scanner does not validate the text. It returns kCorruption if the text ends too soon.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"

namespace beachdb::inspector {

// A value, or the name of a member.
struct ScannedValue {
  std::uint64_t bytes = 0;
  std::uint64_t children = 0;  // of an object or an array
  std::string excerpt = {};
  bool is_last = false;  // No sibling follows the value.
};

class DocumentScanner {
 public:
  // Returns the next part of the text, which is valid until the next call, and empty at the end.
  using NextPart = std::function<Result<std::string_view>()>;

  explicit DocumentScanner(NextPart next_part) : next_part_(std::move(next_part)) {}

  // Returns the first character of the next value.
  Result<char> Peek();
  // Passes the opening bracket, and returns whether the object or array has any children.
  // REQUIRES: Peek() has returned that bracket.
  Result<bool> Enter();
  // Passes the next value and the punctuation after it. The excerpt has up to `excerpt_bytes` of
  // the value's text, from the offset `excerpt_from` on.
  Result<ScannedValue> Pass(std::size_t excerpt_bytes = 0, std::uint64_t excerpt_from = 0);

 private:
  // Loads the next part if the current one is used up. Returns false at the end of the text.
  Result<bool> Fill();

  NextPart next_part_;
  std::string_view unread_;
};

}  // namespace beachdb::inspector
