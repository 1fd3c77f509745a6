// Keeps the first items of an order among any number of items, and sorts them in time slices.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/try.h"
#include "search/query/context.h"

namespace beachdb::search {

// `Item::bytes()` returns the memory that an item owns beyond its own size. The class counts that
// memory and its work. `Before` is a strict order.
template <typename Item, typename Before>
class Best {
 public:
  Best(QueryContext& context, std::uint64_t count, Before before = {})
      : context_(context), count_(count), before_(std::move(before)) {}

  bool is_full() const { return items_.size() >= count_; }
  // Returns the item that a better one would replace. REQUIRES: there is one, and Sort has not run.
  const Item& worst() const { return items_.front(); }

  // REQUIRES: Sort has not run.
  Status Offer(Item item) {
    if (is_full()) {
      if (count_ == 0 || !before_(item, worst())) return context_.Spend(kStepWork + item.bytes());
      std::pop_heap(items_.begin(), items_.end(), before_);
      context_.Release(kSlotBytes + items_.back().bytes());
      items_.pop_back();
    }
    RETURN_IF_ERROR(context_.Hold(kSlotBytes + item.bytes()));
    RETURN_IF_ERROR(SpendOn(item));
    items_.push_back(std::move(item));
    std::push_heap(items_.begin(), items_.end(), before_);
    return OkStatus();
  }

  // Puts items() in order. It is resumable.
  Result<bool> Sort() {
    for (; sorted_ + 1 < items_.size(); ++sorted_) {
      if (context_.ShouldYield()) return false;
      RETURN_IF_ERROR(SpendOn(items_.front()));
      std::pop_heap(items_.begin(), items_.end() - static_cast<std::ptrdiff_t>(sorted_), before_);
    }
    return true;
  }
  std::vector<Item>& items() { return items_; }

 private:
  static constexpr std::uint64_t kStepWork = 16;
  // While the vector grows, it needs three times the size of its items.
  static constexpr std::size_t kSlotBytes = 3 * sizeof(Item);

  Status SpendOn(const Item& item) const {
    return context_.Spend((kStepWork + item.bytes() / 8) * (1 + std::bit_width(items_.size())));
  }

  QueryContext& context_;
  const std::uint64_t count_;
  Before before_;
  std::vector<Item> items_;  // a heap with the worst item first, followed by `sorted_` items
  std::size_t sorted_ = 0;
};

}  // namespace beachdb::search
