#include "io/file_mapping.h"

#include <sys/mman.h>
#include <sys/stat.h>

#include <atomic>

namespace beachdb {
namespace {

std::atomic<int> mappings{0};

}  // namespace

FileMapping::FileMapping() { mappings.fetch_add(1, std::memory_order_relaxed); }

FileMapping::~FileMapping() {
  if (!bytes_.empty()) ::munmap(const_cast<char*>(bytes_.data()), bytes_.size());
  mappings.fetch_sub(1, std::memory_order_relaxed);
}

std::unique_ptr<FileMapping> FileMapping::Of(int fd) {
  std::unique_ptr<FileMapping> mapping(new FileMapping);
  if (mappings.load(std::memory_order_relaxed) > kMappingsMax) return nullptr;
  struct stat info {};
  if (::fstat(fd, &info) != 0 || info.st_size <= 0) return nullptr;
  const auto size = static_cast<std::size_t>(info.st_size);
  void* p = ::mmap(nullptr, size, PROT_READ, MAP_SHARED, fd, 0);
  if (p == MAP_FAILED) return nullptr;
  // Disable readahead on page faults, which would cost more than it saves.
  ::madvise(p, size, MADV_RANDOM);
  mapping->bytes_ = {static_cast<const char*>(p), size};
  return mapping;
}

}  // namespace beachdb
