#include "io/mapped_file.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>

#include "io/guarded_copy.h"

namespace beachdb {

Result<std::size_t> MappedFile::ReadAt(std::uint64_t offset, std::span<char> out) {
  const std::span<const char> file = file_->bytes();
  if (offset >= file.size()) return std::size_t{0};
  const std::size_t size = std::min<std::uint64_t>(out.size(), file.size() - offset);
  // Prefetch the whole range. Otherwise each page fault would cause a separate device read.
  Prefetch(offset, size);
  const char* const from = file.data() + offset;
  if (GuardedCopy(out.data(), from, size) || CopyByKernel(out.data(), from, size)) return size;
  return Error(Code::kIoError,
               "read " + path() + " at offset " + std::to_string(offset) + " (" +
                   std::to_string(size) +
                   " bytes): the disk could not read all of it, or the file was cut short");
}

void MappedFile::Prefetch(std::uint64_t offset, std::uint64_t size) {
  static const auto kPage = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  const std::span<const char> file = file_->bytes();
  if (offset >= file.size()) return;
  const std::uint64_t begin = offset / kPage * kPage;
  const std::uint64_t end = std::min<std::uint64_t>(offset + size, file.size());
  ::madvise(const_cast<char*>(file.data()) + begin, end - begin, MADV_WILLNEED);
}

}  // namespace beachdb
