#include "sstable/table_file_writer.h"

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <memory>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/crc32c.h"
#include "base/random.h"
#include "sstable/table_test_util.h"

namespace beachdb::table_file_writer_test {
namespace {

constexpr std::size_t kMiB = 1u << 20;

// Describes the memory from which a write took its data.
struct Source {
  std::uintptr_t address = 0;
  bool wants_huge_pages = false;
};

Source SourceOf(const char* data) {
  const auto address = reinterpret_cast<std::uintptr_t>(data);
  std::ifstream smaps("/proc/self/smaps");
  bool inside = false;
  for (std::string line; std::getline(smaps, line);) {
    if (inside && line.starts_with("VmFlags:"))
      return {address, line.find(" hg") != std::string::npos};
    std::istringstream fields(line);
    std::uintptr_t begin = 0;
    std::uintptr_t end = 0;
    char dash = 0;
    if (fields >> std::hex >> begin >> dash >> end && dash == '-')
      inside = begin <= address && address < end;
  }
  ADD_FAILURE() << "/proc/self/smaps does not list the buffer";
  return {};
}

// A file that records the source of each write.
class RecordingFile final : public test::MemoryFile {
 public:
  RecordingFile(std::shared_ptr<std::string> bytes, std::size_t alignment,
                std::vector<Source>& sources)
      : MemoryFile(std::move(bytes), alignment), sources_(sources) {}

  Status WriteAt(std::uint64_t offset, std::string_view data) override {
    sources_.push_back(SourceOf(data.data()));
    return MemoryFile::WriteAt(offset, data);
  }

 private:
  std::vector<Source>& sources_;
};

// Appends random blocks of the given sizes, and checks the file and its checksum. Returns the
// sources of the writes.
std::vector<Source> WriteAndCheck(std::size_t alignment, const std::vector<std::size_t>& sizes) {
  const auto bytes = std::make_shared<std::string>();
  std::vector<Source> sources;
  TableFileWriter writer(std::make_unique<RecordingFile>(bytes, alignment, sources));
  Random random(1);
  std::string expected;
  for (const std::size_t size : sizes) {
    std::string block(size, '\0');
    for (char& byte : block) byte = static_cast<char>(random.Next());
    EXPECT_TRUE(writer.Append(block).ok());
    expected += block;
  }
  EXPECT_TRUE(writer.Finish().ok());
  EXPECT_TRUE(*bytes == expected) << "the file differs with an alignment of " << alignment;
  EXPECT_EQ(writer.checksum(), crc32c::Extend(0, expected));
  return sources;
}

TEST(TableFileWriterTest, KeepsPendingBytesWhenItsBufferGrowsAndShrinks) {
  for (const std::size_t alignment : {1u, 4096u}) {
    WriteAndCheck(alignment, {kMiB - 1, 100, kMiB + 7, 9 * kMiB + 3, 900'000, 2 * kMiB, 11});
  }
}

TEST(TableFileWriterTest, UsesHugePagesOnlyForLaterDirectWritesAndVeryLargeBlocks) {
  if (!std::filesystem::exists("/sys/kernel/mm/transparent_hugepage"))
    GTEST_SKIP() << "the kernel has no transparent huge pages";
  std::vector<std::size_t> sizes(50, 100'003);
  sizes[35] = 5 * kMiB;  // The fourth write holds this block, and the buffer shrinks after it.
  for (const std::size_t alignment : {1u, 4096u}) {
    const std::vector<Source> sources = WriteAndCheck(alignment, sizes);
    std::string huge;
    for (const Source& source : sources) huge += source.wants_huge_pages ? 'H' : '-';
    ASSERT_EQ(huge, alignment == 1 ? "---H--" : "-HHHHH");
    EXPECT_EQ(sources[1].address, sources[2].address) << "an ordinary write moved the buffer";
  }
}

}  // namespace
}  // namespace beachdb::table_file_writer_test
