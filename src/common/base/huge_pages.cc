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

constexpr std::size_t kRangeMin = 32u << 20;  // bytes, and all that were there before up to
constexpr std::size_t kRangeMax = 1u << 30;

// Ranges of addresses, which become memory from their lower end upwards, page by page: so what is
// memory in a range is one mapping, and what is not yet is another.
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
    // Refused for memory that the program has locked: then it stays, and is zeroed by hand.
    if (::madvise(page, kHugePage, MADV_DONTNEED) != 0) std::memset(page, 0, kHugePage);
    MutexLock lock(mu_);
    free_.push_back(page);  // there is room for all
  }

 private:
  // Addresses cost nothing, unless their number is limited (ulimit -v): then a smaller range does.
  bool Reserve() REQUIRES(mu_) {
    for (std::size_t size = std::clamp(reserved_, kRangeMin, kRangeMax); size >= kHugePage;
         size /= 2) {
      free_.reserve((reserved_ + size) / kHugePage);
      // One page more than asked for, so that a boundary is among the first.
      void* p = ::mmap(nullptr, size + kHugePage, PROT_NONE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
      if (p == MAP_FAILED) continue;
      next_ = static_cast<char*>(p) + (-reinterpret_cast<std::uintptr_t>(p) & (kHugePage - 1));
      end_ = next_ + size;
      reserved_ += size;
      ::madvise(next_, size, MADV_HUGEPAGE);  // a wish: without it all is only slower
      return true;
    }
    return false;
  }

  Mutex mu_;
  std::vector<char*> free_ GUARDED_BY(mu_);
  char* next_ GUARDED_BY(mu_) = nullptr;  // of the newest range: what is no memory yet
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

// Maps a huge page more than asked for, and gives back what lies before and after the boundaries.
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

// Mappings side by side are one to the kernel, and to take a piece out of the middle makes two. If
// there may be no more, the memory goes and its place stays.
void UnmapPages(char* pages, std::size_t size) {
  if (::munmap(pages, size) != 0) ::madvise(pages, size, MADV_DONTNEED);
}

}  // namespace beachdb
