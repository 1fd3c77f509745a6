// Detects oversized allocations in the current thread. This catches code that trusts a length field
// in a corrupt file. It relies on sanitizer hooks, so it detects nothing in a build without a
// sanitizer.
#pragma once

#include <cstddef>

namespace beachdb {

class AllocationLimit {
 public:
  explicit AllocationLimit(std::size_t bytes);
  ~AllocationLimit();
  AllocationLimit(const AllocationLimit&) = delete;
  AllocationLimit& operator=(const AllocationLimit&) = delete;

  // Returns the size of the largest allocation that exceeded the limit, or 0 if none did.
  std::size_t largest() const;
};

}  // namespace beachdb
