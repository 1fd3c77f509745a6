#include "tree/space_reserve.h"

#include <algorithm>
#include <iterator>
#include <memory>

#include "base/try.h"

namespace beachdb {

// Returns true if another program has created a file with the name of the reserve file. The
// database only allocates space for its reserve file and never writes data to it. A file that does
// not start with zeros therefore cannot be the reserve file.
bool SpaceReserve::IsForeignFile() const {
  const auto kind = fs_.KindOf(path_);
  if (!kind.ok() || *kind == NameKind::kNothing) return false;
  const auto file = fs_.Open(path_, OpenMode::kRead);
  char front[64] = {};
  if (*kind != NameKind::kFile || !file.ok() || !(*file)->ReadAt(0, front).ok()) return true;
  return std::any_of(std::begin(front), std::end(front), [](char byte) { return byte != 0; });
}

void SpaceReserve::Open() {
  MutexLock lock(mu_);
  opened_ = true;
  const auto exists = fs_.Exists(path_);
  if (!exists.ok() || !*exists || IsForeignFile()) return;
  const auto size = fs_.FileSize(path_);
  if (size.ok()) size_ = *size;
}

Status SpaceReserve::Hold(std::uint64_t bytes) {
  MutexLock lock(mu_);
  if (!held()) return GivenUp();
  return Grow(std::max(bytes, TableBytes()));
}

Error SpaceReserve::GivenUp() const {
  return {
      Code::kNoSpace,
      path_ +
          ": the remaining disk space is reserved for deletions; delete data or free disk space"};
}

std::uint64_t SpaceReserve::TableBytes() const {
  std::uint64_t sum = 0;
  for (const auto& [memtable, bytes] : tables_) sum += bytes;
  return sum;
}

void SpaceReserve::NoteTable(std::uint64_t memtable, std::uint64_t bytes) {
  MutexLock lock(mu_);
  tables_[memtable] = bytes;
}

Status SpaceReserve::HoldTable(std::uint64_t memtable, std::uint64_t bytes) {
  MutexLock lock(mu_);
  if (!held()) return GivenUp();
  std::uint64_t& noted = tables_[memtable];
  RETURN_IF_ERROR(Grow(TableBytes() - noted + bytes));
  noted = bytes;
  return OkStatus();
}

void SpaceReserve::ReleaseTables(std::uint64_t flushed, std::uint64_t keep) {
  MutexLock lock(mu_);
  tables_.erase(tables_.begin(), tables_.lower_bound(flushed));
  Shrink(std::max(keep, TableBytes()));
}

Status SpaceReserve::Regain(std::uint64_t bytes) {
  MutexLock lock(mu_);
  RETURN_IF_ERROR(Grow(std::max(bytes, TableBytes())));
  held_.store(true, std::memory_order_release);
  return OkStatus();
}

void SpaceReserve::Refill() {
  MutexLock lock(mu_);
  // Ignore a failure. If the disk is still full, the next write reports that.
  if (opened_) static_cast<void>(Grow(0));
}

bool SpaceReserve::ReleaseSurplus(std::uint64_t keep) {
  MutexLock lock(mu_);
  const std::uint64_t before = size_;
  Shrink(std::max(keep, TableBytes()));
  return size_ < before;
}

bool SpaceReserve::CanAllocate(std::uint64_t bytes) {
  MutexLock lock(mu_);
  // Any error counts as a lack of space. The file that is then created instead reports the cause.
  const bool allocated = Allocate(bytes).ok();
  if (size_ > 0) Remove();
  return allocated;
}

Status SpaceReserve::Grow(std::uint64_t bytes) { return Allocate(std::max(bytes, minimum())); }

Status SpaceReserve::Allocate(std::uint64_t bytes) {
  // Grow the reserve file if it is too small. If another program has created a file with the same
  // name, leave that file alone and report success. Writes then continue without reserved disk
  // space.
  if (size_ < bytes && (size_ > 0 || !IsForeignFile())) {
    ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                     fs_.Open(path_, size_ == 0 ? OpenMode::kReplace : OpenMode::kReadWrite));
    if (Status allocated = file->Allocate(bytes); !allocated.ok()) {
      // The failed attempt to grow the file may have allocated all remaining disk space. Truncate
      // the file to free that space again.
      static_cast<void>(file->Truncate(size_));
      if (size_ == 0) Remove();
      return allocated;
    }
    size_ = bytes;
  }
  return OkStatus();
}

bool SpaceReserve::GiveUp() {
  MutexLock lock(mu_);
  held_.store(false, std::memory_order_release);
  if (size_ == 0) return false;
  Remove();
  return size_ == 0;
}

void SpaceReserve::Trim() {
  MutexLock lock(mu_);
  Shrink(0);
}

// Shrinks the reserve file to `bytes`, but not below its minimum size. Errors are ignored, because
// a file that is too large only wastes space.
void SpaceReserve::Shrink(std::uint64_t bytes) {
  const std::uint64_t least = std::max(bytes, minimum());
  if (size_ <= least) return;
  if (least == 0) return Remove();
  const auto file = fs_.Open(path_, OpenMode::kReadWrite);
  if (file.ok() && (*file)->Truncate(least).ok()) size_ = least;
}

void SpaceReserve::Remove() {
  // If the removal fails, keep size_ unchanged, so that the file is reused when the reserve is next
  // needed.
  if (const Status removed = fs_.RemoveFile(path_); !removed.ok()) return;
  size_ = 0;
}

}  // namespace beachdb
