#include "io/mapped_reader.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include "io/guarded_copy.h"

namespace beachdb {
namespace {

// The minimum number of calls to Copy between two refreshes of the bitmap that records which pages
// are in the page cache. A refresh costs up to 50 ns per page of the file, so large files are
// refreshed less often. If the file has more pages than this constant, the number of pages is used
// as the interval.
constexpr std::size_t kLookEveryMin = 1024;
// The bitmap of cached pages is refreshed after a certain number of calls to Copy. A call that
// fails because a page is not cached counts as this many calls, so that the refresh comes sooner.
// The reason is that the caller then loads the page with a system call, which makes the bitmap out
// of date.
constexpr std::int64_t kRefusal = 16;
constexpr std::size_t kPagesInWord = 64;
constexpr std::size_t kCacheLine = 64;
constexpr std::size_t kPrefetchMax = 8u << 10;

const int kPageBits = std::countr_zero(static_cast<std::size_t>(::sysconf(_SC_PAGESIZE)));

// Returns true if mincore(2) reports accurately which pages of this file are in the page cache.
// mincore is accurate only if the user owns the file or may write to it. For other users, mincore
// reports every page as cached.
bool IsToldWhatIsCached(int fd) {
  struct stat info {};
  return (::fstat(fd, &info) == 0 && info.st_uid == ::geteuid()) ||
         ::faccessat(fd, "", W_OK, AT_EMPTY_PATH | AT_EACCESS) == 0;
}

}  // namespace

std::unique_ptr<MappedReader> MappedReader::Open(int fd) {
  if (!IsToldWhatIsCached(fd)) return nullptr;
  auto file = FileMapping::Of(fd);
  if (file == nullptr) return nullptr;
  return std::unique_ptr<MappedReader>(new MappedReader(std::move(file)));
}

MappedReader::MappedReader(std::unique_ptr<FileMapping> file)
    : file_(std::move(file)),
      pages_(((file_->bytes().size() - 1) >> kPageBits) + 1),
      cached_((pages_ + kPagesInWord - 1) / kPagesInWord) {}

double MappedReader::Look() {
  until_look_.store(static_cast<std::int64_t>(std::max(pages_, kLookEveryMin)),
                    std::memory_order_relaxed);
  const std::span<const char> file = file_->bytes();
  // If mincore fails, `pages` stays filled with zeros, so no page is treated as cached.
  std::vector<unsigned char> pages(cached_.size() * kPagesInWord);
  ::mincore(const_cast<char*>(file.data()), file.size(), pages.data());
  double count = 0;
  for (std::size_t word = 0; word < cached_.size(); ++word) {
    std::uint64_t bits = 0;
    for (std::size_t bit = 0; bit < kPagesInWord; ++bit) {
      bits |= std::uint64_t{pages[word * kPagesInWord + bit] & 1u} << bit;
    }
    cached_[word].store(bits, std::memory_order_relaxed);
    count += std::popcount(bits);
  }
  return count / static_cast<double>(pages_);
}

bool MappedReader::WasCached(std::uint64_t offset, std::size_t size) const {
  for (std::uint64_t page = offset >> kPageBits; page << kPageBits < offset + size; ++page) {
    const std::uint64_t bits = cached_[page / kPagesInWord].load(std::memory_order_relaxed);
    if ((bits >> page % kPagesInWord & 1) == 0) return false;
  }
  return true;
}

bool MappedReader::Copy(std::uint64_t offset, std::span<char> out, std::uint32_t* crc) {
  const std::span<const char> file = file_->bytes();
  if (offset > file.size() || out.size() > file.size() - offset) return false;
  if (until_look_.load(std::memory_order_relaxed) <= 0) Look();
  const bool cached = WasCached(offset, out.size());
  until_look_.store(until_look_.load(std::memory_order_relaxed) - (cached ? 1 : kRefusal),
                    std::memory_order_relaxed);
  if (!cached) return false;
  const char* from = file.data() + offset;
  if (crc != nullptr) return GuardedCopyWithCrc(out.data(), from, out.size(), crc);
  // Prefetch the last byte first, which is usually in the next page, so that the TLB misses
  // overlap. The source is read only once, so the hint keeps it from evicting other data from the
  // CPU caches.
  __builtin_prefetch(from + out.size() - 1, 0, 0);
  for (std::size_t i = 0; i < std::min(out.size(), kPrefetchMax); i += kCacheLine)
    __builtin_prefetch(from + i, 0, 0);
  return GuardedCopy(out.data(), from, out.size());
}

}  // namespace beachdb
