// Blocks system calls after opening a database, as hardened services do. The database must work
// without the calls that docs/reference/requirements.md lists as optional.
#include <sys/syscall.h>

#include <cerrno>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "tests/support/child_process.h"
#include "tests/support/forbidden_calls.h"
#include "tests/support/small_database.h"

namespace beachdb::system_calls_test {
namespace {

constexpr char kNoFilter[] = "no filter of system calls can be set here";
constexpr int kRecords = 2000;

// Writes, compacts, and reads with gets and a scan. Returns the first error, or an empty string.
std::string UseAll(Db& db) {
  for (int i = 0; i < kRecords; ++i) {
    const auto durability = i % 100 == 0 ? Durability::kSync : Durability::kBuffered;
    const Status put = db.Put(SmallKey(i), SmallValue(i), {.durability = durability});
    if (!put.ok()) return put.ToString();
  }
  if (const Status merged = db.CompactRange(); !merged.ok()) return merged.ToString();
  for (int round = 0; round < 2; ++round) {
    std::string wrong = WhatIsMissing(db, kRecords);
    if (!wrong.empty()) return wrong;
  }
  std::vector<std::string> keys;
  for (int i = 0; i < kRecords; i += 7) keys.push_back(SmallKey(i));
  const auto values = db.MultiGet(std::vector<std::string_view>(keys.begin(), keys.end()));
  if (!values.ok()) return values.error().ToString();
  int count = 0;
  Iterator it = db.NewIterator();
  for (it.SeekToFirst(); it.Valid(); it.Next()) ++count;
  return it.status().ok() && count == kRecords ? "" : "a scan: " + it.status().ToString();
}

TEST(SystemCallsTest, WhatADatabaseCanDoWithoutItDoesWithout) {
  const std::string directory = testing::TempDir() + "beachdb_system_calls";
  for (const int error : {EPERM, ENOSYS}) {
    std::filesystem::remove_all(directory);
    const std::string outcome = InChild([&]() -> std::string {
      auto db = Db::Open(directory, SmallTables());
      if (!db.ok()) return db.error().ToString();
      const bool forbidden = ForbidCalls(
          {SYS_membarrier,  SYS_io_uring_setup,   SYS_io_uring_enter,  SYS_io_uring_register,
           SYS_getpriority, SYS_setpriority,      SYS_sched_yield,     SYS_mincore,
           SYS_madvise,     SYS_fadvise64,        SYS_sync_file_range, SYS_fallocate,
           SYS_prctl,       SYS_process_vm_readv, SYS_rt_sigaction,    SYS_faccessat2,
           SYS_statfs,      SYS_fstatfs,          SYS_getrusage,       SYS_sysinfo},
          error);
      if (!forbidden) return kNoFilter;
      std::string wrong = UseAll(*db);
      if (!wrong.empty()) return wrong;
      const Status closed = db->Close();
      return closed.ok() ? "" : closed.ToString();
    });
    if (outcome == kNoFilter) GTEST_SKIP() << kNoFilter;
    EXPECT_EQ(outcome, "") << "error " << error;
  }
  std::filesystem::remove_all(directory);
}

}  // namespace
}  // namespace beachdb::system_calls_test
