// Gives each running thread a small, unique number, for use as an index into per-thread arrays. A
// thread gets the lowest free number on its first call to ThreadNumber, and releases it when it
// exits.
//
// ThreadNumber is thread-safe, but must not be called from the destructor of a thread-local object.
#pragma once

#include <cstdint>

namespace beachdb {

namespace thread_number_internal {

inline constexpr std::uint32_t kNone = ~std::uint32_t{0};
inline constinit thread_local std::uint32_t mine = kNone;

// Assigns a number to the calling thread, which must not have one yet, and returns it.
std::uint32_t Take();

}  // namespace thread_number_internal

inline std::uint32_t ThreadNumber() {
  const std::uint32_t mine = thread_number_internal::mine;
  return mine != thread_number_internal::kNone ? mine : thread_number_internal::Take();
}

}  // namespace beachdb
