// Checks that the POSIX file system layer makes the system calls that the simulated disk assumes.
// Everything that must be durable has to be synced after its last change, on the right file or
// directory. All power-cut tests run on the simulated disk, so this test is what makes their
// results apply to a real one.
#include <sys/stat.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/aligned_buffer.h"
#include "beachdb/backup.h"
#include "beachdb/db.h"
#include "beachdb/table_file.h"
#include "io/file_system.h"
#include "tests/engine/real_disk/disk_calls.h"
#include "tests/support/scratch.h"
#include "wal/log_format.h"

namespace beachdb::real_disk_test {
namespace {

namespace fs = std::filesystem;
using testing::IsEmpty;

::ino_t InodeOf(const std::string& path) {
  struct stat info {};
  EXPECT_EQ(::stat(path.c_str(), &info), 0) << path;
  return info.st_ino;
}

bool IsChange(const DiskCall& call) {
  return call.kind == DiskCallKind::kWrite || call.kind == DiskCallKind::kResize;
}

bool Covers(const DiskCall& sync, const DiskCall& change) {
  if (sync.inode != change.inode || sync.begun < change.ended) return false;
  if (change.kind == DiskCallKind::kCreate) return sync.kind == DiskCallKind::kSyncNames;
  if (sync.kind == DiskCallKind::kSync) return true;
  return sync.kind == DiskCallKind::kSyncRange && change.kind == DiskCallKind::kWrite &&
         sync.offset <= change.offset && sync.offset + sync.size >= change.offset + change.size;
}

bool IsCovered(const DiskCall& change, const std::vector<DiskCall>& calls) {
  return std::any_of(calls.rbegin(), calls.rend(),
                     [&](const DiskCall& call) { return Covers(call, change); });
}

class RealDiskTest : public testing::Test {
 protected:
  RealDiskTest()
      : folder_(fs::absolute(
            ScratchDirectory(std::string("beachdb_real_disk_") +
                             testing::UnitTest::GetInstance()->current_test_info()->name()))) {
    fs::remove_all(folder_);
    fs::create_directories(folder_);
  }
  ~RealDiskTest() override { fs::remove_all(folder_); }

  std::string Path(const std::string& name) const { return folder_ + "/" + name; }

  // Returns all calls since the test began.
  const std::vector<DiskCall>& Calls() {
    for (DiskCall& call : TakeDiskCalls()) calls_.push_back(std::move(call));
    return calls_;
  }

  const std::string folder_;

 private:
  std::vector<DiskCall> calls_;
};

TEST_F(RealDiskTest, EveryCallForDurabilityIsMadeOnItsInode) {
  const auto entered = PosixFileSystem().Enter(folder_);
  ASSERT_TRUE(entered.ok());
  fs::create_directories(Path("below"));
  for (FileSystem* files : {&PosixFileSystem(), entered->get()}) {
    for (const IoMode io : {IoMode::kBuffered, IoMode::kDirect}) {
      for (const char* old : {"file", "linked", "line", "below/renamed"}) fs::remove(Path(old));
      // Write through one descriptor and sync through another.
      const auto writer = files->Open(Path("file"), OpenMode::kCreate, io).value();
      const auto syncer = files->Open(Path("file"), OpenMode::kReadWrite).value();
      const ::ino_t inode = InodeOf(Path("file"));
      AlignedBuffer page(AlignedBuffer::kAlignment);
      std::fill_n(page.data(), page.size(), 'x');
      ASSERT_TRUE(writer->WriteAt(0, {page.data(), page.size()}).ok());
      const auto expect = [&](DiskCallKind kind, ::ino_t wanted,
                              const std::function<Status()>& call) {
        TakeDiskCalls();
        const Status status = call();
        ASSERT_TRUE(status.ok()) << status.ToString();
        const std::vector<DiskCall> calls = TakeDiskCalls();
        const auto made = [&](const DiskCall& one) {
          return one.inode == wanted && (one.kind == kind || (kind == DiskCallKind::kSyncRange &&
                                                              one.kind == DiskCallKind::kSync));
        };
        EXPECT_EQ(std::count_if(calls.begin(), calls.end(), made), 1)
            << "kind " << static_cast<int>(kind) << " of inode " << wanted;
      };
      expect(DiskCallKind::kSync, inode, [&] { return syncer->Sync(); });
      expect(DiskCallKind::kSync, inode,
             [&] { return syncer->Sync(); });  // must sync again, as others may have written
      expect(DiskCallKind::kSync, inode, [&] { return writer->Sync(); });
      expect(DiskCallKind::kSyncRange, inode, [&] { return syncer->SyncRange(0, page.size()); });
      for (const char* directory : {"", "/below"}) {
        expect(DiskCallKind::kSyncNames, InodeOf(folder_ + directory),
               [&] { return files->SyncDirectory(folder_ + directory); });
      }
      expect(DiskCallKind::kCreate, InodeOf(Path("below")),
             [&] { return files->Rename(Path("file"), Path("below/renamed")); });
      expect(DiskCallKind::kCreate, InodeOf(folder_),
             [&] { return files->Link(Path("below/renamed"), Path("linked")); });
      TakeDiskCalls();
      ASSERT_TRUE(files->WriteFileSynced(Path("line"), "text").ok());
      const std::vector<DiskCall> calls = TakeDiskCalls();
      for (const DiskCall& call : calls) EXPECT_TRUE(!IsChange(call) || IsCovered(call, calls));
    }
  }
}

Options SmallOptions() {
  Options options;
  options.memory_budget = 4u << 20;
  options.write_buffer = 64u << 10;
  options.table_size = 64u << 10;
  options.log = [](LogLevel, std::string_view) {};
  return options;
}

// Returns true if the call wrote WAL records, rather than the header or the zero fill of a new WAL
// file.
bool IsRecord(const DiskCall& call) {
  return call.kind == DiskCallKind::kWrite && call.offset >= kLogDataStart;
}

TEST_F(RealDiskTest, ASyncedPutIsAcknowledgedWhenItsLogIsDurableNameAndAll) {
  auto db = Db::Open(Path("db"), SmallOptions());
  ASSERT_TRUE(db.ok()) << db.error().ToString();
  std::set<::ino_t> logs;
  for (int i = 0; i < 400; ++i) {
    // Sometimes put a buffered write first. The loop also writes enough to switch WAL files.
    if (i % 3 == 0) {
      ASSERT_TRUE(db->Put("buffered", "value", {.durability = Durability::kBuffered}).ok());
    }
    ASSERT_TRUE(db->Put("key" + std::to_string(i), std::string(700, 'v')).ok());
    const std::vector<DiskCall>& calls = Calls();
    for (const auto& entry : fs::directory_iterator(Path("db"))) {
      if (entry.path().extension() != ".wal") continue;
      struct stat info {};
      if (::stat(entry.path().c_str(), &info) != 0) continue;  // deleted in the meantime
      const ::ino_t inode = info.st_ino;
      bool used = false;
      for (const DiskCall& call : calls) {
        if (call.inode != inode || !IsRecord(call)) continue;
        used = true;
        ASSERT_TRUE(IsCovered(call, calls)) << "put " << i << ": a record is not synced";
      }
      if (!used || !logs.insert(inode).second) continue;
      for (const DiskCall& call : calls) {
        if (call.kind != DiskCallKind::kCreate || call.name != entry.path().filename()) continue;
        ASSERT_TRUE(IsCovered(call, calls)) << "put " << i << ": the name of its log is not synced";
      }
    }
  }
  EXPECT_GE(logs.size(), 2u) << "logs should have been replaced";
}

TEST_F(RealDiskTest, WhatIsThereWhenAllIsDoneIsDurable) {
  {
    auto db = Db::Open(Path("new/db"), SmallOptions());
    ASSERT_TRUE(db.ok()) << db.error().ToString();
    auto table = TableFileBuilder::Create(Path("outside.sst"));
    ASSERT_TRUE(table.ok());
    ASSERT_TRUE(table->Add("conch", "spiral").ok());
    ASSERT_TRUE(table->Finish().ok());
    ASSERT_TRUE(db->Ingest(std::vector<std::string>{Path("outside.sst")}).ok());
    for (int i = 0; i < 400; ++i) {
      ASSERT_TRUE(db->Put("key" + std::to_string(i), std::string(700, 'v'),
                          {.durability = Durability::kBuffered})
                      .ok());
    }
    ASSERT_TRUE(db->CompactRange().ok());
    ASSERT_TRUE(db->Checkpoint(Path("checkpoint")).ok());
    ASSERT_TRUE(CreateBackup(*db, Path("backups")).ok());
    ASSERT_TRUE(RestoreBackup(Path("backups"), 0, Path("restored")).ok());
    ASSERT_TRUE(db->Close().ok());
  }
  const std::vector<DiskCall>& calls = Calls();
  std::vector<std::string> lacking;
  for (const auto& entry : fs::recursive_directory_iterator(folder_)) {
    const std::string name = entry.path().filename();
    if (name == "LOCK" || name == "EVENTS.log") continue;  // these need not be durable
    const ::ino_t inode = InodeOf(entry.path());
    const ::ino_t parent = InodeOf(entry.path().parent_path());
    for (const DiskCall& call : calls) {
      const bool named =
          call.kind == DiskCallKind::kCreate && call.inode == parent && call.name == name;
      const bool changed = IsChange(call) && call.inode == inode;
      if ((named || changed) && !IsCovered(call, calls)) {
        lacking.push_back((named ? "the name of " : "the content of ") + entry.path().string());
      }
    }
  }
  EXPECT_THAT(lacking, IsEmpty());
}

}  // namespace
}  // namespace beachdb::real_disk_test
