// Collects the changes to a document, and turns them into splices of its text.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "json/meter.h"

namespace beachdb::json {

// Replaces the bytes in [begin, end) of the old text.
struct Splice {
  std::size_t begin = 0;
  std::size_t end = 0;
  std::string text;
};

// The functions take views of the document, in any order. A change within a range that is replaced
// or removed has no effect, and neither has a second change at the same place.
//
// Lifetime: the document and the meter must outlive the edit.
class Edit {
 public:
  Edit(std::string_view document, Meter& meter) : document_(document), meter_(meter) {}

  // Replaces any range of the text. An empty range inserts.
  Status Replace(std::string_view range, std::string_view text);
  // Removes an element, or the member that has this value. The range may also reach from the start
  // of one element to the end of a later one. REQUIRES: it is not the whole document.
  Status Remove(std::string_view value);
  // Adds `items`, which commas separate, at the end of an array or object.
  Status Append(std::string_view container, std::string_view items);

  bool is_empty() const { return changes_.empty(); }

  // Returns the splices in ascending order. They do not overlap, and each one changes the text.
  // Call it only once.
  Result<std::vector<Splice>> Finish();
  // Returns the number of replacements and removals that took effect in Finish, including those
  // that wrote the same text again.
  std::size_t applied() const { return applied_; }

 private:
  enum class Action : std::uint8_t { kReplace, kRemove, kAppend };
  struct Change {
    Action action = Action::kReplace;
    Splice splice;
  };

  Status Add(Action action, std::string_view range, std::string_view text);
  void DropShadowed();

  const std::string_view document_;
  Meter& meter_;
  std::vector<Change> changes_;
  std::size_t applied_ = 0;
};

// Returns the size of a text of `size` bytes after the splices.
std::size_t SizeAfter(std::size_t size, std::span<const Splice> splices);
// Returns the text after the splices. REQUIRES: they are ascending, and do not overlap.
std::string Spliced(std::string_view text, std::span<const Splice> splices);

}  // namespace beachdb::json
