// The keys that have changed in the source, and that a live copy must read again.
//
// A key waits at most once, and keys leave in the order of their first change, so a hot key delays
// no other. Keys that are known to be large wait in a queue of their own, which the caller serves
// less often. Beyond a limit of memory, all keys are dropped, and a comparison must find them.
//
// This class is thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"

namespace beachdb::tools {

using KeysByDatabase = std::map<std::int64_t, std::vector<std::string>>;

class ChangedKeys {
 public:
  enum class Size : std::uint8_t { kSmall, kLarge };

  explicit ChangedKeys(std::size_t bytes_max = 64u << 20) : bytes_max_(bytes_max) {}

  void Add(std::int64_t database, std::string_view key);
  // Selects the queue for the further changes of a key. A key is small until it is known better.
  void SetSize(std::int64_t database, const std::string& key, Size size);
  // Removes and returns up to `count` of the oldest keys of a queue.
  KeysByDatabase Take(Size size, std::size_t count);
  std::size_t count(Size size) const;
  // Returns whether keys have been dropped since the previous call.
  bool TakeOverflow();

 private:
  using Keys = std::set<std::pair<std::int64_t, std::string>>;

  const std::size_t bytes_max_;
  mutable Mutex mu_;
  Keys waiting_ GUARDED_BY(mu_);
  std::deque<Keys::iterator> small_queue_ GUARDED_BY(mu_);
  std::deque<Keys::iterator> large_queue_ GUARDED_BY(mu_);
  Keys large_ GUARDED_BY(mu_);
  std::size_t bytes_ GUARDED_BY(mu_) = 0;  // the memory of waiting_ and of the queues
  bool has_overflowed_ GUARDED_BY(mu_) = false;
};

}  // namespace beachdb::tools
