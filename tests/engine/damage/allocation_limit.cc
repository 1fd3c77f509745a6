#include "tests/engine/damage/allocation_limit.h"

#include <cstdint>

extern "C" {
// The ASan and TSan runtimes define this function. Without them, the weak symbol is null.
__attribute__((weak)) int __sanitizer_install_malloc_and_free_hooks(
    void (*malloc_hook)(const volatile void*, std::size_t),
    void (*free_hook)(const volatile void*));
}

namespace beachdb {
namespace {

thread_local std::size_t bytes_allowed = SIZE_MAX;
thread_local std::size_t largest_above = 0;

void OnMalloc(const volatile void* /*memory*/, std::size_t bytes) {
  if (bytes > bytes_allowed && bytes > largest_above) largest_above = bytes;
}
void OnFree(const volatile void* /*memory*/) {}

}  // namespace

AllocationLimit::AllocationLimit(std::size_t bytes) {
  [[maybe_unused]] static const bool installed = [] {
    return __sanitizer_install_malloc_and_free_hooks != nullptr &&
           __sanitizer_install_malloc_and_free_hooks(OnMalloc, OnFree) != 0;
  }();
  bytes_allowed = bytes;
  largest_above = 0;
}

AllocationLimit::~AllocationLimit() { bytes_allowed = SIZE_MAX; }

std::size_t AllocationLimit::largest() const { return largest_above; }

}  // namespace beachdb
