// Tests system calls that are interrupted, short or unsupported, as on file systems and devices
// that are not available to the tests. This program overrides those calls with versions that follow
// `plan`, and that make the real call by default.
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "io/file_system.h"

namespace {

struct CallPlan {
  bool active = false;              // enables `calls` and `interruptions`; single-threaded use only
  int interruptions = 0;            // number of initial calls that fail with EINTR
  std::size_t bytes_max = 1 << 30;  // maximum number of bytes that one call transfers
  bool no_fallocate = false;
  // The alignment that the simulated device requires for direct I/O, or 0 for no requirement.
  std::size_t direct_block = 0;
  bool statx_tells = false;  // whether statx reports `direct_block`
  int directory_sync_error = 0;
  int link_error = 0;
  bool unlimited = false;  // whether statvfs reports a file system without a size limit
  int calls = 0;
};
CallPlan plan;

bool Interrupted() {
  if (!plan.active) return false;
  ++plan.calls;
  if (plan.interruptions == 0) return false;
  --plan.interruptions;
  errno = EINTR;
  return true;
}

bool BreaksBlocks(int fd, std::size_t size, off_t offset) {
  if (plan.direct_block == 0 || (::fcntl(fd, F_GETFL) & O_DIRECT) == 0) return false;
  if ((size | static_cast<std::size_t>(offset)) % plan.direct_block == 0) return false;
  errno = EINVAL;
  return true;
}

int FailWith(int error) {
  errno = error;
  return -1;
}

}  // namespace

extern "C" {
ssize_t pread(int fd, void* out, std::size_t size, off_t offset) {
  if (Interrupted() || BreaksBlocks(fd, size, offset)) return -1;
  return ::syscall(SYS_pread64, fd, out, std::min(size, plan.bytes_max), offset);
}
ssize_t pwrite(int fd, const void* data, std::size_t size, off_t offset) {
  if (Interrupted() || BreaksBlocks(fd, size, offset)) return -1;
  return ::syscall(SYS_pwrite64, fd, data, std::min(size, plan.bytes_max), offset);
}
int fallocate(int fd, int mode, off_t offset, off_t size) {
  if (plan.no_fallocate) {
    errno = EOPNOTSUPP;
    return -1;
  }
  return static_cast<int>(::syscall(SYS_fallocate, fd, mode, offset, size));
}
int fsync(int fd) {
  struct stat info {};
  const bool directory = ::fstat(fd, &info) == 0 && S_ISDIR(info.st_mode);
  if (directory && plan.directory_sync_error != 0) return FailWith(plan.directory_sync_error);
  return static_cast<int>(::syscall(SYS_fsync, fd));
}
int linkat(int from_directory, const char* from, int to_directory, const char* to,
           int flags) noexcept {
  if (plan.link_error != 0) return FailWith(plan.link_error);
  return static_cast<int>(::syscall(SYS_linkat, from_directory, from, to_directory, to, flags));
}
int statvfs(const char* path, struct statvfs* info) noexcept {
  *info = {};
  info->f_bsize = info->f_frsize = 4096;
  if (plan.unlimited) return 0;
  struct statfs real {};
  const auto result = static_cast<int>(::syscall(SYS_statfs, path, &real));
  info->f_blocks = real.f_blocks;
  info->f_bavail = real.f_bavail;
  return result;
}
#ifdef STATX_DIOALIGN
int statx(int directory, const char* path, int flags, unsigned mask, struct statx* info) noexcept {
  const auto result = static_cast<int>(::syscall(SYS_statx, directory, path, flags, mask, info));
  if (plan.statx_tells) {
    info->stx_mask |= STATX_DIOALIGN;
    info->stx_dio_mem_align = 512;
    info->stx_dio_offset_align = static_cast<std::uint32_t>(plan.direct_block);
  }
  return result;
}
#endif
}

namespace beachdb::posix_file_call_test {
namespace {

class PosixFileCallTest : public testing::Test {
 protected:
  PosixFileCallTest()
      : path_(testing::TempDir() + "beachdb_call_" +
              testing::UnitTest::GetInstance()->current_test_info()->name()) {
    std::filesystem::remove_all(path_);
  }
  ~PosixFileCallTest() override {
    plan = CallPlan();
    std::filesystem::remove_all(path_);
  }

  std::unique_ptr<File> MustOpen(OpenMode mode, IoMode io = IoMode::kBuffered) {
    auto file = PosixFileSystem().Open(path_, mode, io);
    EXPECT_TRUE(file.ok()) << file.error().ToString();
    return file.ok() ? std::move(*file) : nullptr;
  }
  std::string Contents() {
    plan = CallPlan();
    const auto bytes = PosixFileSystem().ReadFile(path_, 1 << 20);
    return bytes.ok() ? *bytes : bytes.error().ToString();
  }

  const std::string path_;
};

TEST_F(PosixFileCallTest, WritesThatAreShortOrInterruptedAreContinued) {
  const auto file = MustOpen(OpenMode::kCreate);
  plan = {.active = true, .interruptions = 3, .bytes_max = 2};
  ASSERT_TRUE(file->WriteAt(1, "seashell").ok());
  EXPECT_EQ(plan.calls, 3 + 4);
  EXPECT_EQ(Contents(), std::string("\0seashell", 9));
}

TEST_F(PosixFileCallTest, ReadsThatAreShortOrInterruptedAreContinued) {
  const auto file = MustOpen(OpenMode::kCreate);
  ASSERT_TRUE(file->WriteAt(0, "seashell").ok());
  plan = {.active = true, .interruptions = 2, .bytes_max = 3};
  std::string out(20, '?');
  const auto read = file->ReadAt(2, out);
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(out.substr(0, *read), "ashell");
}

TEST_F(PosixFileCallTest, ZerosAreWrittenPageByPage) {
  const auto file = MustOpen(OpenMode::kCreate);
  ASSERT_TRUE(file->WriteAt(0, std::string(20'000, 'o')).ok());
  plan = {.active = true};
  ASSERT_TRUE(file->WriteZeros(4000, 10'000).ok());
  EXPECT_EQ(plan.calls, 1 + 2 + 1) << "a large piece of the page cache is slow to sync";
  EXPECT_EQ(Contents(),
            std::string(4000, 'o') + std::string(10'000, '\0') + std::string(6000, 'o'));
}

TEST_F(PosixFileCallTest, WhereAFileSystemCannotAllocateZerosAreWritten) {
  constexpr std::uint64_t kSize = 200'000;  // not a multiple of the page size
  for (const IoMode io : {IoMode::kBuffered, IoMode::kDirect}) {
    std::filesystem::remove_all(path_);
    const auto file = MustOpen(OpenMode::kCreate, io);
    const std::string old(4096, 'o');
    alignas(4096) char aligned[4096];
    old.copy(aligned, sizeof aligned);
    ASSERT_TRUE(file->WriteAt(0, std::string_view(aligned, sizeof aligned)).ok());
    plan.no_fallocate = true;
    const Status allocated = file->Allocate(kSize);
    ASSERT_TRUE(allocated.ok()) << allocated.ToString();
    EXPECT_EQ(*file->Size(), kSize);
    struct stat info {};
    ASSERT_EQ(::stat(path_.c_str(), &info), 0);
    EXPECT_GE(static_cast<std::uint64_t>(info.st_blocks) * 512, kSize) << "really allocated";
    EXPECT_EQ(Contents(), old + std::string(kSize - old.size(), '\0')) << "what was there stays";
    plan.no_fallocate = true;
    ASSERT_TRUE(file->Allocate(100).ok());
    EXPECT_EQ(*file->Size(), kSize) << "an allocation never shortens";
  }
}

// Simulates a device that needs a larger alignment than the 4096 bytes that direct I/O uses.
TEST_F(PosixFileCallTest, WhereADeviceWantsMoreAlignmentFilesGoThroughThePageCache) {
  for (const bool told : {false, true}) {
    SCOPED_TRACE(told ? "statx tells" : "the first call that fails tells");
    std::filesystem::remove_all(path_);
    plan = {.direct_block = 8192, .statx_tells = told};
    const auto file = MustOpen(OpenMode::kCreate, IoMode::kDirect);
    if (!told && file->alignment() == 1) GTEST_SKIP() << "this file system has no O_DIRECT";
    EXPECT_EQ(file->alignment() == 1, told);
    alignas(4096) char page[4096];
    std::fill(std::begin(page), std::end(page), 'x');
    for (const std::uint64_t offset : {0, 4096, 8192}) {
      const Status written = file->WriteAt(offset, {page, sizeof page});
      ASSERT_TRUE(written.ok()) << written.ToString();
    }
    const auto reader = MustOpen(OpenMode::kRead, IoMode::kDirect);
    EXPECT_EQ(reader->ReadAt(4096, page).value(), sizeof page);
    std::vector<ReadRequest> two(2, {.file = reader.get(), .offset = 4096, .out = page});
    PosixFileSystem().ReadMany(two);
    for (const ReadRequest& request : two) EXPECT_EQ(request.got.value(), sizeof page);
    EXPECT_EQ(Contents(), std::string(3 * 4096, 'x'));
  }
}

TEST_F(PosixFileCallTest, AFileSystemWithoutASyncOfDirectoriesIsTakenAsItIs) {
  std::filesystem::create_directory(path_);
  for (const int missing : {EINVAL, EOPNOTSUPP, ENOSYS}) {
    plan.directory_sync_error = missing;
    const Status synced = PosixFileSystem().SyncDirectory(path_);
    EXPECT_TRUE(synced.ok()) << synced.ToString();
  }
  plan.directory_sync_error = EIO;
  EXPECT_FALSE(PosixFileSystem().SyncDirectory(path_).ok()) << "an error is one";
}

TEST_F(PosixFileCallTest, WhatCannotHaveALinkIsToldFromAFailure) {
  MustOpen(OpenMode::kCreate);
  for (const int cannot : {EXDEV, EPERM, EMLINK, EOPNOTSUPP, ENOSYS}) {
    plan.link_error = cannot;
    EXPECT_EQ(PosixFileSystem().Link(path_, path_ + ".2").error().code(), Code::kNotSupported);
  }
  plan.link_error = EIO;
  EXPECT_EQ(PosixFileSystem().Link(path_, path_ + ".2").error().code(), Code::kIoError);
}

TEST_F(PosixFileCallTest, AFileSystemWithoutASizeHasRoomForAnything) {
  const std::uint64_t real = PosixFileSystem().FreeSpace(".").value();
  plan.unlimited = true;
  EXPECT_GT(PosixFileSystem().FreeSpace(".").value(), real);
}

TEST_F(PosixFileCallTest, APipeOrADirectoryIsRefusedAndNothingHangs) {
  ASSERT_EQ(::mkfifo(path_.c_str(), 0644), 0);
  for (const OpenMode mode : {OpenMode::kRead, OpenMode::kReadWrite, OpenMode::kReplace}) {
    const auto opened = PosixFileSystem().Open(path_, mode);
    ASSERT_FALSE(opened.ok());
    EXPECT_EQ(opened.error().message(),
              "open " + path_ + ": expected a file, found a pipe or socket");
  }
  std::filesystem::remove_all(path_);
  std::filesystem::create_directory(path_);
  const auto opened = PosixFileSystem().Open(path_, OpenMode::kRead);
  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.error().message(), "open " + path_ + ": expected a file, found a directory");
}

}  // namespace
}  // namespace beachdb::posix_file_call_test
