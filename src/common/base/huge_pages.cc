#include "base/huge_pages.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <vector>

#include "base/mutex.h"
#include "base/per_process.h"
#include "base/round_up.h"

namespace beachdb {
namespace {

// The minimum and maximum size, in bytes, of an address range reserved for huge pages. Within these
// limits, each new range is as large as all earlier ranges together.
constexpr std::size_t kRangeMin = 32u << 20;
constexpr std::size_t kRangeMax = 1u << 30;

// Allocates huge pages from large address ranges. Each range is first reserved as inaccessible
// memory, and its pages are then made accessible one by one, in address order. The kernel therefore
// needs only two memory mappings per range, one for the accessible part and one for the rest.
class HugePages {
 public:
  char* Take() {
    MutexLock lock(mu_);
    return prepared_count_ > 0 ? prepared_[--prepared_count_] : TakeUntouched();
  }

  void Prepare() {
    while (char* const page = TakeToPrepare()) {
      // Touch every small page, because the kernel may have no huge page to give.
      for (std::size_t i = 0; i < kHugePage; i += 4096) static_cast<volatile char*>(page)[i] = 0;
      MutexLock lock(mu_);
      --preparing_;
      prepared_[prepared_count_++] = page;
    }
  }

  void GiveBack(char* page) {
    // Return the page's memory to the kernel, which also zeroes it for its next use. MADV_DONTNEED
    // fails if the program has locked its memory (mlock). The page then stays resident and must be
    // zeroed explicitly.
    if (::madvise(page, kHugePage, MADV_DONTNEED) != 0) std::memset(page, 0, kHugePage);
    MutexLock lock(mu_);
    // This push_back cannot throw, because Reserve gave the vector enough capacity for every page.
    free_.push_back(page);
  }

 private:
  char* TakeUntouched() REQUIRES(mu_) {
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

  // Returns nullptr if enough pages are prepared, or if there is no page.
  char* TakeToPrepare() {
    MutexLock lock(mu_);
    if (prepared_count_ + preparing_ == prepared_.size()) return nullptr;
    char* const page = TakeUntouched();
    if (page != nullptr) ++preparing_;
    return page;
  }

  // Reserves a new address range for huge pages, and returns true on success. If the address space
  // is limited (ulimit -v) and the reservation fails, the function retries with a smaller range.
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
  std::array<char*, kPreparedHugePages> prepared_ GUARDED_BY(mu_){};
  std::size_t prepared_count_ GUARDED_BY(mu_) = 0;
  std::size_t preparing_ GUARDED_BY(mu_) = 0;  // the number of pages that Prepare is touching
  char* next_ GUARDED_BY(mu_) = nullptr;       // start of the unused part of the newest range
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
void PrepareHugePages() { HugePagesOfProcess().Prepare(); }

char* MapPages(std::size_t size) {
  void* p = ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  return p == MAP_FAILED ? nullptr : static_cast<char*>(p);
}

// mmap does not align its result to a huge page boundary. This function therefore maps `size` bytes
// plus one extra huge page, and then unmaps the parts before and after the aligned range.
char* MapHugePages(std::size_t size) {
  // munmap needs an aligned address, and some ARM64 kernels have pages of 16 or 64 KiB.
  size = RoundUp(size, static_cast<std::uint64_t>(::getpagesize()));
  char* mapped = MapPages(size + kHugePage);
  if (mapped == nullptr) return nullptr;
  const std::size_t before = -reinterpret_cast<std::uintptr_t>(mapped) & (kHugePage - 1);
  char* aligned = mapped + before;
  if (before > 0) UnmapPages(mapped, before);
  UnmapPages(aligned + size, kHugePage - before);
  ::madvise(aligned, size, MADV_HUGEPAGE);
  return aligned;
}

// Unmaps the pages, or at least frees their memory. The kernel merges adjacent mappings, so
// unmapping these pages may split one mapping in two. munmap can therefore fail if the process has
// already reached its limit on the number of mappings. In that case, MADV_DONTNEED frees the memory
// and the addresses stay mapped.
void UnmapPages(char* pages, std::size_t size) {
  if (::munmap(pages, size) != 0) ::madvise(pages, size, MADV_DONTNEED);
}

}  // namespace beachdb
