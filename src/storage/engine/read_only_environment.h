// The environment of a database that is opened read-only. It uses the normal clock and threads, but
// its file system rejects all modifications, so that no code path can write to a directory that
// another process owns.
//
// WAL files are copied into memory before they are read (HoldLog), because the writer may append to
// one, or recycle it by giving it a new name, a new header and new records. Tables never change,
// but the writer may delete them, so all of them are kept open (HoldTable), even if they are never
// read. Tables may use up to a quarter of the process's file descriptor limit. Any further tables
// are memory-mapped instead.
//
// Thread safety: thread-safe.
//
// Lifetime: `base` must outlive this object.
//
// Errors: a call that would modify a file returns kInvalidArgument.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "io/environment_over.h"
#include "io/file_system.h"
#include "tree/open_tables.h"

namespace beachdb {

class ReadOnlyFileSystem final : public FileSystem {
 public:
  explicit ReadOnlyFileSystem(std::shared_ptr<FileSystem> base) : base_(std::move(base)) {}

  enum class LogState : std::uint8_t {
    kHeld,      // The WAL file was copied, and Open(path) now reads the copy.
    kUnused,    // The WAL file was still being created, and had no records when HoldLog was called.
    kObsolete,  // The WAL file was deleted, renamed or recycled while HoldLog was copying it.
  };
  // Copies the WAL file at `path` into memory, and returns the outcome. Records are copied from
  // newest to oldest. The staging area, which buffers the newest records (wal/log_stage.h), comes
  // first, and the rest of the file is then copied backward. When a record is copied, all older
  // records have already been written, so concurrent appends cannot leave a gap in the copy.
  Result<LogState> HoldLog(const std::string& path, std::uint64_t number);
  // Returns the memory used by the copies of WAL files, in bytes.
  std::uint64_t held_bytes() const;
  void DropLogs();
  // Opens the table at `path` and keeps it open. Later calls to Open(path) succeed even if the file
  // is deleted, and do not use another file descriptor.
  Status HoldTable(const std::string& path, IoMode io);
  bool HoldsTable(const std::string& path) const;
  // Undoes HoldTable. The file is closed once the results of Open(path) have been destroyed too.
  void ReleaseTable(const std::string& path);

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode, IoMode io) override;
  void ReadMany(std::span<ReadRequest> requests) override;
  Result<std::vector<std::string>> List(const std::string& directory) override {
    return base_->List(directory);
  }
  Result<bool> Exists(const std::string& path) override { return base_->Exists(path); }
  Result<NameKind> KindOf(const std::string& path) override { return base_->KindOf(path); }
  Result<std::uint64_t> FileSize(const std::string& path) override { return base_->FileSize(path); }
  Result<std::optional<std::uint64_t>> ChangeTime(const std::string& directory) override {
    return base_->ChangeTime(directory);
  }
  Result<std::uint64_t> FreeSpace(const std::string& path) override {
    return base_->FreeSpace(path);
  }
  Status CreateDirectory(const std::string& path) override { return Refuse(path); }
  Status SyncDirectory(const std::string& path) override { return Refuse(path); }
  Status Rename(const std::string& from, const std::string& /*to*/) override {
    return Refuse(from);
  }
  Status RemoveFile(const std::string& path) override { return Refuse(path); }
  Status Link(const std::string& from, const std::string& /*to*/) override { return Refuse(from); }
  Result<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    return Refuse(path).error();
  }

 private:
  class HeldFile;
  struct Held {
    std::string bytes;
    // The size of the WAL file. The part of the file that was not copied into `bytes` holds only
    // zeros.
    std::uint64_t size = 0;
  };

  class HeldTable;
  struct OpenTable {
    // Counts this file against the process-wide limit on open tables.
    std::shared_ptr<OpenTables::Permit> place;
    std::unique_ptr<File> file;
  };

  static Status Refuse(const std::string& path);

  const std::shared_ptr<FileSystem> base_;
  mutable Mutex mu_;  // never held during I/O
  std::map<std::string, std::shared_ptr<const OpenTable>> tables_ GUARDED_BY(mu_);
  std::map<std::string, std::shared_ptr<const Held>> held_ GUARDED_BY(mu_);
};

class ReadOnlyEnvironment final : public EnvironmentOver<ReadOnlyFileSystem> {
 public:
  // `entered` is the file system of `base`, bound to the database directory.
  ReadOnlyEnvironment(Environment& base, std::shared_ptr<FileSystem> entered)
      : EnvironmentOver(base, std::move(entered)) {}

  // Returns a non-owning pointer to the file system, which is valid while this object exists.
  std::shared_ptr<FileSystem> view() { return {std::shared_ptr<void>(), &files()}; }
};

}  // namespace beachdb
