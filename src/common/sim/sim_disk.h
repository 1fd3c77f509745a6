// An in-memory file system that records every operation in a journal, so that a test can afterwards
// simulate a power cut at any point:
//
//   SimDisk disk;
//   ... run a workload on the disk ...
//   const DiskJournal journal = disk.TakeJournal();
//   DiskHistory history(journal);
//   history.AdvanceTo(17);  // cut the power after the first 17 events
//   SimDisk after(history.Cut({DataFate::kSectors, NameFate::kPrefix}, seed));
//
// One run is enough for all cut points, so the workload is never stopped or repeated.
//
// Reads see every write immediately, as with a page cache. IoMode::kDirect enforces alignment but
// is otherwise the same, because bypassing the page cache does not make data durable. Stores
// through a mapping are detected page by page at the next call. To simulate failing calls or a full
// disk, wrap this class in a FaultFileSystem (sim/fault_file_system.h).
//
// Under a SimScheduler, each call can switch threads. A sync can also switch between its start and
// its end, and does not cover the writes made in between.
//
// Paths must be absolute, and a rename must stay within one directory. A later mapping of a file
// cannot be larger than its first mapping.
//
// All methods are thread-safe, but stores through a mapping must not run concurrently with them.
// Simulated threads always meet that condition. The disk must outlive its files and locks.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "io/file_system.h"
#include "sim/disk_journal.h"
#include "sim/power_cut.h"

namespace beachdb {

class SimDisk final : public FileSystem {
 public:
  SimDisk() : SimDisk(DiskImage()) {}
  // Creates a disk whose contents are `image`, all of it durable.
  explicit SimDisk(const DiskImage& image);
  ~SimDisk() override;

  // Adds a marker event to the journal and returns the marker's index. A test can compare this
  // index with the journal index of a simulated power cut. If the power cut's index is less than or
  // equal to the marker's index, the power failed before this call.
  std::uint64_t Mark() EXCLUDES(mu_);
  std::uint64_t event_count() const EXCLUDES(mu_);
  // Returns the journal of all operations so far. The journal is moved out, so the disk must not be
  // used afterwards.
  DiskJournal TakeJournal() EXCLUDES(mu_);

  // Simulates a power cut and a restart now. REQUIRES: no file is open and no lock is held.
  void CutPower(const CutPolicy& policy, std::uint64_t seed) EXCLUDES(mu_);
  // DropDirty simulates a failed sync, after which the file's unsynced writes are never written to
  // the disk. With kStays, the unsynced data stays in the simulated page cache, so reads still
  // return it. With kGone, reads return only the durable contents.
  enum class Dropped : std::uint8_t { kStays, kGone };
  void DropDirty(const std::string& path, Dropped how) EXCLUDES(mu_);

  // Sets a function that runs between the start and the end of every sync, with no lock held. It
  // may sleep to make the sync slow. If it returns an error, the sync fails and makes nothing
  // durable. REQUIRES: no other thread uses the disk yet.
  void DuringSync(std::function<Status()> wait) { during_sync_ = std::move(wait); }

  // These methods let tests inspect and corrupt files. They never switch threads, and the contents
  // that SetContents writes are durable immediately.
  std::string Contents(const std::string& path) const EXCLUDES(mu_);
  void SetContents(const std::string& path, std::string_view bytes) EXCLUDES(mu_);
  bool Has(const std::string& path) const EXCLUDES(mu_);

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode,
                                     IoMode io = IoMode::kBuffered) override;
  Result<std::vector<std::string>> List(const std::string& directory) override;
  Result<bool> Exists(const std::string& path) override;
  Result<NameKind> KindOf(const std::string& path) override;
  Result<std::uint64_t> FileSize(const std::string& path) override;
  Status CreateDirectory(const std::string& path) override;
  Status RemoveDirectory(const std::string& path) override;
  Status SyncDirectory(const std::string& path) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status RemoveFile(const std::string& path) override;
  Status Link(const std::string& from, const std::string& to) override;
  Result<std::unique_ptr<FileLock>> Lock(const std::string& path) override;
  Result<std::uint64_t> FreeSpace(const std::string& path) override;

 private:
  friend class SimFile;
  friend class SimLock;
  class Inode;
  using InodeRef = std::shared_ptr<Inode>;

  void Load(const DiskImage& image) REQUIRES(mu_);
  InodeRef Find(const std::string& path) const REQUIRES(mu_);
  bool IsDirectory(const std::string& path) const REQUIRES(mu_);
  Status RenameDirectory(const std::string& from, const std::string& to) REQUIRES(mu_);
  Status CheckParent(const std::string& operation, const std::string& path) const REQUIRES(mu_);
  // Appends `event` to the journal and returns the event's index. Any new writes through memory
  // mappings are appended first, so that the journal has all events in the right order.
  std::uint64_t Note(DiskEvent event) REQUIRES(mu_);
  void NoticeMappedStores() REQUIRES(mu_);
  void NoticeMappedStores(Inode& inode) REQUIRES(mu_);

  // The following methods implement the operations of SimFile, the File type of this disk.
  std::size_t Read(Inode& inode, std::uint64_t offset, std::span<char> out) EXCLUDES(mu_);
  void Write(Inode& inode, const std::string& path, std::uint64_t offset, std::string_view data)
      EXCLUDES(mu_);
  void Resize(Inode& inode, const std::string& path, std::uint64_t size) EXCLUDES(mu_);
  std::uint64_t SizeOf(Inode& inode) EXCLUDES(mu_);
  Result<std::span<char>> Map(const InodeRef& inode, const std::string& path, std::uint64_t size)
      EXCLUDES(mu_);
  // Syncs [offset, offset + size), or the whole file if `size` is 0.
  Status SyncData(Inode& inode, const std::string& path, std::uint64_t offset, std::uint64_t size)
      EXCLUDES(mu_);
  void Unlock(const std::string& path) EXCLUDES(mu_);

  std::function<Status()> during_sync_;
  mutable Mutex mu_;
  std::map<std::string, InodeRef> files_ GUARDED_BY(mu_);
  std::set<std::string> directories_ GUARDED_BY(mu_);
  std::set<std::string> locked_ GUARDED_BY(mu_);
  std::vector<std::weak_ptr<Inode>> mapped_ GUARDED_BY(mu_);
  std::uint32_t next_file_ GUARDED_BY(mu_) = 0;
  DiskJournal journal_ GUARDED_BY(mu_);
};

}  // namespace beachdb
