#include "raft_store/spare_files.h"

#include "base/check.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "raft_store/raft_files.h"

namespace beachdb::cluster {
namespace {

constexpr std::size_t kSparesWhileBusy = 16;
// The log counts as busy for this long after it has started a file.
constexpr std::uint64_t kLogBusyNanos = 10'000'000'000;

Status FillWithZeros(File& file, std::uint64_t size) {
  RETURN_IF_ERROR(file.Allocate(size));
  RETURN_IF_ERROR(file.WriteZeros(0, size));
  // Durability does not depend on this sync. It keeps the zeros out of the log's own next sync.
  return file.Sync();
}

}  // namespace

Status SpareFiles::Load() {
  FileSystem& fs = environment_.file_system();
  ASSIGN_OR_RETURN(const auto numbers, ListRaftFiles(fs, directory_, kRaftSpareSuffix));
  for (const std::uint64_t number : numbers) {
    const std::string path = RaftFilePath(directory_, number, kRaftSpareSuffix);
    ASSIGN_OR_RETURN(const std::uint64_t size, fs.FileSize(path));
    Add({path, size});
    const MutexLock lock(mu_);
    last_number_ = number;
  }
  return Trim(1);
}

Status SpareFiles::Reserve(std::uint64_t size) {
  if (next_ && next_->size >= size) return OkStatus();
  if (!next_) {
    const MutexLock lock(mu_);
    has_next_ = !usual_.empty();
    if (has_next_) {
      next_ = std::move(usual_.back());
      usual_.pop_back();
    }
  }
  if (!next_) {
    ASSIGN_OR_RETURN(next_, Create());
    const MutexLock lock(mu_);
    has_next_ = true;
  }
  if (next_->size >= size) return OkStatus();

  ASSIGN_OR_RETURN(const auto file,
                   environment_.file_system().Open(next_->path, OpenMode::kReadWrite));
  if (Status grown = file->Allocate(size); !grown.ok()) {
    // A failed allocation can keep a part of the space, which the database may need.
    RETURN_IF_ERROR(file->Truncate(next_->size));
    return grown;
  }
  next_->size = size;
  return OkStatus();
}

SpareFiles::Spare SpareFiles::Take() {
  CHECK(next_.has_value());
  const std::uint64_t now = environment_.clock().MonotonicNanos();
  const MutexLock lock(mu_);
  has_next_ = false;
  busy_until_nanos_ = now + kLogBusyNanos;
  return *std::exchange(next_, std::nullopt);
}

Status SpareFiles::Retire(const std::string& path) {
  FileSystem& fs = environment_.file_system();
  ASSIGN_OR_RETURN(const std::uint64_t size, fs.FileSize(path));
  const std::string spare = NewPath();
  // FAILPOINT: raft_retire_rename
  RETURN_IF_ERROR(Step("raft_retire_rename", [&] { return fs.Rename(path, spare); }));
  // FAILPOINT: raft_retire_sync
  RETURN_IF_ERROR(SyncStep("raft_retire_sync", [&] { return fs.SyncDirectory(directory_); }));
  Add({spare, size});
  {
    const MutexLock lock(mu_);
    if (maintained_) return OkStatus();
  }
  return Trim(1);
}

Status SpareFiles::Maintain() {
  const std::uint64_t now = environment_.clock().MonotonicNanos();
  std::size_t keep = 1;
  {
    const MutexLock lock(mu_);
    maintained_ = true;
    if (now < busy_until_nanos_) keep = kSparesWhileBusy;
  }
  RETURN_IF_ERROR(Trim(keep));
  {
    const MutexLock lock(mu_);
    if (has_next_ || !usual_.empty()) return OkStatus();
  }
  ASSIGN_OR_RETURN(Spare spare, Create());
  Add(std::move(spare));
  return OkStatus();
}

std::string SpareFiles::NewPath() {
  const MutexLock lock(mu_);
  return RaftFilePath(directory_, ++last_number_, kRaftSpareSuffix);
}

Result<SpareFiles::Spare> SpareFiles::Create() {
  FileSystem& fs = environment_.file_system();
  const std::string path = NewPath();
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kCreate));
  if (const Status filled = FillWithZeros(*file, file_bytes_); !filled.ok()) {
    RETURN_IF_ERROR(fs.RemoveFile(path));
    return filled.error();
  }
  return Spare{path, file_bytes_};
}

void SpareFiles::Add(Spare spare) {
  const MutexLock lock(mu_);
  (spare.size == file_bytes_ ? usual_ : unusual_).push_back(std::move(spare));
}

Status SpareFiles::Trim(std::size_t keep) {
  FileSystem& fs = environment_.file_system();
  for (;;) {
    std::string path;
    {
      const MutexLock lock(mu_);
      if (unusual_.empty() && usual_.size() + (has_next_ ? 1 : 0) <= keep) return OkStatus();
      std::vector<Spare>& from = unusual_.empty() ? usual_ : unusual_;
      path = std::move(from.back().path);
      from.pop_back();
    }
    RETURN_IF_ERROR(fs.RemoveFile(path));
  }
}

}  // namespace beachdb::cluster
