// Fills small real file systems, which are mounted in a private mount namespace. The tests need
// root and are skipped otherwise.
//
// On every file system, a write must fail with `no space` instead of killing the process with a
// signal. Reads and deletions must keep working. Once the deletions have freed space, writes must
// resume without a reopen.
#include <sched.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <random>
#include <string>
#include <string_view>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "io/clock.h"

namespace beachdb::full_disk_test {
namespace {

namespace fs = std::filesystem;

constexpr WriteOptions kBuffered{.durability = Durability::kBuffered};
constexpr std::uint64_t kSecond = 1'000'000'000;  // nanoseconds

class FullDiskTest : public testing::Test {
 protected:
  FullDiskTest()
      : folder_(fs::absolute(testing::TempDir()) /
                (std::string("beachdb_full_") +
                 testing::UnitTest::GetInstance()->current_test_info()->name())),
        volume_(folder_ / "volume") {
    fs::remove_all(folder_);
    fs::create_directories(volume_);
  }
  ~FullDiskTest() override {
    db_.reset();
    if (mounted_) ::umount2(volume_.c_str(), MNT_DETACH);
    fs::remove_all(folder_);
  }

  // Mounts a file system at volume_. Returns false and skips the test if that is not possible.
  bool Mount(const char* type, const std::string& source, const std::string& options) {
    if (::unshare(CLONE_NEWNS) != 0 ||
        ::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0) {
      return Skip("needs the right to mount file systems");
    }
    if (source.empty()) {
      mounted_ = ::mount("none", volume_.c_str(), type, 0, options.c_str()) == 0;
    } else {
      mounted_ = Run(fmt::format("mount -t {} -o loop {} {}", type, source, volume_.string()));
    }
    return mounted_ || Skip(std::string("cannot mount a ") + type);
  }
  bool MountImage(const char* type, const char* size) {
    const std::string image = folder_ / "image";
    if (!Run(fmt::format("command -v mkfs.{}", type))) return Skip(fmt::format("no mkfs.{}", type));
    if (!Run(fmt::format("truncate -s {} {} && mkfs.{} -q {}", size, image, type, image))) {
      return Skip(fmt::format("mkfs.{} fails", type));
    }
    return Mount(type, image, "");
  }
  static bool Run(const std::string& command) {
    return std::system(("PATH=$PATH:/sbin:/usr/sbin; (" + command + ") >/dev/null 2>&1").c_str()) ==
           0;
  }
  // Fills all remaining space with an unrelated file.
  void FillUp() {
    const std::string other = (volume_ / "other").string();
    for (const char* block : {"1M", "4k"}) {
      Run(fmt::format("sync -f {0}; dd if=/dev/zero bs={2} >> {1}; sync -f {0}", volume_.string(),
                      other, block));
    }
  }

  void Open(Options options = Small()) {
    auto db = Db::Open(volume_ / "db", std::move(options));
    ASSERT_TRUE(db.ok()) << db.error().ToString();
    db_.emplace(std::move(db).value());
  }
  static Options Small() {
    Options options;
    options.memory_budget = 8u << 20;
    options.write_buffer = 1u << 20;
    options.table_size = 512u << 10;
    options.log = [](LogLevel, std::string_view) {};
    return options;
  }

  static std::string Key(int i) { return fmt::format("key{:08}", i); }
  // Returns 1000 incompressible bytes.
  static std::string Noise(int seed) {
    std::mt19937_64 random(static_cast<std::uint64_t>(seed));
    std::string bytes(1000, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random());
    return bytes;
  }
  // Puts records until the disk is full. Returns the index after the last record written.
  int Fill(int from = 0) {
    Status put;
    while ((put = db_->Put(Key(from), Noise(from), kBuffered)).ok()) ++from;
    EXPECT_EQ(put.error().code(), Code::kNoSpace) << put.ToString();
    return from;
  }
  void ExpectThere(int from, int to) const {
    for (int i = from; i < to; i += 7) {
      const auto value = db_->Get(Key(i));
      ASSERT_TRUE(value.ok()) << value.error().ToString();
      ASSERT_EQ(*value, Noise(i)) << i;
    }
  }
  // Checks that writes resume, and that `records` more records can be written within 20 seconds.
  void ExpectRoomFor(int records) {
    const std::uint64_t until = SystemClock().MonotonicNanos() + 20 * kSecond;
    Status put;
    for (int i = 0; i < records;) {
      put = db_->Put(fmt::format("new{:08}", i), Noise(i), kBuffered);
      if (put.ok()) {
        ++i;
      } else {
        ASSERT_EQ(put.error().code(), Code::kNoSpace) << put.ToString();
        ASSERT_LT(SystemClock().MonotonicNanos(), until) << i << " records: " << put.ToString();
        SystemClock().SleepNanos(kSecond / 100);
      }
    }
  }

  const fs::path folder_;
  const fs::path volume_;
  std::optional<Db> db_;

 private:
  static bool Skip(const std::string& why) {
    [&why] { GTEST_SKIP() << why; }();
    return false;
  }

  bool mounted_ = false;
};

TEST_F(FullDiskTest, DeletionsGetThroughAndWritesGoOn) {
  if (!Mount("tmpfs", "", "size=16m")) return;
  Open();
  const int records = Fill();
  ASSERT_GT(records, 8000) << "most of the disk can be used";
  ExpectThere(0, records);
  const Status deleted = db_->DeleteRange(Key(0), Key(records / 2), kBuffered);
  ASSERT_TRUE(deleted.ok()) << deleted.ToString();
  ExpectRoomFor(1);
  EXPECT_EQ(*db_->Get(Key(1)), std::nullopt);
}

// After the crash, the disk reserve is used up, and compactions compete with flushes for the
// remaining space.
TEST_F(FullDiskTest, DeletionsGetThroughAfterItWasKilledOnAFullDisk) {
  if (!Mount("tmpfs", "", "size=16m")) return;
  Options options = Small();
  options.write_buffer = 128u << 10;  // causes many small, overlapping background jobs
  options.table_size = 64u << 10;
  const pid_t killed = ::fork();
  if (killed == 0) {
    Open(options);
    ::_exit(Fill() > 8000 ? 0 : 1);
  }
  int status = 0;
  ASSERT_EQ(::waitpid(killed, &status, 0), killed);
  ASSERT_EQ(status, 0);
  Open(options);
  const Status deleted = db_->DeleteRange(Key(0), Key(4000), kBuffered);
  ASSERT_TRUE(deleted.ok()) << deleted.ToString();
  ExpectRoomFor(1000);
  ExpectThere(4000, 8000);
}

TEST_F(FullDiskTest, AFileSystemThatCopiesOnWriteSaysNoSpaceAndEndsNobody) {
  if (!MountImage("btrfs", "120M")) return;
  Open();
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(db_->Put(Key(i), Noise(i), kBuffered).ok());
  FillUp();
  const int records = Fill(100);
  ExpectThere(0, records);
  ASSERT_TRUE(fs::remove(volume_ / "other"));
  ASSERT_TRUE(Run("sync -f " + volume_.string()));
  ExpectRoomFor(100);
  ExpectThere(0, records);
}

TEST_F(FullDiskTest, ADatabaseWhoseFolderWasClonedSaysNoSpaceAndEndsNobody) {
  if (!MountImage("xfs", "300M")) return;
  Open();
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(db_->Put(Key(i), Noise(i), kBuffered).ok());
  if (!Run(
          fmt::format("cd {0} && sync -f . && cp -r --reflink=always db copy", volume_.string()))) {
    GTEST_SKIP() << "this XFS does not clone files";
  }
  FillUp();
  const int records = Fill(100);
  ExpectThere(0, records);
}

}  // namespace
}  // namespace beachdb::full_disk_test
