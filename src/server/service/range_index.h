// Finds the latest range delete that covers a key, in logarithmic time. Additions can be undone.
//
// Thread safety: none. Lifetime: the bounds outlive it.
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

  // Covers [from, to) with range `number`, which is larger than all earlier ones.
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
  Number Find(std::string_view key) const {
    const auto next = starts_.upper_bound(key);
    return next == starts_.begin() ? std::nullopt : std::prev(next)->second;
  }
  // Removes the ranges from `number` on.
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

  // Each entry holds from its key up to the key of the next entry.
  std::map<std::string_view, Number> starts_;
  std::vector<Edit> undo_;
};

}  // namespace beachdb::service
