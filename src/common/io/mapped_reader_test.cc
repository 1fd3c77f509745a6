#include "io/mapped_reader.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <string>

#include <gtest/gtest.h>

#include "base/random.h"

namespace beachdb::mapped_reader_test {
namespace {

constexpr std::size_t kSize = 1u << 20;

class MappedReaderTest : public testing::Test {
 protected:
  MappedReaderTest()
      : path_(testing::TempDir() + "mapped_reader_" + std::to_string(::getpid())),
        fd_(::open(path_.c_str(), O_RDWR | O_CREAT | O_TRUNC, 0600)) {
    EXPECT_GE(fd_, 0) << path_;
    for (std::size_t i = 0; i < kSize; ++i) bytes_ += static_cast<char>(random_.Uniform(256));
  }
  ~MappedReaderTest() override {
    ::close(fd_);
    std::filesystem::remove(path_);
  }

  void Write() { EXPECT_EQ(::pwrite(fd_, bytes_.data(), kSize, 0), static_cast<ssize_t>(kSize)); }

  const std::string path_;
  const int fd_;
  Random random_{1};
  std::string bytes_;
};

TEST_F(MappedReaderTest, CopiesWhatThePageCacheHolds) {
  Write();
  const auto reader = MappedReader::Open(fd_);
  ASSERT_NE(reader, nullptr);
  std::string out;
  for (int i = 0; i < 20'000; ++i) {
    const std::size_t offset = random_.Uniform(kSize);
    out.assign(random_.Uniform(std::min<std::size_t>(kSize - offset, 10'000) + 1), '\0');
    ASSERT_TRUE(reader->Copy(offset, out));
    ASSERT_EQ(out, bytes_.substr(offset, out.size())) << offset;
  }
}

TEST_F(MappedReaderTest, RefusesWhatLiesBeyondTheFile) {
  EXPECT_EQ(MappedReader::Open(fd_), nullptr) << "there is nothing to map";
  EXPECT_EQ(MappedReader::Open(-1), nullptr);
  Write();
  const auto reader = MappedReader::Open(fd_);
  std::string out(2, '\0');
  EXPECT_TRUE(reader->Copy(kSize - 2, out));
  EXPECT_FALSE(reader->Copy(kSize - 1, out));
  EXPECT_FALSE(reader->Copy(UINT64_MAX, out));
}

TEST_F(MappedReaderTest, LeavesToReadWhatWouldBeWaitedFor) {
  ASSERT_EQ(::ftruncate(fd_, kSize), 0);  // no page of the file is in the page cache yet
  const auto reader = MappedReader::Open(fd_);
  ASSERT_NE(reader, nullptr);
  std::string out(100, '\0');
  EXPECT_FALSE(reader->Copy(0, out));
  Write();
  int refused = 1;
  while (!reader->Copy(0, out) && refused < 100'000) ++refused;
  EXPECT_GT(refused, 10) << "to look is dear";
  EXPECT_LT(refused, 1000);
  EXPECT_EQ(out, bytes_.substr(0, 100));
}

TEST_F(MappedReaderTest, JudgesEachPageByItself) {
  Write();
  ASSERT_EQ(::ftruncate(fd_, 16 * kSize), 0);
  const auto reader = MappedReader::Open(fd_);
  std::string out(100, '\0');
  EXPECT_TRUE(reader->Copy(kSize - 100, out));
  EXPECT_FALSE(reader->Copy(8 * kSize, out));
  out.resize(4 * kSize);
  EXPECT_FALSE(reader->Copy(0, out)) << "it begins in what is cached";
  EXPECT_NEAR(reader->Look(), 0.1, 0.05);
}

TEST_F(MappedReaderTest, APageThatCannotBeDeliveredIsLeftToReadAndTheOthersAreNot) {
  Write();
  const auto reader = MappedReader::Open(fd_);
  std::string out(5000, '\0');
  ASSERT_TRUE(reader->Copy(kSize - 5000, out));
  ASSERT_EQ(::ftruncate(fd_, kSize / 2), 0);
  EXPECT_FALSE(reader->Copy(kSize - 5000, out));
  EXPECT_TRUE(reader->Copy(0, out));
  EXPECT_EQ(out, bytes_.substr(0, 5000));
}

// For a user who may only read the file, mincore reports every page as cached, even if it is not.
TEST_F(MappedReaderTest, WhoMayOnlyReadTheFileGetsNoMapping) {
  if (::geteuid() != 0) GTEST_SKIP() << "only root can become somebody else";
  Write();
  ASSERT_EQ(::fchmod(fd_, 0644), 0);
  const auto is_mapped_for = [this](uid_t user) {
    const pid_t child = ::fork();
    if (child == 0) {
      const bool changed = ::setresuid(user, user, user) == 0;
      ::_exit(changed && MappedReader::Open(fd_) != nullptr ? 0 : 1);
    }
    int status = 0;
    ::waitpid(child, &status, 0);
    return status == 0;
  };
  EXPECT_TRUE(is_mapped_for(0));
  EXPECT_FALSE(is_mapped_for(65534));
}

}  // namespace
}  // namespace beachdb::mapped_reader_test
