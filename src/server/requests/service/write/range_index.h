// An index of the range deletes in a write set. It finds the latest range that covers a key in
// logarithmic time, and it can undo additions.
//
// Thread safety: none. Lifetime: the index does not copy the bounds, so they must outlive it.
#pragma once

#include <cstddef>
#include <iterator>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

namespace beachdb::service {

class RangeIndex {
 public:
  using Number = std::optional<std::size_t>;

  // Adds the range [from, to) under the given number. REQUIRES: `number` is larger than the numbers
  // of all ranges in the index.
  void Add(std::string_view from, std::string_view to, std::size_t number) {
    const Number after = Find(to);
    auto inside = starts_.lower_bound(from);
    for (; inside != starts_.end() && inside->first <= to; inside = starts_.erase(inside))
      undo_.push_back({number, inside->first, true, inside->second});
    starts_[from] = number;
    starts_[to] = after;
    undo_.push_back({number, from, false});
    undo_.push_back({number, to, false});
  }
  bool empty() const { return starts_.empty(); }
  // Returns the number of the latest range that covers `key`, or nullopt if no range does.
  Number Find(std::string_view key) const {
    const auto next = starts_.upper_bound(key);
    return next == starts_.begin() ? std::nullopt : std::prev(next)->second;
  }
  // Returns whether any range overlaps [from, to).
  bool Overlaps(std::string_view from, std::string_view to) const {
    const auto next = starts_.upper_bound(from);
    return (next != starts_.begin() && std::prev(next)->second) ||
           (next != starts_.end() && next->first < to);
  }
  // Removes all ranges whose number is `number` or larger.
  void RemoveFrom(std::size_t number) {
    for (; !undo_.empty() && undo_.back().by >= number; undo_.pop_back()) {
      const Edit& edit = undo_.back();
      if (edit.existed) {
        starts_[edit.start] = edit.before;
      } else {
        starts_.erase(edit.start);
      }
    }
  }

 private:
  struct Edit {
    std::size_t by;
    std::string_view start;
    bool existed;
    Number before = {};
  };

  // Divides the key space into intervals. Each entry starts an interval that ends before the next
  // entry's key. The entry's value is the number of the latest range delete that covers the
  // interval, or nullopt if none does.
  std::map<std::string_view, Number> starts_;
  std::vector<Edit> undo_;
};

}  // namespace beachdb::service
