#include "io/posix_file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "base/check.h"
#include "base/try.h"
#include "io/mapped_file.h"
#include "io/posix_error.h"
#include "io/posix_path.h"
#include "io/read_ring.h"

namespace beachdb {

namespace {

constexpr std::size_t kDirectAlignment = 4096;
constexpr std::uint64_t kZeroPiece = 4096;

// Returns the start of an error message, which names the system call, the file and the byte range.
std::string Where(const char* call, const std::string& path, std::uint64_t offset,
                  std::size_t size) {
  return std::string(call) + " " + path + " at offset " + std::to_string(offset) + " (" +
         std::to_string(size) + " bytes)";
}

constexpr ::off_t kPageSize = 4096;
// An upper bound, in bytes, on how far the kernel reads ahead. It is far above any usual setting.
constexpr ::off_t kReadAheadMax = 64 << 20;

// Repeats `call` while it fails with EINTR, and returns its final result.
template <typename F>
auto Retry(F call) {
  decltype(call()) result = 0;
  do {
    result = call();
  } while (result < 0 && errno == EINTR);
  return result;
}

int OpenFlags(OpenMode mode) {
  switch (mode) {
    case OpenMode::kRead:
      return O_RDONLY;
    case OpenMode::kReadWrite:
      return O_RDWR;
    case OpenMode::kCreate:
      return O_RDWR | O_CREAT | O_EXCL;
    case OpenMode::kReplace:
      return O_RDWR | O_CREAT | O_TRUNC;
  }
  CHECK(false && "impossible OpenMode");
}

// Returns true if kDirectAlignment satisfies the alignment that direct I/O requires on `fd`.
// Kernels before 6.1 and many file systems do not report their requirement, and the function then
// returns true. If an I/O call later fails because of its alignment, RetryBuffered switches the
// file to buffered I/O.
bool TakesDirectAlignment([[maybe_unused]] int fd) {
#ifdef STATX_DIOALIGN
  struct statx info {};
  if (::statx(fd, "", AT_EMPTY_PATH, STATX_DIOALIGN, &info) != 0) return true;
  if ((info.stx_mask & STATX_DIOALIGN) == 0) return true;
  const auto fits = [](std::uint32_t wanted) {
    return wanted != 0 && kDirectAlignment % wanted == 0;
  };
  return fits(info.stx_dio_mem_align) && fits(info.stx_dio_offset_align);
#else
  return true;
#endif
}

// Switches `fd` to buffered I/O. Returns whether it succeeded.
bool DropDirect(int fd) {
  const int flags = ::fcntl(fd, F_GETFL);
  return flags >= 0 && ::fcntl(fd, F_SETFL, flags & ~O_DIRECT) == 0;
}

// Runs the read or write `call` and returns its result, retrying after EINTR. A direct I/O call can
// also fail because the device needs a larger alignment than the file system reported. In that
// case, this function switches the descriptor to buffered I/O permanently and repeats the call. The
// caller keeps aligning its requests, which is harmless.
template <typename F>
auto RetryBuffered(int fd, std::size_t alignment, F call) {
  const auto result = Retry(call);
  if (result >= 0 || alignment == 1 || (errno != EINVAL && errno != EOPNOTSUPP)) return result;
  const int error = errno;
  if (DropDirect(fd)) return Retry(call);
  errno = error;
  return result;
}

// Returns a clear error if `fd` is a directory, pipe or socket, rather than letting a later call
// fail obscurely. Devices are accepted, because they support I/O at an offset.
Status CheckIsFile(const std::string& path, int fd) {
  struct stat info {};
  if (::fstat(fd, &info) != 0) return PosixError("fstat " + path, errno);
  if (S_ISREG(info.st_mode) || S_ISBLK(info.st_mode) || S_ISCHR(info.st_mode)) return OkStatus();
  return Error(Code::kIoError, "open " + path + ": expected a file, found a " +
                                   (S_ISDIR(info.st_mode) ? "directory" : "pipe or socket"));
}

}  // namespace

Result<std::unique_ptr<File>> PosixFile::Open(const PosixPath& path, OpenMode mode, IoMode io) {
  const int flags = OpenFlags(mode);
  int fd = -1;
  std::size_t alignment = 1;
  if (io == IoMode::kDirect) {
    fd = OpenDescriptor(path, flags | O_DIRECT);
    if (fd < 0 && errno != EINVAL && errno != EOPNOTSUPP) {
      return PosixError("open " + path.whole, errno);
    }
    if (fd >= 0) alignment = kDirectAlignment;
  }
  if (fd < 0) {
    // Open the file with buffered I/O. If an attempt with O_DIRECT has just failed, it may still
    // have created the file, so O_EXCL must be dropped.
    const int again = io == IoMode::kDirect ? flags & ~O_EXCL : flags;
    fd = OpenDescriptor(path, again);
    if (fd < 0) return PosixError("open " + path.whole, errno);
  }
  if (const Status is_file = CheckIsFile(path.whole, fd); !is_file.ok()) {
    ::close(fd);
    return is_file.error();
  }
  if (alignment != 1 && !TakesDirectAlignment(fd) && DropDirect(fd)) alignment = 1;
  std::unique_ptr<File> file(new PosixFile(path.whole, fd, alignment));
  if (io == IoMode::kMapped) {
    CHECK(mode == OpenMode::kRead);
    if (auto mapping = FileMapping::Of(fd)) {
      return std::unique_ptr<File>(std::make_unique<MappedFile>(path.whole, std::move(mapping)));
    }
  }
  return file;
}

PosixFile::~PosixFile() {
  if (!mapping_.empty()) ::munmap(mapping_.data(), mapping_.size());
  ::close(fd_);
}

bool PosixFile::Aligned(std::uint64_t offset, const void* data, std::size_t size) const {
  const auto address = reinterpret_cast<std::uintptr_t>(data);
  return ((offset | address | size) & (alignment_ - 1)) == 0;
}

Result<std::size_t> PosixFile::ReadAt(std::uint64_t offset, std::span<char> out) {
  CHECK(Aligned(offset, out.data(), out.size()));
  return ReadRest(offset, out, 0);
}

Result<std::size_t> PosixFile::ReadRest(std::uint64_t offset, std::span<char> out,
                                        std::size_t done) {
  // With direct I/O, an unaligned byte count means that the read has reached the end of the file.
  while (done < out.size() && done % alignment_ == 0) {
    const ssize_t n = RetryBuffered(fd_, alignment_, [&] {
      return ::pread(fd_, out.data() + done, out.size() - done, static_cast<off_t>(offset + done));
    });
    if (n < 0) return PosixError(Where("pread", path(), offset + done, out.size() - done), errno);
    done += static_cast<std::size_t>(n);
    if (n == 0) break;
  }
  return done;
}

void PosixFile::ReadMany(std::span<ReadRequest> requests) {
  std::array<ReadRing::Read, ReadRing::kDepth> reads;
  while (!requests.empty()) {
    const std::size_t count = std::min(requests.size(), reads.size());
    for (std::size_t i = 0; i < count; ++i) {
      const ReadRequest& request = requests[i];
      const auto& file = static_cast<const PosixFile&>(*request.file);
      CHECK(file.Aligned(request.offset, request.out.data(), request.out.size()));
      CHECK(!request.memory_only || file.alignment_ == 1);
      reads[i] = {file.fd_, request.offset, request.out, request.memory_only};
    }
    ReadRing* ring = count > 1 ? ReadRing::OfThread() : nullptr;
    if (ring != nullptr) ring->Run({reads.data(), count});
    for (std::size_t i = 0; i < count; ++i) {
      ReadRequest& request = requests[i];
      auto& file = static_cast<PosixFile&>(*request.file);
      if (!request.memory_only) {
        request.got = file.ReadRest(request.offset, request.out, reads[i].done);
        continue;
      }
      const bool is_read = reads[i].done == request.out.size() ||
                           file.ReadWithoutWaiting(request.offset, request.out);
      request.got = is_read ? request.out.size() : 0;
    }
    requests = requests.subspan(count);
  }
}

Status PosixFile::WriteAt(std::uint64_t offset, std::string_view data) {
  CHECK(Aligned(offset, data.data(), data.size()));
  return Write(offset, data);
}

Status PosixFile::Write(std::uint64_t offset, std::string_view data) {
  while (!data.empty()) {
    const ssize_t n = RetryBuffered(fd_, alignment_, [&] {
      return ::pwrite(fd_, data.data(), data.size(), static_cast<off_t>(offset));
    });
    if (n < 0) return PosixError(Where("pwrite", path(), offset, data.size()), errno);
    if (n == 0) return PosixError(Where("pwrite", path(), offset, data.size()), EIO);
    offset += static_cast<std::uint64_t>(n);
    data.remove_prefix(static_cast<std::size_t>(n));
  }
  return OkStatus();
}

Status PosixFile::WriteZeros(std::uint64_t offset, std::uint64_t size) {
  CHECK(Aligned(offset, nullptr, size));
  return WriteZeroPieces(offset, size);
}

// Writes the zeros with one system call per page, instead of with one large write. The kernel may
// cache the data of a large write in a single large folio (a group of pages). Every later write to
// that folio makes ext4 iterate over all of the folio's blocks, which slows down small writes.
Status PosixFile::WriteZeroPieces(std::uint64_t offset, std::uint64_t size) {
  alignas(kZeroPiece) static constexpr std::array<char, kZeroPiece> kZeros{};
  const std::uint64_t end = offset + size;
  while (offset < end) {
    const std::uint64_t piece = std::min(end - offset, kZeroPiece - offset % kZeroPiece);
    RETURN_IF_ERROR(Write(offset, {kZeros.data(), static_cast<std::size_t>(piece)}));
    offset += piece;
  }
  return OkStatus();
}

// Starts writing the range to the disk, but does not wait for the write to finish. The
// SYNC_FILE_RANGE_WAIT flags are deliberately not used. The kernel reports each write error only
// once, so waiting here could consume an error that Sync must report.
Status PosixFile::StartWriteback(std::uint64_t offset, std::uint64_t size) {
  if (alignment_ != 1) return OkStatus();
  const int failed = ::sync_file_range(fd_, static_cast<off_t>(offset), static_cast<off_t>(size),
                                       SYNC_FILE_RANGE_WRITE);
  const int error = failed != 0 ? errno : 0;
  // Report only I/O errors and a full disk. Any other error means that the file system does not
  // support sync_file_range, which is harmless because the call is only an optimization.
  if (error != EIO && error != ENOSPC && error != EDQUOT) return OkStatus();
  return PosixError(Where("sync_file_range", path(), offset, size), error);
}

Status PosixFile::Sync() {
  // Never retry fdatasync, not even after EINTR. A failed sync may have discarded the unwritten
  // data, and a second sync would then report success anyway.
  if (::fdatasync(fd_) != 0) return PosixError("fdatasync " + path(), errno);
  return OkStatus();
}

// Linux has no fdatasync for a byte range. This method gets the same effect by mapping the range
// into memory and calling msync.
Status PosixFile::SyncRange(std::uint64_t offset, std::uint64_t size) {
  void* p = ::mmap(nullptr, size, PROT_READ, MAP_SHARED, fd_, static_cast<off_t>(offset));
  // If the file system does not support mmap, sync the whole file instead.
  if (p == MAP_FAILED) return Sync();
  // Never retry msync, because a second call could report success although the first one lost data.
  const int failed = ::msync(p, size, MS_SYNC);
  const int error = errno;
  ::munmap(p, size);
  if (failed != 0) return PosixError(Where("msync", path(), offset, size), error);
  return OkStatus();
}

Status PosixFile::Allocate(std::uint64_t size) {
  if (size == 0) return OkStatus();
  if (Retry([&] { return ::fallocate(fd_, 0, 0, static_cast<off_t>(size)); }) == 0) {
    return OkStatus();
  }
  // EPERM means that a system call filter, such as seccomp, has blocked fallocate.
  if (errno != EOPNOTSUPP && errno != ENOSYS && errno != EPERM) {
    return PosixError("fallocate " + path() + " to " + std::to_string(size) + " bytes", errno);
  }
  // fallocate is not available, so allocate the space by appending zeros. The current end of the
  // file may be unaligned, so switch from direct to buffered I/O first.
  ASSIGN_OR_RETURN(const std::uint64_t now, Size());
  if (now >= size) return OkStatus();
  if (alignment_ != 1) DropDirect(fd_);
  return WriteZeroPieces(now, size - now);
}

Status PosixFile::Truncate(std::uint64_t size) {
  if (Retry([&] { return ::ftruncate(fd_, static_cast<off_t>(size)); }) != 0) {
    return PosixError("ftruncate " + path() + " to " + std::to_string(size) + " bytes", errno);
  }
  return OkStatus();
}

Result<std::uint64_t> PosixFile::Size() {
  struct stat info {};
  if (::fstat(fd_, &info) != 0) return PosixError("fstat " + path(), errno);
  return static_cast<std::uint64_t>(info.st_size);
}

bool PosixFile::IsUnlinked() {
  struct stat info {};
  return ::fstat(fd_, &info) == 0 && info.st_nlink == 0;
}

Result<std::span<char>> PosixFile::Map(std::uint64_t size) {
  CHECK(mapping_.empty());
  void* p = ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd_, 0);
  if (p == MAP_FAILED) {
    return PosixError("mmap " + path() + " (" + std::to_string(size) + " bytes)", errno);
  }
  mapping_ = std::span<char>(static_cast<char*>(p), size);
  return mapping_;
}

// Uses lseek with SEEK_DATA to find the next byte that has been written. If the file system does
// not track unwritten blocks, or if the call fails, the method returns `offset`, so the caller
// skips nothing.
std::uint64_t PosixFile::SkipUnwritten(std::uint64_t offset) {
  // Drop the pages that follow `offset` from the page cache before calling lseek. SEEK_DATA treats
  // every cached page as data, and readahead may have cached pages that were never written. The
  // kernel does not drop dirty pages, so lseek still finds all written data.
  const auto from = static_cast<::off_t>(offset);
  ::posix_fadvise(fd_, from / kPageSize * kPageSize, kReadAheadMax, POSIX_FADV_DONTNEED);
  const ::off_t data = ::lseek(fd_, from, SEEK_DATA);
  if (data >= 0) return static_cast<std::uint64_t>(data);
  // ENXIO means that the rest of the file is unwritten. After any other error, skip nothing.
  if (errno != ENXIO) return offset;
  const Result<std::uint64_t> size = Size();
  return size.ok() ? *size : offset;
}

MappedReader* PosixFile::Reader() {
  if (alignment_ == 1) std::call_once(reader_made_, [this] { reader_ = MappedReader::Open(fd_); });
  return reader_.get();
}

bool PosixFile::ReadCached(std::uint64_t offset, std::span<char> out) {
  return Reader() != nullptr && reader_->Copy(offset, out);
}

bool PosixFile::ReadCachedWithCrc(std::uint64_t offset, std::span<char> out, std::uint32_t* crc) {
  return Reader() != nullptr && reader_->Copy(offset, out, crc);
}

bool PosixFile::IsMostlyCached() { return Reader() != nullptr && reader_->Look() >= 0.75; }

bool PosixFile::ReadWithoutWaiting(std::uint64_t offset, std::span<char> out) {
  if (alignment_ != 1) return false;
  const iovec into{out.data(), out.size()};
  const ssize_t got = ::preadv2(fd_, &into, 1, static_cast<off_t>(offset), RWF_NOWAIT);
  // Some file systems, such as tmpfs, do not support RWF_NOWAIT. Try the memory mapping instead.
  if (got < 0 && errno != EAGAIN) return ReadCached(offset, out);
  return got == static_cast<ssize_t>(out.size());
}

void PosixFile::Prefetch(std::uint64_t offset, std::uint64_t size) {
  if (alignment_ != 1) return;  // direct I/O does not use the page cache
  ::posix_fadvise(fd_, static_cast<off_t>(offset), static_cast<off_t>(size), POSIX_FADV_WILLNEED);
}

// Loads the range into the page cache by mapping the range and populating the mapping. Unlike
// posix_fadvise, this method lets the kernel use huge pages if the file system supports them. With
// huge pages, loading takes a tenth of the CPU time, and later reads are cheaper too.
void PosixFile::Fetch(std::uint64_t offset, std::uint64_t size) {
  if (alignment_ != 1) return;
  // The value of MADV_POPULATE_READ, which Linux has had since 5.14. That advice loads the pages of
  // a mapping, and reports an unreadable page as an error instead of raising SIGBUS.
  constexpr int kPopulateRead = 22;
  void* p = ::mmap(nullptr, size, PROT_READ, MAP_SHARED, fd_, static_cast<off_t>(offset));
  if (p == MAP_FAILED) return Prefetch(offset, size);
  ::madvise(p, size, MADV_HUGEPAGE);
  if (::madvise(p, size, kPopulateRead) != 0) Prefetch(offset, size);
  ::munmap(p, size);
}

}  // namespace beachdb
