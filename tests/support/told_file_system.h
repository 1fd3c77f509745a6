// A file system for the reader of a database, with which a test can act between the reader's calls.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/try.h"
#include "io/file_system.h"

namespace beachdb {

// Wraps a file system and invokes a callback before every read operation. Any attempt to modify a
// file fails the test, but a WAL file may be synced. The class is not thread-safe.
class ToldFileSystem final : public FileSystem {
 public:
  ToldFileSystem(FileSystem& base, std::function<void()> before)
      : base_(base), before_(std::move(before)) {}

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode, IoMode io) override {
    before_();
    if (path.find("MANIFEST") != std::string::npos) ++manifests_read_;
    auto file = base_.Open(path, mode, io);
    if (!file.ok()) return file.error();
    return std::unique_ptr<File>(std::make_unique<ToldFile>(std::move(*file), *this));
  }
  Result<std::vector<std::string>> List(const std::string& directory) override {
    before_();
    return base_.List(directory);
  }
  Result<bool> Exists(const std::string& path) override {
    before_();
    return base_.Exists(path);
  }
  Result<std::uint64_t> FileSize(const std::string& path) override {
    before_();
    return base_.FileSize(path);
  }
  // Returns a number that changes with the names in the directory, unless StopTime is in effect.
  Result<std::optional<std::uint64_t>> ChangeTime(const std::string& directory) override {
    before_();
    ASSIGN_OR_RETURN(const std::vector<std::string> names, base_.List(directory));
    if (names != names_ && !time_stopped_) ++change_time_;
    names_ = names;
    return std::optional(change_time_);
  }
  // Makes further changes happen within the same tick of the file system's clock.
  void StopTime() { time_stopped_ = true; }

  // Returns how often a MANIFEST was opened. OpenReadOnly opens it three times, and more often if
  // it has to retry.
  int manifests_read() const { return manifests_read_; }
  std::uint64_t bytes_read() const { return bytes_read_; }
  std::uint64_t open_files() const { return open_files_; }

  Status CreateDirectory(const std::string&) override { return Never(); }
  Status SyncDirectory(const std::string&) override { return Never(); }
  Status Rename(const std::string&, const std::string&) override { return Never(); }
  Status RemoveFile(const std::string&) override { return Never(); }
  Status Link(const std::string&, const std::string&) override { return Never(); }
  Result<std::unique_ptr<FileLock>> Lock(const std::string&) override { return Never().error(); }
  Result<std::uint64_t> FreeSpace(const std::string&) override { return Never().error(); }

 private:
  class ToldFile final : public File {
   public:
    ToldFile(std::unique_ptr<File> base, ToldFileSystem& files)
        : File(base->path()), base_(std::move(base)), files_(files) {
      ++files_.open_files_;
    }
    ~ToldFile() override { --files_.open_files_; }
    Result<std::size_t> ReadAt(std::uint64_t offset, std::span<char> out) override {
      files_.before_();
      ASSIGN_OR_RETURN(const std::size_t got, base_->ReadAt(offset, out));
      files_.bytes_read_ += got;
      return got;
    }
    Result<std::uint64_t> Size() override {
      files_.before_();
      return base_->Size();
    }
    void Prefetch(std::uint64_t, std::uint64_t) override {}
    std::size_t alignment() const override { return base_->alignment(); }
    Status WriteAt(std::uint64_t, std::string_view) override { return Never(); }
    Status Sync() override { return path().ends_with(".wal") ? base_->Sync() : Never(); }
    Status Allocate(std::uint64_t) override { return Never(); }
    Status Truncate(std::uint64_t) override { return Never(); }
    Result<std::span<char>> Map(std::uint64_t) override { return Never().error(); }

   private:
    const std::unique_ptr<File> base_;
    ToldFileSystem& files_;
  };

  static Status Never() {
    ADD_FAILURE() << "a reader changes something";
    return Error(Code::kIoError, "a reader changes something");
  }

  FileSystem& base_;
  const std::function<void()> before_;
  int manifests_read_ = 0;
  std::uint64_t bytes_read_ = 0;
  std::uint64_t open_files_ = 0;
  std::vector<std::string> names_;
  std::uint64_t change_time_ = 1;
  bool time_stopped_ = false;
};

}  // namespace beachdb
