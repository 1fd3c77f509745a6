// The world of a database that is opened read-only: the same clock and threads, and files that
// cannot be changed, so that no code path writes into a directory that is somebody else's.
//
// Logs that are to be read are copied into memory first (HoldLog), because their writer may go on
// appending to one, or recycle it: give it a new name, then a new header, then new records. Tables
// do not change, but their writer removes them, so all are kept open (HoldTable), whether anybody
// reads them or not. A quarter of the files that the process may have open is theirs; those beyond
// are mapped instead.
//
// Thread safety: all calls but HoldLog, HoldTable and DropLogs. Lifetime: `base` outlives it.
// Errors: kInvalidArgument of a call that would change something.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "io/environment_over.h"
#include "io/file_system.h"
#include "tree/open_tables.h"

namespace beachdb {

class ReadOnlyFileSystem final : public FileSystem {
 public:
  explicit ReadOnlyFileSystem(std::shared_ptr<FileSystem> base) : base_(std::move(base)) {}

  enum class LogState : std::uint8_t {
    kHeld,      // Open(path) reads the copy from here on
    kUnused,    // it was just being made: there was no record in it when the call began
    kObsolete,  // it lost its name, or was recycled meanwhile
  };
  // Copies from the end to the beginning, but the stage (wal/log_stage.h) first of all. So a record
  // that is in the copy was written before all that lies in front of it was copied: what the copy
  // holds has no gap that the log had not.
  Result<LogState> HoldLog(const std::string& path, std::uint64_t number);
  // Bytes of memory that the copies take.
  std::uint64_t held_bytes() const;
  void DropLogs() { held_.clear(); }
  // From here on Open(path) works, and takes no descriptor, whatever becomes of the name.
  Status HoldTable(const std::string& path, IoMode io);

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode, IoMode io) override;
  void ReadMany(std::span<ReadRequest> requests) override;
  Result<std::vector<std::string>> List(const std::string& directory) override {
    return base_->List(directory);
  }
  Result<bool> Exists(const std::string& path) override { return base_->Exists(path); }
  Result<NameKind> KindOf(const std::string& path) override { return base_->KindOf(path); }
  Result<std::uint64_t> FileSize(const std::string& path) override { return base_->FileSize(path); }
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
    std::uint64_t size = 0;  // of the file; behind `bytes` there are only zeros
  };

  class HeldTable;
  struct OpenTable {
    std::shared_ptr<OpenTables::Permit> place;  // of its descriptor
    std::unique_ptr<File> file;
  };

  static Status Refuse(const std::string& path);

  const std::shared_ptr<FileSystem> base_;
  std::map<std::string, std::shared_ptr<const OpenTable>> tables_;
  std::map<std::string, std::shared_ptr<const Held>> held_;
};

class ReadOnlyEnvironment final : public EnvironmentOver<ReadOnlyFileSystem> {
 public:
  // `entered`: the file system of `base`, staying in the directory that is read.
  ReadOnlyEnvironment(Environment& base, std::shared_ptr<FileSystem> entered)
      : EnvironmentOver(base, std::move(entered)) {}

  // Its file system, which lives as long as this.
  std::shared_ptr<FileSystem> view() { return {std::shared_ptr<void>(), &files()}; }
};

}  // namespace beachdb
