#include "tools/live_copy/changed_keys.h"

namespace beachdb::tools {
namespace {

// This is the memory of a node of the set and of an entry of a queue.
constexpr std::size_t kBytesPerChangedKey = 112;

}  // namespace

void ChangedKeys::Add(std::int64_t database, std::string_view key) {
  const MutexLock lock(mu_);
  const auto [at, is_new] = waiting_.emplace(database, key);
  if (!is_new) return;
  (large_.contains(*at) ? large_queue_ : small_queue_).push_back(at);
  bytes_ += kBytesPerChangedKey + key.size();
  if (bytes_ <= bytes_max_) return;
  small_queue_.clear();
  large_queue_.clear();
  waiting_.clear();
  bytes_ = 0;
  has_overflowed_ = true;
}

void ChangedKeys::SetSize(std::int64_t database, const std::string& key, Size size) {
  constexpr std::size_t kLargeKeysMax = 4096;
  const MutexLock lock(mu_);
  if (size == Size::kSmall) {
    if (!large_.empty()) large_.erase({database, key});
    return;
  }
  // The hot keys among the forgotten ones return with their next copy.
  if (large_.size() == kLargeKeysMax) large_.clear();
  large_.emplace(database, key);
}

KeysByDatabase ChangedKeys::Take(Size size, std::size_t count) {
  const MutexLock lock(mu_);
  std::deque<Keys::iterator>& queue = size == Size::kLarge ? large_queue_ : small_queue_;
  KeysByDatabase taken;
  for (; count > 0 && !queue.empty(); --count, queue.pop_front()) {
    auto [database, key] = std::move(waiting_.extract(queue.front()).value());
    bytes_ -= kBytesPerChangedKey + key.size();
    taken[database].push_back(std::move(key));
  }
  return taken;
}

std::size_t ChangedKeys::count(Size size) const {
  const MutexLock lock(mu_);
  return (size == Size::kLarge ? large_queue_ : small_queue_).size();
}

bool ChangedKeys::TakeOverflow() {
  const MutexLock lock(mu_);
  return std::exchange(has_overflowed_, false);
}

}  // namespace beachdb::tools
