// Tests that the end of a file can be read while another process is appending to it.
#include "record/record_tail.h"

#include <cstddef>
#include <functional>
#include <string>

#include <gtest/gtest.h>

#include "record/record_writer.h"
#include "tests/support/memory_file_system.h"
#include "tests/support/told_file_system.h"

namespace beachdb::record_tail_test {
namespace {

constexpr FileIdentity kIdentity = {{0xb3, 0xf0, 0xc2, 0xd1}, 7};
constexpr const char* kLog = "db/000007.wal";

class RecordTailTest : public ::testing::Test {
 protected:
  RecordTailTest() {
    for (const char letter : {'a', 'b', 'c', 'd'}) {
      RecordWriter(kIdentity).AppendTo(whole_, whole_.size(), RecordType::kBatch,
                                       std::string(50, letter));
    }
    EXPECT_TRUE(fs_.WriteFileSynced(kLog, "").ok());
  }

  // Leaves the first `size` bytes of the records in the file, followed by preallocated zeros.
  void WriteUpTo(std::size_t size) {
    fs_.Bytes(kLog) = whole_.substr(0, size) + std::string(4096, '\0');
  }
  bool ReadTail(const std::function<void()>& before_read, std::string& out) {
    ToldFileSystem told(fs_, before_read);
    const auto file = told.Open(kLog, OpenMode::kRead, IoMode::kBuffered).value();
    return ReadRecordTail(*file, kIdentity, 0, out).value();
  }

  MemoryFileSystem fs_;
  std::string whole_;
};

TEST_F(RecordTailTest, AppendsOfAnySpeedAreNeverTakenForDamage) {
  for (std::size_t step = 1; step <= whole_.size(); ++step) {
    for (std::size_t start = 0; start < whole_.size(); start += 7) {
      std::size_t written = start;
      int calls = 0;  // The first call opens the file.
      std::string out;
      const auto append = [&] { WriteUpTo(++calls <= 2 ? written : written += step); };
      ASSERT_TRUE(ReadTail(append, out)) << "from " << start << " in steps of " << step;
      ASSERT_TRUE(whole_.starts_with(out));
      ASSERT_GT(out.size() + whole_.size() / 4, start);
    }
  }
}

TEST_F(RecordTailTest, ARecordThatStaysInvalidBeforeAValidOneIsDamage) {
  const std::size_t record = whole_.size() / 4;
  WriteUpTo(whole_.size());
  fs_.Bytes(kLog)[record + record / 2] ^= 1;
  std::string out;
  EXPECT_FALSE(ReadTail([] {}, out));
  EXPECT_EQ(out, whole_.substr(0, record));
}

}  // namespace
}  // namespace beachdb::record_tail_test
