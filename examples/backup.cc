// Shows how to create incremental backups of an open database, restore one, and prune old ones. The
// example leaves its database in ./diary, the backups in ./diary-backups, and the restored database
// in ./diary-of-monday.
#include "beachdb/backup.h"

#include <cstdio>
#include <string>

#include "beachdb/db.h"

namespace {

using beachdb::Code;
using beachdb::Db;
using beachdb::Error;
using beachdb::Status;

constexpr const char* kBackups = "diary-backups";

Status BackUp(Db& db, const char* day) {
  auto made = beachdb::CreateBackup(db, kBackups);
  if (!made.ok()) return made.error();
  std::printf("%s: backup %llu, %llu files, %llu of them new\n", day,
              static_cast<unsigned long long>(made->id),
              static_cast<unsigned long long>(made->files),
              static_cast<unsigned long long>(made->new_files));
  return beachdb::OkStatus();
}

Status KeepADiary() {
  auto db = Db::Open("diary");
  if (!db.ok()) return db.error();
  // The first backup copies all files.
  if (auto put = db->Put("monday", "found a conch"); !put.ok()) return put;
  if (auto backup = BackUp(*db, "monday"); !backup.ok()) return backup;
  // The second backup shares the unchanged files with the first.
  if (auto put = db->Put("tuesday", "lost the conch"); !put.ok()) return put;
  if (auto backup = BackUp(*db, "tuesday"); !backup.ok()) return backup;

  // Delete a key by mistake, and close the database. A restore needs only the repository.
  if (auto deleted = db->Delete("monday"); !deleted.ok()) return deleted;
  if (auto closed = db->Close(); !closed.ok()) return closed;
  const Status restored = beachdb::RestoreBackup(kBackups, 1, "diary-of-monday");
  if (!restored.ok()) return restored;
  auto monday = Db::Open("diary-of-monday");
  if (!monday.ok()) return monday.error();
  auto entry = monday->Get("monday");
  if (!entry.ok()) return entry.error();
  std::printf("restored: %s\n", entry->value_or("nothing").c_str());
  if (*entry != "found a conch") return Error(Code::kConflict, "that was not in the diary");

  // Verify all backups, and then remove all but the newest.
  auto report = beachdb::VerifyBackups(kBackups);
  if (!report.ok()) return report.error();
  for (const std::string& problem : report->problems) std::printf("damaged: %s\n", problem.c_str());
  auto pruned = beachdb::PruneBackups(kBackups, 1);
  if (!pruned.ok()) return pruned.error();
  std::printf("%zu problems; pruned %zu backup, kept %llu\n", report->problems.size(),
              pruned->removed.size(), static_cast<unsigned long long>(pruned->kept));
  return monday->Close();
}

}  // namespace

int main() {
  const Status status = KeepADiary();
  if (!status.ok()) std::fprintf(stderr, "%s\n", status.ToString().c_str());
  return status.ok() ? 0 : 1;
}
