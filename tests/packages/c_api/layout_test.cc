// Guards the ABI of the C++ API. A program compiled against the first headers of this soname (0.1)
// allocates the public structs with exactly these sizes, and must still run with the current
// library. The C API (beachdb/c.h) uses handles and has no such constraint.
//
// Adding a field would silently break those programs. Until the soname changes, add a new statistic
// only to the JSON of its struct, and add a new option as a separate function.
#include <cstddef>

#include <gtest/gtest.h>

#include "beachdb/backup.h"

namespace beachdb::layout_test {
namespace {

TEST(LayoutTest, PublicStructsHaveTheSizeThatCompiledProgramsGiveThem) {
  const struct {
    const char* name;
    std::size_t size;
    std::size_t released;
  } structs[] = {
      {"Options", sizeof(Options), 104},
      {"WriteOptions", sizeof(WriteOptions), 16},
      {"ReadOptions", sizeof(ReadOptions), 16},
      {"IteratorOptions", sizeof(IteratorOptions), 64},
      {"LookupOptions", sizeof(LookupOptions), 16},
      {"KeyLookup", sizeof(KeyLookup), 80},
      {"BatchWrite", sizeof(BatchWrite), 40},
      {"VerifyOptions", sizeof(VerifyOptions), 40},
      {"VerifyReport", sizeof(VerifyReport), 56},
      {"Stats", sizeof(Stats), 392},
      {"LevelStats", sizeof(LevelStats), 112},
      {"TableStats", sizeof(TableStats), 120},
      {"Event", sizeof(Event), 160},
      {"GetExplanation", sizeof(GetExplanation), 152},
      {"ScanExplanation", sizeof(ScanExplanation), 168},
      {"ExplainedRun", sizeof(ExplainedRun), 56},
      {"ExplainedLevel", sizeof(ExplainedLevel), 40},
      {"ExplainedTable", sizeof(ExplainedTable), 136},
      {"ExplainedBlock", sizeof(ExplainedBlock), 40},
      {"ExplainedMemTable", sizeof(ExplainedMemTable), 40},
      {"KeyVersion", sizeof(KeyVersion), 48},
      {"BackupInfo", sizeof(BackupInfo), 96},
      {"BackupList", sizeof(BackupList), 48},
      {"BackupVerifyReport", sizeof(BackupVerifyReport), 56},
      {"PruneReport", sizeof(PruneReport), 48},
      {"BackupProgress", sizeof(BackupProgress), 32},
      {"BackupOptions", sizeof(BackupOptions), 40},
      {"TableFileOptions", sizeof(TableFileOptions), 24},
      {"Db", sizeof(Db), 8},
      {"Iterator", sizeof(Iterator), 8},
      {"Snapshot", sizeof(Snapshot), 16},
      {"PinnedValue", sizeof(PinnedValue), 32},
      {"WriteBatch", sizeof(WriteBatch), 40},
      {"BulkLoad", sizeof(BulkLoad), 8},
      {"TableFileBuilder", sizeof(TableFileBuilder), 8},
      {"Error", sizeof(Error), 24},
      {"Status", sizeof(Status), 16},
      {"Result<bool>", sizeof(Result<bool>), 32},
  };
  for (const auto& s : structs) {
    EXPECT_EQ(s.size, s.released) << s.name << ": see the head of this file";
  }
}

}  // namespace
}  // namespace beachdb::layout_test
