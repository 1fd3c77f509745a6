#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

#include <gtest/gtest.h>

#include "io/file_system.h"

namespace beachdb::posix_file_system_test {
namespace {

constexpr std::size_t kPage = 4096;

class PosixFileSystemTest : public testing::Test {
 protected:
  PosixFileSystemTest() {
    char pattern[] = "posix_file_system_test.XXXXXX";
    directory_ = ::mkdtemp(pattern);
  }
  ~PosixFileSystemTest() override { std::filesystem::remove_all(directory_); }

  std::string Path(const std::string& name) const { return directory_ + "/" + name; }

  std::unique_ptr<File> MustOpen(const std::string& name, OpenMode mode,
                                 IoMode io = IoMode::kBuffered) {
    auto file = fs_.Open(Path(name), mode, io);
    if (!file.ok()) {
      ADD_FAILURE() << file.error().ToString();
      std::abort();
    }
    return std::move(file).value();
  }
  std::string Contents(const std::string& name) {
    auto contents = fs_.ReadFile(Path(name), 1u << 30);
    EXPECT_TRUE(contents.ok());
    return contents.ok() ? *contents : "";
  }

  FileSystem& fs_ = PosixFileSystem();
  std::string directory_;
};

TEST_F(PosixFileSystemTest, ASyncOfARangeTakesPagesOfAFileThatIsMappedOrNot) {
  const auto file = fs_.Open(Path("file"), OpenMode::kCreate).value();
  ASSERT_TRUE(file->WriteAt(0, std::string(3 * 4096, 'x')).ok());
  EXPECT_TRUE(file->SyncRange(4096, 4096).ok());
  ASSERT_TRUE(file->Map(2 * 4096).ok());
  EXPECT_TRUE(file->SyncRange(0, 3 * 4096).ok());
  char bytes[4096];
  EXPECT_EQ(file->ReadAt(4096, bytes).value(), sizeof bytes);
  EXPECT_EQ(bytes[0], 'x');
}

TEST_F(PosixFileSystemTest, WhatIsWrittenIsRead) {
  const auto file = MustOpen("shells", OpenMode::kCreate);
  ASSERT_TRUE(file->WriteAt(0, "conch whelk").ok());
  ASSERT_TRUE(file->WriteAt(6, "limpet").ok());
  EXPECT_EQ(*file->Size(), 12u);
  char out[64];
  EXPECT_EQ(*file->ReadAt(0, out), 12u) << "short only at the end of the file";
  EXPECT_EQ(std::string_view(out, 12), "conch limpet");
  EXPECT_EQ(*file->ReadAt(100, out), 0u);
  EXPECT_EQ(file->alignment(), 1u);
  EXPECT_EQ(file->path(), Path("shells"));
}

TEST_F(PosixFileSystemTest, AWriteBehindTheEndLeavesZeros) {
  const auto file = MustOpen("sparse", OpenMode::kCreate);
  ASSERT_TRUE(file->WriteAt(5, "x").ok());
  EXPECT_EQ(Contents("sparse"), std::string(5, '\0') + "x");
}

TEST_F(PosixFileSystemTest, OpenModesDecideAboutExistence) {
  EXPECT_FALSE(fs_.Open(Path("a"), OpenMode::kRead).ok());
  EXPECT_FALSE(fs_.Open(Path("a"), OpenMode::kReadWrite).ok());
  ASSERT_TRUE(MustOpen("a", OpenMode::kCreate)->WriteAt(0, "old").ok());
  const auto again = fs_.Open(Path("a"), OpenMode::kCreate);
  ASSERT_FALSE(again.ok());
  EXPECT_EQ(again.error().ToString(), "I/O error: open " + Path("a") + ": File exists");
  EXPECT_FALSE(fs_.Open(Path("a"), OpenMode::kCreate, IoMode::kDirect).ok());
  EXPECT_EQ(*MustOpen("a", OpenMode::kReadWrite)->Size(), 3u);
  EXPECT_EQ(*MustOpen("a", OpenMode::kReplace)->Size(), 0u);
  EXPECT_FALSE(MustOpen("a", OpenMode::kRead)->WriteAt(0, "x").ok());
}

TEST_F(PosixFileSystemTest, ErrorsNameTheCallTheFileTheOffsetAndTheReason) {
  MustOpen("f", OpenMode::kCreate);
  const auto read_only = MustOpen("f", OpenMode::kRead);
  EXPECT_EQ(read_only->WriteAt(4096, std::string(100, 'x')).ToString(),
            "I/O error: pwrite " + Path("f") + " at offset 4096 (100 bytes): Bad file descriptor");
  EXPECT_EQ(
      fs_.Rename(Path("no"), Path("where")).ToString(),
      "I/O error: rename " + Path("no") + " to " + Path("where") + ": No such file or directory");
  EXPECT_EQ(fs_.Open(Path("no"), OpenMode::kRead).error().message(),
            "open " + Path("no") + ": No such file or directory");
}

TEST_F(PosixFileSystemTest, DirectFilesDemandAndKeepTheirAlignment) {
  const auto file = MustOpen("direct", OpenMode::kCreate, IoMode::kDirect);
  if (file->alignment() == 1) GTEST_SKIP() << "this file system has no O_DIRECT";
  ASSERT_EQ(file->alignment(), kPage);
  char* buffer = static_cast<char*>(std::aligned_alloc(kPage, 4 * kPage));
  std::memset(buffer, 's', 4 * kPage);
  EXPECT_TRUE(file->WriteAt(0, {buffer, 2 * kPage}).ok());
  ASSERT_TRUE(file->Truncate(kPage + 100).ok());
  std::memset(buffer, 0, 4 * kPage);
  EXPECT_EQ(*file->ReadAt(0, {buffer, 4 * kPage}), kPage + 100);
  EXPECT_EQ(std::string_view(buffer, kPage + 100), std::string(kPage + 100, 's'));
  EXPECT_DEATH(std::ignore = file->WriteAt(100, {buffer, kPage}), "CHECK failed");
  std::free(buffer);
}

TEST_F(PosixFileSystemTest, DirectFallsBackToBufferedWhereTheFileSystemRefusesIt) {
  // procfs does not support O_DIRECT, and any user may open this file.
  const auto file = fs_.Open("/proc/self/comm", OpenMode::kReadWrite, IoMode::kDirect);
  ASSERT_TRUE(file.ok()) << file.error().ToString();
  EXPECT_EQ((*file)->alignment(), 1u);
}

TEST_F(PosixFileSystemTest, AllocatedBlocksAreRealAndReadAsZeros) {
  const auto file = MustOpen("log", OpenMode::kCreate);
  ASSERT_TRUE(file->WriteAt(0, "head").ok());
  ASSERT_TRUE(file->Allocate(1u << 20).ok());
  EXPECT_EQ(*file->Size(), 1u << 20);
  struct stat info {};
  ASSERT_EQ(::stat(Path("log").c_str(), &info), 0);
  EXPECT_GE(static_cast<std::uint64_t>(info.st_blocks) * 512, 1u << 20);
  EXPECT_EQ(Contents("log"), "head" + std::string((1u << 20) - 4, '\0'));
  ASSERT_TRUE(file->Allocate(10).ok()) << "never shortens";
  EXPECT_EQ(*file->Size(), 1u << 20);
}

TEST_F(PosixFileSystemTest, OnlyWhatWasNeverWrittenIsSkipped) {
  const auto file = MustOpen("log", OpenMode::kCreate);
  ASSERT_TRUE(file->WriteAt(0, "head").ok());
  constexpr std::uint64_t kSize = 1u << 20;
  ASSERT_TRUE(file->Allocate(kSize).ok());
  const std::uint64_t skipped = file->SkipUnwritten(4096);
  // Some file systems do not track unwritten blocks.
  EXPECT_TRUE(skipped == kSize || skipped == 4096) << skipped;
  EXPECT_EQ(file->SkipUnwritten(0), 0u);

  // Stores through a mapping and written zeros both count as written, even before they are synced.
  file->Map(kSize).value()[300'000] = 'x';
  ASSERT_TRUE(file->WriteAt(600'000, std::string(1, '\0')).ok());
  EXPECT_LE(file->SkipUnwritten(4096), 300'000u);
  EXPECT_LE(file->SkipUnwritten(400'000), 600'000u);
  ASSERT_TRUE(file->Sync().ok());
  EXPECT_LE(file->SkipUnwritten(4096), 300'000u);
  EXPECT_LE(file->SkipUnwritten(400'000), 600'000u);
}

TEST_F(PosixFileSystemTest, StoresThroughAMappingAreSeenByReaders) {
  {
    const auto file = MustOpen("mapped", OpenMode::kCreate);
    ASSERT_TRUE(file->Allocate(2 * kPage).ok());
    const auto mapping = file->Map(2 * kPage);
    ASSERT_TRUE(mapping.ok());
    ASSERT_EQ(mapping->size(), 2 * kPage);
    std::memcpy(mapping->data() + kPage, "tide", 4);
    char out[4];
    ASSERT_TRUE(file->ReadAt(kPage, out).ok());
    EXPECT_EQ(std::string_view(out, 4), "tide");
    ASSERT_TRUE(file->WriteAt(0, "wave").ok());
    EXPECT_EQ(std::string_view(mapping->data(), 4), "wave");
    EXPECT_TRUE(file->Sync().ok());
  }
  EXPECT_EQ(Contents("mapped").substr(kPage, 4), "tide");
}

TEST_F(PosixFileSystemTest, TruncateShortensAndLengthens) {
  const auto file = MustOpen("t", OpenMode::kCreate);
  ASSERT_TRUE(file->WriteAt(0, "abcdef").ok());
  ASSERT_TRUE(file->Truncate(2).ok());
  ASSERT_TRUE(file->Truncate(4).ok());
  EXPECT_EQ(Contents("t"), std::string("ab\0\0", 4));
  file->Prefetch(0, 4);
}

TEST_F(PosixFileSystemTest, NamesAppearMoveAndGo) {
  MustOpen("b", OpenMode::kCreate);
  MustOpen("a", OpenMode::kCreate);
  ASSERT_TRUE(fs_.CreateDirectory(Path("deep/er/still")).ok());
  ASSERT_TRUE(fs_.CreateDirectory(Path("deep/er/still")).ok()) << "there already";
  ASSERT_TRUE(fs_.CreateDirectory(Path("deep/er/")).ok());
  ASSERT_TRUE(fs_.SyncDirectory(directory_).ok());
  EXPECT_EQ(*fs_.List(directory_), (std::vector<std::string>{"a", "b", "deep"}));
  ASSERT_TRUE(fs_.Rename(Path("a"), Path("c")).ok());
  ASSERT_TRUE(fs_.Link(Path("c"), Path("d")).ok());
  EXPECT_FALSE(fs_.Link(Path("c"), Path("b")).ok()) << "a link never replaces";
  ASSERT_TRUE(fs_.RemoveFile(Path("b")).ok());
  EXPECT_FALSE(fs_.RemoveFile(Path("b")).ok());
  EXPECT_EQ(*fs_.List(directory_), (std::vector<std::string>{"c", "d", "deep"}));
  EXPECT_TRUE(*fs_.Exists(Path("c")));
  EXPECT_FALSE(*fs_.Exists(Path("b")));
  EXPECT_FALSE(*fs_.Exists(Path("c/below-a-file")));
  EXPECT_EQ(*fs_.FileSize(Path("d")), 0u);
}

TEST_F(PosixFileSystemTest, WhoHasEnteredADirectoryStaysThere) {
  const std::string inside = Path("inside");
  ASSERT_TRUE(fs_.CreateDirectory(inside).ok());
  const auto entered = fs_.Enter(inside);
  ASSERT_TRUE(entered.ok()) << entered.error().ToString();
  FileSystem& view = **entered;
  ASSERT_TRUE(fs_.Rename(inside, Path("renamed")).ok());
  ASSERT_TRUE(fs_.CreateDirectory(inside).ok());
  ASSERT_TRUE(view.WriteFileSynced(inside + "/a", "text").ok());
  ASSERT_TRUE(view.Rename(inside + "/a", inside + "/b").ok());
  ASSERT_TRUE(view.Link(inside + "/b", inside + "/c").ok());
  ASSERT_TRUE(view.LinkInto(fs_, inside + "/b", inside + "/here").ok()) << "from there to here";
  ASSERT_TRUE(fs_.LinkInto(view, inside + "/here", inside + "/there").ok()) << "and back";
  ASSERT_TRUE(view.CreateDirectory(inside + "/deep/er").ok());
  ASSERT_TRUE(view.SyncDirectory(inside).ok());
  ASSERT_TRUE(view.RemoveDirectory(inside + "/deep/er").ok());
  ASSERT_TRUE(view.RemoveFile(inside + "/c").ok());
  EXPECT_TRUE(view.Lock(inside + "/lock").ok());
  EXPECT_GT(*view.FreeSpace(inside), 0u);
  EXPECT_EQ(*view.FileSize(inside + "/b"), 4u);
  EXPECT_EQ(*view.KindOf(inside + "/deep"), NameKind::kDirectory);
  const std::vector<std::string> there = {"b", "deep", "lock", "there"};
  EXPECT_EQ(*view.List(inside), there);
  EXPECT_EQ(*fs_.List(Path("renamed")), there);
  EXPECT_EQ(*fs_.List(inside), std::vector<std::string>{"here"});
  EXPECT_EQ(*view.ReadFile(Path("renamed/b"), 10), "text") << "other paths: as ever";
}

TEST_F(PosixFileSystemTest, ALinkToAFileGivesThatFileASecondName) {
  ASSERT_TRUE(fs_.WriteFileSynced(Path("file"), "text").ok());
  std::filesystem::create_symlink("file", Path("link"));
  ASSERT_TRUE(fs_.Link(Path("link"), Path("second")).ok());
  EXPECT_EQ(*fs_.KindOf(Path("link")), NameKind::kLink);
  EXPECT_EQ(*fs_.KindOf(Path("second")), NameKind::kFile);
  std::filesystem::remove(Path("file"));
  EXPECT_EQ(Contents("second"), "text");
}

// The test holds a lease on the file and releases it on request, as a file server does.
TEST_F(PosixFileSystemTest, AFileThatSomebodyHasALeaseOnIsOpened) {
  MustOpen("leased", OpenMode::kCreate);
  const int holder = ::open(Path("leased").c_str(), O_RDONLY | O_CLOEXEC);
  sigset_t asked_back;
  sigset_t before;
  ::sigemptyset(&asked_back);
  ::sigaddset(&asked_back, SIGIO);
  ASSERT_EQ(::pthread_sigmask(SIG_BLOCK, &asked_back, &before), 0);
  if (::fcntl(holder, F_SETLEASE, F_RDLCK) == 0) {
    std::thread gives_it_back([&] {
      constexpr timespec kAtMost{.tv_sec = 10, .tv_nsec = 0};
      EXPECT_EQ(::sigtimedwait(&asked_back, nullptr, &kAtMost), SIGIO);
      ::fcntl(holder, F_SETLEASE, F_UNLCK);
    });
    const auto file = fs_.Open(Path("leased"), OpenMode::kReadWrite);
    EXPECT_TRUE(file.ok()) << file.error().ToString();
    gives_it_back.join();
  }
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  ::close(holder);
}

TEST_F(PosixFileSystemTest, ADirectoryCannotStandWhereAFileStands) {
  MustOpen("plain", OpenMode::kCreate);
  EXPECT_FALSE(fs_.CreateDirectory(Path("plain")).ok());
  EXPECT_FALSE(fs_.CreateDirectory(Path("plain/below")).ok());
  EXPECT_FALSE(fs_.List(Path("plain")).ok());
  EXPECT_FALSE(fs_.SyncDirectory(Path("plain")).ok());
  EXPECT_FALSE(fs_.ReadFile(directory_, 100).ok()) << "a directory is no file";
}

TEST_F(PosixFileSystemTest, ReadFileRefusesWhatIsLongerThanItsLimit) {
  ASSERT_TRUE(fs_.WriteFileSynced(Path("CURRENT"), "12345").ok());
  ASSERT_TRUE(fs_.WriteFileSynced(Path("CURRENT"), "123").ok()) << "replaces";
  EXPECT_EQ(*fs_.ReadFile(Path("CURRENT"), 3), "123");
  const auto refused = fs_.ReadFile(Path("CURRENT"), 2);
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code(), Code::kCorruption);
  EXPECT_EQ(refused.error().message(), Path("CURRENT") + " is 3 bytes long, want at most 2");
}

TEST_F(PosixFileSystemTest, FreeSpaceIsThatOfTheFileSystem) {
  EXPECT_GT(*fs_.FreeSpace(directory_), 0u);
  EXPECT_FALSE(fs_.FreeSpace(Path("nowhere")).ok());
}

TEST_F(PosixFileSystemTest, RunningOutOfDescriptorsSaysHowToGetMore) {
#if defined(__SANITIZE_ADDRESS__)
  GTEST_SKIP() << "the sanitizer probes memory through a pipe, so it needs descriptors itself; the "
                  "build for the thread sanitizer runs this test";
#endif
  rlimit old{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &old), 0);
  MustOpen("f", OpenMode::kCreate);
  const rlimit none{0, old.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  const auto file = fs_.Open(Path("f"), OpenMode::kRead);
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &old), 0);
  ASSERT_FALSE(file.ok());
  EXPECT_EQ(file.error().message(), "open " + Path("f") + ": Too many open files (the limit of " +
                                        "this process: raise it with ulimit -n)");
}

// With a file size limit, the kernel writes the part that fits and then fails, as on a full disk.
TEST_F(PosixFileSystemTest, AShortWriteIsContinuedUntilTheErrorShows) {
  const auto file = MustOpen("big", OpenMode::kCreate);
  rlimit old{};
  ASSERT_EQ(::getrlimit(RLIMIT_FSIZE, &old), 0);
  const rlimit small{100, old.rlim_max};
  const auto old_handler = std::signal(SIGXFSZ, SIG_IGN);
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &small), 0);
  const Status written = file->WriteAt(60, std::string(80, 'x'));
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &old), 0);
  std::signal(SIGXFSZ, old_handler);
  ASSERT_FALSE(written.ok());
  EXPECT_EQ(written.error().message(),
            "pwrite " + Path("big") + " at offset 100 (40 bytes): File too large");
}

// Every write to /dev/full fails with ENOSPC.
TEST_F(PosixFileSystemTest, AFullDiskIsNoSpace) {
  const auto file = fs_.Open("/dev/full", OpenMode::kReadWrite);
  ASSERT_TRUE(file.ok());
  const Status written = (*file)->WriteAt(0, "x");
  ASSERT_FALSE(written.ok());
  EXPECT_EQ(written.error().code(), Code::kNoSpace);
  EXPECT_EQ(written.error().message(),
            "pwrite /dev/full at offset 0 (1 bytes): No space left on device");
}

}  // namespace
}  // namespace beachdb::posix_file_system_test
