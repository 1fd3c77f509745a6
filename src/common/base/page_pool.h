// Keeps freed 2 MiB huge pages for reuse by an Arena. The kernel has to zero every newly mapped
// page, and that takes longer than filling the page with data. Reusing a page avoids the cost.
//
// The pool keeps at most `keep_max` bytes, and returns further pages to the system immediately. It
// is thread-safe, and must outlive all users of its pages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "base/mutex.h"

namespace beachdb {

class PagePool {
 public:
  // The pool calls `kept_changed` whenever the pool grows or shrinks, with the size difference in
  // bytes. The owner can use this callback to charge the pool's memory to a memory budget.
  explicit PagePool(
      std::size_t keep_max, std::function<void(std::int64_t)> kept_changed = [](std::int64_t) {})
      : keep_max_(keep_max), kept_changed_(std::move(kept_changed)) {}
  ~PagePool();
  PagePool(const PagePool&) = delete;
  PagePool& operator=(const PagePool&) = delete;

  // Returns kHugePage bytes with unspecified contents, or nullptr if the system is out of memory.
  char* Take();
  void GiveBack(char* page);
  // Returns whether the pool has a page to reuse. Another thread may take the page before the
  // caller does.
  bool HasKept();

 private:
  const std::size_t keep_max_;
  const std::function<void(std::int64_t)> kept_changed_;
  Mutex mu_;
  std::vector<char*> kept_ GUARDED_BY(mu_);
};

}  // namespace beachdb
