// Memory straight from the system, in huge pages where it grants them: a walk at random through it
// misses the cache, but not the TLB as well.
//
// A process may have 65,530 mappings (vm.max_map_count), and malloc fails in all of it when there
// is none left. So single huge pages, of which a large cache has many, come out of few large ranges
// of addresses, which are kept: what is given back is memory, not its place.
//
// Thread safety: all of it.
// Errors: nullptr when the system has no memory left; std::bad_alloc when the allocator has none.
#pragma once

#include <cstddef>

namespace beachdb {

inline constexpr std::size_t kHugePage = 2u << 20;

// One huge page, zeroed.
char* TakeHugePage();
void GiveBackHugePage(char* page);

// Any other size, a mapping each. Zeroed. REQUIRES: `size` is a multiple of 4096.
char* MapPages(std::size_t size);
// The same on a boundary of huge pages.
char* MapHugePages(std::size_t size);
// Of either.
void UnmapPages(char* pages, std::size_t size);

}  // namespace beachdb
