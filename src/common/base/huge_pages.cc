#include "base/huge_pages.h"

#include <sys/mman.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <vector>

#include "base/mutex.h"
#include "base/per_process.h"

namespace beachdb {
namespace {

// Each new address range is as large as all earlier ranges together, within these bounds in bytes.
constexpr std::size_t kRangeMin = 32u << 20;
constexpr std::size_t kRangeMax = 1u << 30;

// Allocates huge pages from reserved address ranges. Pages are made accessible in order from the
// start of a range, so each range needs only two mappings: the accessible part and the rest.
class HugePages {
 public:
  char* Take() {
    MutexLock lock(mu_);
    if (!free_.empty()) {
      char* const page = free_.back();
      free_.pop_back();
      return page;
    }
    if (next_ == end_ && !Reserve()) return nullptr;
    if (::mprotect(next_, kHugePage, PROT_READ | PROT_WRITE) != 0) return nullptr;
    next_ += kHugePage;
    return next_ - kHugePage;
  }

  void GiveBack(char* page) {
    // MADV_DONTNEED fails if the program has locked its memory. The page then stays resident and
    // must be zeroed explicitly.
    if (::madvise(page, kHugePage, MADV_DONTNEED) != 0) std::memset(page, 0, kHugePage);
    MutexLock lock(mu_);
    free_.push_back(page);  // does not allocate, because Reserve made space for every page
  }

 private:
  // Reserves a new address range and returns whether it succeeded. If the address space is limited
  // (ulimit -v), it retries with smaller sizes.
  bool Reserve() REQUIRES(mu_) {
    for (std::size_t size = std::clamp(reserved_, kRangeMin, kRangeMax); size >= kHugePage;
         size /= 2) {
      free_.reserve((reserved_ + size) / kHugePage);
      // Map one extra huge page, so that the start can be rounded up to a huge page boundary.
      void* p = ::mmap(nullptr, size + kHugePage, PROT_NONE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
      if (p == MAP_FAILED) continue;
      next_ = static_cast<char*>(p) + (-reinterpret_cast<std::uintptr_t>(p) & (kHugePage - 1));
      end_ = next_ + size;
      reserved_ += size;
      ::madvise(next_, size, MADV_HUGEPAGE);  // only a hint, so a failure is harmless
      return true;
    }
    return false;
  }

  Mutex mu_;
  std::vector<char*> free_ GUARDED_BY(mu_);
  char* next_ GUARDED_BY(mu_) = nullptr;  // start of the unused part of the newest range
  char* end_ GUARDED_BY(mu_) = nullptr;
  std::size_t reserved_ GUARDED_BY(mu_) = 0;
};

HugePages& HugePagesOfProcess() {
  static constinit PerProcess<HugePages> pages;
  return pages.Get();
}

}  // namespace

char* TakeHugePage() { return HugePagesOfProcess().Take(); }
void GiveBackHugePage(char* page) { HugePagesOfProcess().GiveBack(page); }

char* MapPages(std::size_t size) {
  void* p = ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  return p == MAP_FAILED ? nullptr : static_cast<char*>(p);
}

// Maps one extra huge page, and then unmaps the parts before and after the aligned range.
char* MapHugePages(std::size_t size) {
  char* mapped = MapPages(size + kHugePage);
  if (mapped == nullptr) return nullptr;
  const std::size_t before = -reinterpret_cast<std::uintptr_t>(mapped) & (kHugePage - 1);
  char* aligned = mapped + before;
  if (before > 0) UnmapPages(mapped, before);
  UnmapPages(aligned + size, kHugePage - before);
  ::madvise(aligned, size, MADV_HUGEPAGE);
  return aligned;
}

// The kernel merges adjacent mappings, so unmapping a piece can split one mapping in two. That
// fails at the mapping limit. In that case, free the memory and leave the addresses mapped.
void UnmapPages(char* pages, std::size_t size) {
  if (::munmap(pages, size) != 0) ::madvise(pages, size, MADV_DONTNEED);
}

}  // namespace beachdb
