// Wraps another file system and injects failures into its calls, for tests.
//
//   FaultFileSystem fs(PosixFileSystem());
//   // Fail one sync of a WAL file.
//   fs.Inject({.ops = {FileOp::kSync}, .name = ".wal", .times = 1});
//   // Tear the fourth write to a MANIFEST.
//   fs.Inject({.ops = {FileOp::kWrite}, .name = "MANIFEST", .skip = 3, .times = 1,
//              .partial_bytes = 100});
//   // Make one table unreadable.
//   fs.Inject({.ops = {FileOp::kRead}, .name = "000007.sst"});
//   // Report a full disk after another 1 MiB, until AddSpace is called.
//   fs.LimitSpace(1 << 20);
//   // Simulate a process crash after n more changes.
//   fs.FreezeAfter(n);
//
// A Fault selects the calls that fail. A failed call does not reach the wrapped file system, except
// that a write can store its first `partial_bytes` bytes. Faults are checked in the order of
// injection, and the first one that applies is used.
//
// There are two limitations. First, writes through a memory mapping (File::Map) bypass this class,
// so they continue despite a fault or a call to Freeze. Inject a kMap fault to prevent mappings.
// Second, unsynced data is never lost. Everything written before a Freeze is there when the
// directory is reopened, so Freeze simulates a process crash but not a power cut.
//
// This class is thread-safe. It must outlive its files and locks, and `base` must outlive it.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "io/file_system.h"

namespace beachdb {

enum class FileOp : std::uint8_t {
  // The operations from kRead through kMap correspond to methods of File.
  kRead,
  kWrite,
  kSync,
  kAllocate,
  kTruncate,
  kSize,  // covers both File::Size and FileSystem::FileSize
  kMap,
  // The remaining operations are methods of FileSystem.
  kOpen,
  kList,
  kExists,
  kCreateDirectory,
  kSyncDirectory,
  kRename,
  kRemove,
  kLink,
  kLock,
  kFreeSpace,
};
inline constexpr std::size_t kFileOpCount = static_cast<std::size_t>(FileOp::kFreeSpace) + 1;

// Returns the name of `op` for test messages, such as "write" or "sync".
std::string_view FileOpName(FileOp op);

// Describes one file system call and its arguments.
struct FileCall {
  FileOp op;
  std::string path;
  std::string target;        // the new path, for kRename and kLink
  std::uint64_t offset = 0;  // the start of the byte range, for kRead, kWrite and a partial kSync
  // For kRead, kWrite and a partial kSync, this is the length of the byte range. For kAllocate,
  // kTruncate and kMap, it is the requested size.
  std::uint64_t size = 0;
  // True if FaultFileSystem injected a failure into the call. The flag stays false if the wrapped
  // file system itself returned an error.
  bool failed = false;

  // Returns a description without directory names, such as "write 000007.sst 4096+8192" or "rename
  // CURRENT.tmp CURRENT".
  std::string ToString() const;
};

// Describes which calls fail, and how they fail.
struct Fault {
  static constexpr std::uint64_t kAlways = std::numeric_limits<std::uint64_t>::max();

  std::vector<FileOp> ops;  // the operations to match; empty matches all
  // The fault applies only to files whose name (the last component of the path) contains this
  // string. For Rename and Link, either the old or the new name may match. An empty string matches
  // every file.
  std::string name;
  std::uint64_t skip = 0;         // number of matching calls that succeed before the first failure
  std::uint64_t times = kAlways;  // number of matching calls that fail after the skipped ones
  Code code = Code::kIoError;     // the error code to return; kNoSpace simulates a full disk
  std::size_t partial_bytes = 0;  // number of bytes that a failing write still stores
  // If true, the fault makes a read return only `partial_bytes` bytes instead of an error, as if
  // the file ended there.
  bool short_read = false;
  // A callback that runs for each failed call, with no lock held. Tests use it to simulate how a
  // failed sync affects the page cache (see SimDisk::DropDirty).
  std::function<void(const FileCall&)> then;
};

class FaultFileSystem final : public FileSystem {
 public:
  explicit FaultFileSystem(FileSystem& base) : base_(base), origin_(*this) {}

  // Inject adds a fault and returns an ID that can be passed to Remove.
  using FaultId = std::uint64_t;
  FaultId Inject(Fault fault) EXCLUDES(mu_);
  // Sets the default for Fault::then, the callback that runs after an injected failure. The default
  // applies to faults that are injected after this call and have no callback of their own.
  void ByDefault(std::function<void(const FileCall&)> then) EXCLUDES(mu_);
  // Calls `hook` before each call that changes or syncs something. The hook may block, which makes
  // the call hang.
  void BeforeChanges(std::function<void(const FileCall&)> hook) EXCLUDES(mu_);
  void Remove(FaultId id) EXCLUDES(mu_);
  // Restores normal operation. It removes all injected faults, and undoes Freeze and LimitSpace.
  void Heal() EXCLUDES(mu_);

  // Freeze and FreezeAfter simulate a process crash. They make every call that modifies a file or
  // directory fail with kIoError, so the wrapped file system stays as the crash would leave it.
  // Reads still succeed. Freeze takes effect immediately, and FreezeAfter allows `changes` more
  // modifying calls first.
  void Freeze() EXCLUDES(mu_) { FreezeAfter(0); }
  void FreezeAfter(std::uint64_t changes) EXCLUDES(mu_);
  bool frozen() const EXCLUDES(mu_);

  // Simulates a disk with `bytes` of free space, which FreeSpace then reports. Writes and
  // allocations that extend a file use up space, and removals and truncations free it. A write that
  // does not fit stores the part that fits and fails with kNoSpace.
  void LimitSpace(std::uint64_t bytes) EXCLUDES(mu_);
  void AddSpace(std::uint64_t bytes) EXCLUDES(mu_);  // REQUIRES: a space limit is set
  // Makes each file take a whole number of blocks of `bytes` from that space. The default is 1.
  void SetBlockSize(std::uint64_t bytes) EXCLUDES(mu_);
  // Sets the size that TotalSpace reports, which limits nothing. The default is 0, for unknown.
  void SetTotalSpace(std::uint64_t bytes) EXCLUDES(mu_);

  // Returns the number of calls of type `op` so far. Failed calls are counted too, and they also
  // appear in the list that StopRecording returns.
  std::uint64_t Count(FileOp op) const EXCLUDES(mu_);
  // Returns the number of calls so far that tried to modify a file or a directory.
  std::uint64_t ChangeCount() const EXCLUDES(mu_);
  // Returns the number of calls that failed because of an injected fault, Freeze or LimitSpace.
  std::uint64_t FaultCount() const EXCLUDES(mu_);
  // StartRecording begins a new log of all file system calls, and discards any earlier log.
  // StopRecording ends the log and returns the calls in order.
  void StartRecording() EXCLUDES(mu_);
  std::vector<FileCall> StopRecording() EXCLUDES(mu_);

  Result<std::shared_ptr<FileSystem>> Enter(const std::string& directory) override;
  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode, IoMode io) override;
  Result<std::vector<std::string>> List(const std::string& directory) override;
  Result<bool> Exists(const std::string& path) override;
  Result<NameKind> KindOf(const std::string& path) override;
  Result<bool> HasOtherNames(const std::string& path) override;
  Result<std::uint64_t> FileSize(const std::string& path) override;
  Status CreateDirectory(const std::string& path) override;
  Status RemoveDirectory(const std::string& path) override;
  Status SyncDirectory(const std::string& path) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status RemoveFile(const std::string& path) override;
  Status Link(const std::string& from, const std::string& to) override;
  Status LinkInto(FileSystem& there, const std::string& from, const std::string& to) override;
  Result<std::unique_ptr<FileLock>> Lock(const std::string& path) override;
  Result<std::uint64_t> FreeSpace(const std::string& path) override;
  Result<std::uint64_t> TotalSpace(const std::string& path) override;
  std::size_t OpenFilesMax() const override { return base_.OpenFilesMax(); }

 private:
  friend class FaultFile;

  // Constructs the FaultFileSystem that the method Enter returns. The new object forwards calls to
  // `entered`, but shares the injected faults, the counters and the call log with `origin`.
  FaultFileSystem(FaultFileSystem& origin, std::shared_ptr<FileSystem> entered)
      : entered_(std::move(entered)), base_(*entered_), origin_(origin.origin_) {}

  enum class Effect : std::uint8_t { kReads, kChanges };
  struct Active {
    FaultId id;
    Fault fault;
  };

  // Counts and logs `call`, and decides whether it should fail. Returns OK if the call may proceed,
  // and otherwise the error to inject. If an injected Fault caused the error and `fault` is not
  // null, that Fault is copied to `*fault`.
  Status Admit(FileCall call, Effect effect, Fault* fault = nullptr) EXCLUDES(mu_);
  Status Judge(const FileCall& call, Effect effect, Fault* hit) REQUIRES(mu_);

  // Returns the space that a file of `size` bytes takes.
  std::uint64_t SpaceOf(std::uint64_t size) const EXCLUDES(mu_);
  // Takes up to `bytes` from the simulated free space, and returns the number of bytes taken.
  // Returns `bytes` if no space limit is set.
  std::uint64_t TakeSpace(std::uint64_t bytes) EXCLUDES(mu_);
  void GiveSpace(std::uint64_t bytes) EXCLUDES(mu_);
  Error NoSpaceError(const FileCall& call) EXCLUDES(mu_);

  // Owns the wrapped file system if this object was created by the method Enter. Otherwise the
  // pointer is null.
  const std::shared_ptr<FileSystem> entered_;
  FileSystem& base_;
  FaultFileSystem& origin_;
  mutable Mutex mu_;
  std::vector<Active> faults_ GUARDED_BY(mu_);
  FaultId next_id_ GUARDED_BY(mu_) = 1;
  std::function<void(const FileCall&)> then_ GUARDED_BY(mu_);  // the default for Fault::then
  std::function<void(const FileCall&)> before_changes_ GUARDED_BY(mu_);
  // The number of modifying calls that may still succeed before the simulated crash (see
  // FreezeAfter). After that, every modifying call fails. The value is nullopt if no crash has been
  // requested.
  std::optional<std::uint64_t> changes_left_ GUARDED_BY(mu_);
  std::optional<std::uint64_t> space_left_ GUARDED_BY(mu_);
  std::uint64_t total_space_ GUARDED_BY(mu_) = 0;
  std::uint64_t block_size_ GUARDED_BY(mu_) = 1;
  std::array<std::uint64_t, kFileOpCount> counts_ GUARDED_BY(mu_){};
  std::uint64_t change_count_ GUARDED_BY(mu_) = 0;
  std::uint64_t fault_count_ GUARDED_BY(mu_) = 0;
  bool recording_ GUARDED_BY(mu_) = false;
  std::vector<FileCall> calls_ GUARDED_BY(mu_);
};

}  // namespace beachdb
