// Allocates memory directly from the operating system, in huge pages if they are available. Huge
// pages avoid TLB misses on random accesses.
//
// By default a process may have only 65,530 memory mappings (vm.max_map_count). Once they are used
// up, malloc fails for the whole process. A large cache needs many individual huge pages, so
// TakeHugePage allocates them from a few large address ranges instead of mapping each page
// separately. GiveBackHugePage frees a page's memory but keeps its address reserved.
//
// All functions are thread-safe. They return nullptr if the system is out of memory, and may throw
// std::bad_alloc if their own bookkeeping cannot be allocated.
#pragma once

#include <cstddef>

namespace beachdb {

inline constexpr std::size_t kHugePage = 2u << 20;

// Returns one zeroed huge page.
char* TakeHugePage();
void GiveBackHugePage(char* page);

// Makes the kernel back the next kPreparedHugePages results of TakeHugePage with memory. The first
// access to a huge page can take milliseconds in a virtual machine, and the caller of this function
// pays that time instead of the page's user.
inline constexpr std::size_t kPreparedHugePages = 4;
void PrepareHugePages();

// Creates a new memory mapping of `size` zeroed bytes and returns its address. REQUIRES: `size` is
// a multiple of 4096.
char* MapPages(std::size_t size);
// Works like MapPages, but aligns the mapping to kHugePage and requests huge pages for it.
char* MapHugePages(std::size_t size);
// Uses MapHugePages if `size` is at least kHugePage, and otherwise MapPages.
inline char* MapAnyPages(std::size_t size) {
  return size >= kHugePage ? MapHugePages(size) : MapPages(size);
}
// Frees memory that one of these three functions returned.
void UnmapPages(char* pages, std::size_t size);

}  // namespace beachdb
