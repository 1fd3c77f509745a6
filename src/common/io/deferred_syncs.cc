#include "io/deferred_syncs.h"

#include <atomic>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/try.h"

namespace beachdb {
namespace {

// The directories whose syncs are deferred.
class Deferrals {
 public:
  using Flag = std::shared_ptr<std::atomic<bool>>;  // is true until the deferral ends

  void Begin(const std::string& directory) {
    const MutexLock lock(mu_);
    flags_[directory] = std::make_shared<std::atomic<bool>>(true);
  }
  void End(const std::string& directory) {
    const MutexLock lock(mu_);
    *flags_.extract(directory).mapped() = false;
  }
  // Returns null unless the syncs of `path` are deferred.
  Flag Find(const std::string& path) {
    const MutexLock lock(mu_);
    for (const auto& [directory, flag] : flags_) {
      if (path == directory || path.starts_with(directory + "/")) return flag;
    }
    return nullptr;
  }

 private:
  Mutex mu_;
  std::map<std::string, Flag> flags_ GUARDED_BY(mu_);
};

class DeferringFile final : public File {
 public:
  DeferringFile(std::unique_ptr<File> base, Deferrals::Flag defers)
      : File(base->path()), base_(std::move(base)), defers_(std::move(defers)) {}

  Status Sync() override { return *defers_ ? OkStatus() : base_->Sync(); }
  Status SyncRange(std::uint64_t offset, std::uint64_t size) override {
    return *defers_ ? OkStatus() : base_->SyncRange(offset, size);
  }

  Result<std::size_t> ReadAt(std::uint64_t offset, std::span<char> out) override {
    return base_->ReadAt(offset, out);
  }
  Status WriteAt(std::uint64_t offset, std::string_view data) override {
    return base_->WriteAt(offset, data);
  }
  Status WriteZeros(std::uint64_t offset, std::uint64_t size) override {
    return base_->WriteZeros(offset, size);
  }
  Status StartWriteback(std::uint64_t offset, std::uint64_t size) override {
    return base_->StartWriteback(offset, size);
  }
  Status Allocate(std::uint64_t size) override { return base_->Allocate(size); }
  Status Truncate(std::uint64_t size) override { return base_->Truncate(size); }
  Result<std::uint64_t> Size() override { return base_->Size(); }
  bool IsUnlinked() override { return base_->IsUnlinked(); }
  Result<std::span<char>> Map(std::uint64_t size) override { return base_->Map(size); }
  void Prefetch(std::uint64_t offset, std::uint64_t size) override {
    base_->Prefetch(offset, size);
  }
  std::size_t alignment() const override { return base_->alignment(); }

 private:
  const std::unique_ptr<File> base_;
  const Deferrals::Flag defers_;
};

class DeferringFileSystem final : public FileSystem {
 public:
  using Path = const std::string&;

  DeferringFileSystem(std::shared_ptr<FileSystem> base, Deferrals& deferrals)
      : base_(std::move(base)), deferrals_(deferrals) {}

  Result<std::shared_ptr<FileSystem>> Enter(Path directory) override {
    ASSIGN_OR_RETURN(std::shared_ptr<FileSystem> view, base_->Enter(directory));
    return std::shared_ptr<FileSystem>(
        std::make_shared<DeferringFileSystem>(std::move(view), deferrals_));
  }
  // Only a file that is written during a deferral is wrapped, so the others cost nothing more.
  Result<std::unique_ptr<File>> Open(Path path, OpenMode mode, IoMode io) override {
    ASSIGN_OR_RETURN(std::unique_ptr<File> file, base_->Open(path, mode, io));
    if (Deferrals::Flag defers = mode == OpenMode::kRead ? nullptr : deferrals_.Find(path))
      file = std::make_unique<DeferringFile>(std::move(file), std::move(defers));
    return file;
  }
  Status SyncDirectory(Path path) override {
    return deferrals_.Find(path) != nullptr ? OkStatus() : base_->SyncDirectory(path);
  }
  Status LinkInto(FileSystem& there, Path from, Path to) override {
    return base_->LinkInto(*static_cast<DeferringFileSystem&>(there).base_, from, to);
  }

  void ReadMany(std::span<ReadRequest> requests) override { base_->ReadMany(requests); }
  Result<std::vector<std::string>> List(Path directory) override { return base_->List(directory); }
  Result<bool> Exists(Path path) override { return base_->Exists(path); }
  Result<NameKind> KindOf(Path path) override { return base_->KindOf(path); }
  Result<bool> HasOtherNames(Path path) override { return base_->HasOtherNames(path); }
  Result<std::uint64_t> FileSize(Path path) override { return base_->FileSize(path); }
  Result<std::optional<std::uint64_t>> ChangeTime(Path directory) override {
    return base_->ChangeTime(directory);
  }
  Result<std::uint64_t> InodeOf(Path path) override { return base_->InodeOf(path); }
  Status CreateDirectory(Path path) override { return base_->CreateDirectory(path); }
  Status RemoveDirectory(Path path) override { return base_->RemoveDirectory(path); }
  Status Rename(Path from, Path to) override { return base_->Rename(from, to); }
  Status RemoveFile(Path path) override { return base_->RemoveFile(path); }
  Status Link(Path from, Path to) override { return base_->Link(from, to); }
  Result<std::unique_ptr<FileLock>> Lock(Path path) override { return base_->Lock(path); }
  Result<std::unique_ptr<FileLock>> LockBeside(Path path) override {
    return base_->LockBeside(path);
  }
  Result<std::uint64_t> FreeSpace(Path path) override { return base_->FreeSpace(path); }
  Result<std::uint64_t> TotalSpace(Path path) override { return base_->TotalSpace(path); }
  std::size_t OpenFilesMax() const override { return base_->OpenFilesMax(); }

 private:
  const std::shared_ptr<FileSystem> base_;
  Deferrals& deferrals_;
};

struct TreeEntry {
  std::string path;
  bool is_directory = false;
};

Status ListTree(FileSystem& fs, const std::string& path, std::vector<TreeEntry>& entries) {
  ASSIGN_OR_RETURN(const NameKind kind, fs.KindOf(path));
  entries.push_back({path, kind == NameKind::kDirectory});
  if (kind != NameKind::kDirectory) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(path));
  const std::string prefix = path + "/";
  for (const std::string& name : names) RETURN_IF_ERROR(ListTree(fs, prefix + name, entries));
  return OkStatus();
}

// Returns null for a hard link, which needs no sync.
Result<std::unique_ptr<File>> OpenToSync(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const bool is_linked, fs.HasOtherNames(path));
  if (is_linked) return std::unique_ptr<File>();
  return fs.Open(path, OpenMode::kRead);
}

// A database in the directory may rename a file meanwhile. The next pass then finds its new name.
Status SyncTree(FileSystem& fs, const std::string& directory,
                const DeferringEnvironment::ForEach& for_each) {
  for (std::atomic<bool> needs_pass = true; needs_pass.exchange(false);) {
    std::vector<TreeEntry> entries;
    RETURN_IF_ERROR(ListTree(fs, directory, entries));
    const auto sync = [&](std::size_t i) -> Status {
      const std::string& path = entries[i].path;
      if (entries[i].is_directory || path == directory) return fs.SyncDirectory(path);
      const Result<std::unique_ptr<File>> file = OpenToSync(fs, path);
      if (file.ok()) return *file == nullptr ? OkStatus() : (*file)->Sync();
      ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
      if (exists) return file.error();
      needs_pass = true;
      return OkStatus();
    };
    RETURN_IF_ERROR(for_each(entries.size(), sync));
  }
  return OkStatus();
}

class EnvironmentWithDeferrals final : public DeferringEnvironment {
 public:
  explicit EnvironmentWithDeferrals(Environment& base)
      : base_(base), files_({std::shared_ptr<void>(), &base.file_system()}, deferrals_) {}

  Status FillDurably(const std::string& directory, const std::function<Status()>& fill,
                     const ForEach& for_each) override {
    deferrals_.Begin(directory);
    const Status filled = fill();
    deferrals_.End(directory);
    RETURN_IF_ERROR(filled);
    return SyncTree(base_.file_system(), directory, for_each);
  }

  FileSystem& file_system() override { return files_; }
  Clock& clock() override { return base_.clock(); }
  Result<std::unique_ptr<Executor>> MakeExecutor(int compaction_threads) override {
    return base_.MakeExecutor(compaction_threads);
  }
  std::uint64_t Seed() override { return base_.Seed(); }

 private:
  Environment& base_;
  Deferrals deferrals_;
  DeferringFileSystem files_;
};

}  // namespace

std::unique_ptr<DeferringEnvironment> DeferringEnvironment::Over(Environment& base) {
  return std::make_unique<EnvironmentWithDeferrals>(base);
}

}  // namespace beachdb
