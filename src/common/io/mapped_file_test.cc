#include "io/mapped_file.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <string>

#include <gtest/gtest.h>

#include "io/file_system.h"

namespace beachdb::mapped_file_test {
namespace {

constexpr std::size_t kSize = 1u << 20;

std::size_t OpenDescriptors() {
  const std::filesystem::directory_iterator all("/proc/self/fd");
  return static_cast<std::size_t>(std::distance(begin(all), end(all)));
}

class MappedFileTest : public testing::Test {
 protected:
  MappedFileTest()
      : path_(testing::TempDir() + "mapped_file_" + std::to_string(::getpid()) + "_" +
              testing::UnitTest::GetInstance()->current_test_info()->name()) {
    for (std::size_t i = 0; i < kSize; ++i) bytes_ += static_cast<char>(i * i / 251);
    EXPECT_TRUE(fs_.WriteFileSynced(path_, bytes_).ok());
  }
  ~MappedFileTest() override { std::filesystem::remove(path_); }

  std::unique_ptr<File> Open() { return fs_.Open(path_, OpenMode::kRead, IoMode::kMapped).value(); }

  FileSystem& fs_ = PosixFileSystem();
  const std::string path_;
  std::string bytes_;
};

TEST_F(MappedFileTest, ReadsAsAnyFileAndKeepsNoDescriptor) {
  const std::size_t before = OpenDescriptors();
  const auto file = Open();
  EXPECT_EQ(OpenDescriptors(), before);
  EXPECT_EQ(*file->Size(), kSize);
  EXPECT_EQ(file->alignment(), 1u);
  std::string out(300'000, '\0');
  for (const std::size_t offset : {std::size_t{0}, std::size_t{4095}, kSize - 300'000}) {
    ASSERT_EQ(*file->ReadAt(offset, out), out.size());
    EXPECT_EQ(out, bytes_.substr(offset, out.size()));
  }
  EXPECT_EQ(*file->ReadAt(kSize - 10, out), 10u);
  EXPECT_EQ(out.substr(0, 10), bytes_.substr(kSize - 10));
  EXPECT_EQ(*file->ReadAt(kSize, out), 0u);
  EXPECT_EQ(*file->ReadAt(kSize + 12345, out), 0u);
  EXPECT_FALSE(file->WriteAt(0, "x").ok());
}

TEST_F(MappedFileTest, IsThereAfterItsNameHasGone) {
  const auto file = Open();
  std::filesystem::remove(path_);
  std::string out(kSize, '\0');
  ASSERT_EQ(*file->ReadAt(0, out), kSize);
  EXPECT_EQ(out, bytes_);
}

TEST_F(MappedFileTest, IsReadTogetherWithFilesThatHaveADescriptor) {
  const auto mapped = Open();
  const auto open = fs_.Open(path_, OpenMode::kRead).value();
  std::array<std::string, 4> outs;
  std::array<ReadRequest, 4> requests;
  for (std::size_t i = 0; i < outs.size(); ++i) {
    outs[i].resize(1000);
    requests[i] = {
        .file = i % 2 == 0 ? mapped.get() : open.get(), .offset = i * 777, .out = outs[i]};
  }
  fs_.ReadMany(requests);
  for (std::size_t i = 0; i < outs.size(); ++i) {
    ASSERT_EQ(*requests[i].got, 1000u);
    EXPECT_EQ(outs[i], bytes_.substr(i * 777, 1000));
  }
}

TEST_F(MappedFileTest, APageThatTheDiskCannotDeliverIsAnErrorThatNamesFileAndPlace) {
  const auto file = Open();
  std::filesystem::resize_file(path_, kSize / 2);
  std::string out(100, '\0');
  EXPECT_TRUE(file->ReadAt(0, out).ok());
  const auto beyond = file->ReadAt(kSize - 100, out);
  ASSERT_FALSE(beyond.ok());
  EXPECT_EQ(beyond.error().code(), Code::kIoError);
  EXPECT_NE(beyond.error().message().find(path_ + " at offset " + std::to_string(kSize - 100)),
            std::string::npos)
      << beyond.error().message();
}

}  // namespace
}  // namespace beachdb::mapped_file_test
