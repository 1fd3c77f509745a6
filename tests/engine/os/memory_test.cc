// Tests the memory use of calls whose request size has no limit.
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "tests/support/child_process.h"
#include "tests/support/small_database.h"

namespace beachdb::memory_test {
namespace {

// Returns the peak resident memory since the last ForgetPeak, in MiB. It includes mapped files.
long Peak() {
  std::ifstream status("/proc/self/status");
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with("VmHWM:")) return std::stol(line.substr(6)) / 1024;
  }
  return 0;
}
long ForgetPeak() {
  std::ofstream("/proc/self/clear_refs") << 5;
  return Peak();
}

TEST(MemoryTest, AMultiGetTakesThatOfItsAnswersNotOfTheBlocksAroundThem) {
#if defined(BEACHDB_SANITIZED)
  GTEST_SKIP() << "a sanitizer keeps what is freed";
#endif
  const std::string directory = testing::TempDir() + "beachdb_multiget_memory";
  std::filesystem::remove_all(directory);
  const std::string outcome = InChild([&]() -> std::string {
    Options options = SmallTables();
    options.direct_reads = true;  // keeps mapped tables out of the measurement
    options.block_size = 64u << 10;
    options.table_size = 1u << 20;
    auto db = Db::Open(directory, options);
    if (!db.ok()) return db.error().ToString();
    auto load = db->NewBulkLoad();
    if (!load.ok()) return load.error().ToString();
    std::vector<std::string> keys;
    for (int i = 0; i < 20'000; ++i) {
      if (const Status added = load->Add(SmallKey(i), SmallValue(i)); !added.ok()) {
        return added.ToString();
      }
      if (i % 16 == 0) keys.push_back(SmallKey(i));  // one key per block; the blocks total 80 MB
    }
    if (const Status committed = load->Commit(); !committed.ok()) return committed.ToString();
    const long before = ForgetPeak();
    const auto values = db->MultiGet(std::vector<std::string_view>(keys.begin(), keys.end()));
    const long more = Peak() - before;
    if (!values.ok()) return values.error().ToString();
    return more < 25 ? "" : "answers of 5 MiB take " + std::to_string(more);
  });
  EXPECT_EQ(outcome, "");
  std::filesystem::remove_all(directory);
}

}  // namespace
}  // namespace beachdb::memory_test
