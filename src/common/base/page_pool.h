// Keeps freed chunks of memory for reuse by an Arena. The kernel has to zero every newly mapped
// page, and that takes longer than filling the page with data. Reusing a chunk avoids the cost.
//
// Most chunks are single huge pages. A very large value needs a chunk of its own size instead.
//
// The pool keeps at most `keep_max` bytes. Beyond that, it returns its oldest chunks to the system,
// so sizes that are no longer needed disappear. It is thread-safe, and must outlive all users of
// its chunks.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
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

  // Returns a chunk with unspecified contents, or an empty one if the system is out of memory. The
  // chunk has at least `size` bytes, and at most an eighth more.
  // REQUIRES: `size` is a positive multiple of 4096.
  std::span<char> Take(std::size_t size);
  // REQUIRES: Take returned `chunk`.
  void GiveBack(std::span<char> chunk);
  // Returns whether Take(size) would reuse a chunk. Another thread may take the chunk before the
  // caller does.
  bool HasKept(std::size_t size);
  // Replaces the constructor's `keep_max`, and returns the chunks beyond it to the system.
  void SetKeepMax(std::size_t bytes);

 private:
  using Chunks = std::vector<std::span<char>>;

  // Returns the newest kept chunk that Take may return for `size`, or kept_.end().
  Chunks::iterator FindLocked(std::size_t size) REQUIRES(mu_);
  std::span<char> RemoveLocked(Chunks::iterator place) REQUIRES(mu_);
  // Returns the oldest chunks to the system until at most `bytes` are kept.
  void ShrinkTo(std::size_t bytes) EXCLUDES(mu_);

  std::atomic<std::size_t> keep_max_;
  const std::function<void(std::int64_t)> kept_changed_;
  Mutex mu_;
  Chunks kept_ GUARDED_BY(mu_);  // oldest first
  std::size_t kept_bytes_ GUARDED_BY(mu_) = 0;
};

}  // namespace beachdb
