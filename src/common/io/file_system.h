// The engine's interface to files. All reads, writes and directory changes go through File and
// FileSystem, so that a simulated disk can replace the real one.
//
// The durability rules are those of POSIX, and ext4 and XFS guarantee at least as much:
//   - Data written with WriteAt or through Map() is visible to all readers at once and survives a
//     process crash. It survives a power cut only after Sync() has succeeded.
//   - Sync() makes the file's data and size durable, like fdatasync(2), but not the file's name.
//   - Open with kCreate, Rename, RemoveFile, Link and CreateDirectory are durable only after
//     SyncDirectory has succeeded for the directory that contains the name.
//   - After Sync() has failed, any earlier write may be lost. Never retry a failed sync.
//
// All FileSystem methods are thread-safe. On a File, ReadAt, WriteAt, Sync and stores through a
// mapping may run concurrently, but Map and Truncate need exclusive access.
//
// ENOSPC and EDQUOT are reported as kNoSpace, and other system errors as kIoError. The message
// names the operation, the file, the offset and the system's reason.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"

namespace beachdb {

class Failpoint;  // base/failpoint.h

enum class OpenMode : std::uint8_t {
  kRead,       // opens an existing file for reading
  kReadWrite,  // opens an existing file for reading and writing
  kCreate,     // creates a new file, and fails if the file already exists
  kReplace,    // creates the file, or truncates it if it exists
};

enum class IoMode : std::uint8_t {
  kBuffered,  // uses the page cache
  // Uses direct I/O, which bypasses the page cache. If the file system does not support that, the
  // file uses buffered I/O and File::alignment() returns 1.
  kDirect,
  // Reads through a memory mapping and keeps no file descriptor open. This mode is read-only. It is
  // slower than kBuffered for data that is not in the page cache. If the file cannot be mapped,
  // kBuffered is used instead.
  kMapped,
};

class File {
 public:
  explicit File(std::string path) : path_(std::move(path)) {}
  virtual ~File() = default;  // closes the file and removes its mapping
  File(const File&) = delete;
  File& operator=(const File&) = delete;

  // Reads into `out` from `offset` and returns the number of bytes read. The read is short only at
  // the end of the file.
  [[nodiscard]] virtual Result<std::size_t> ReadAt(std::uint64_t offset, std::span<char> out) = 0;
  // Writes all of `data` at `offset`, and extends the file if necessary. After an error, any part
  // of the data may have been written.
  [[nodiscard]] virtual Status WriteAt(std::uint64_t offset, std::string_view data) = 0;
  // Writes `size` zeros at `offset`, to prepare the range for small, synced writes later. An
  // implementation may write the zeros in small pieces. The reason is that one large write can make
  // the page cache use large folios (groups of pages), which slow down the later small writes and
  // syncs. The default implementation makes one call to WriteAt.
  [[nodiscard]] virtual Status WriteZeros(std::uint64_t offset, std::uint64_t size);
  // Starts writing the range [offset, offset + size) from the page cache to the disk, so that a
  // later Sync has less to do. The call does not make the data durable. An error means that the
  // write to the disk has failed.
  [[nodiscard]] virtual Status StartWriteback(std::uint64_t /*offset*/, std::uint64_t /*size*/) {
    return OkStatus();
  }
  [[nodiscard]] virtual Status Sync() = 0;
  // Works like Sync, but only for [offset, offset + size), which must be whole pages within the
  // file. Other parts of the file may stay unsynced. The default syncs the whole file.
  [[nodiscard]] virtual Status SyncRange(std::uint64_t /*offset*/, std::uint64_t /*size*/) {
    return Sync();
  }
  // Extends the file to at least `size` bytes and allocates its disk blocks, so that later writes
  // within that size cannot run out of space. The new bytes read as zeros.
  [[nodiscard]] virtual Status Allocate(std::uint64_t size) = 0;
  [[nodiscard]] virtual Status Truncate(std::uint64_t size) = 0;
  [[nodiscard]] virtual Result<std::uint64_t> Size() = 0;
  // Returns true if the file is known to have been deleted. The default always returns false.
  virtual bool IsUnlinked() { return false; }
  // Maps the first `size` bytes of the file into memory, as a shared and writable mapping. The
  // mapping is valid until the File is destroyed.
  // REQUIRES: the file is open for writing, has at least `size` allocated bytes, and has no
  // mapping.
  [[nodiscard]] virtual Result<std::span<char>> Map(std::uint64_t size) = 0;
  // Lets a reader skip space that was allocated but never written, and therefore holds only zeros.
  // Returns the end of the unwritten range that starts at `offset`. The default implementation
  // returns `offset`, which skips nothing.
  //
  // The call can be slow if much of the file after `offset` is in the page cache, so use it only
  // after a read has returned zeros. REQUIRES: `offset` is within the file.
  virtual std::uint64_t SkipUnwritten(std::uint64_t offset) { return offset; }
  // Tries to copy the data at `offset` from the page cache into `out`, without a system call.
  // Returns false if that is not possible, and the caller should then use ReadAt. The caller must
  // verify the checksum of the copied data. If the checksum is wrong, the caller must read the
  // range again with ReadAt before reporting corruption.
  // REQUIRES: the file is complete and is no longer modified.
  virtual bool ReadCached(std::uint64_t /*offset*/, std::span<char> /*out*/) { return false; }
  // Works like ReadCached, and also extends the CRC-32C in `*crc` by the copied data. It may fail
  // where ReadCached succeeds.
  virtual bool ReadCachedWithCrc(std::uint64_t /*offset*/, std::span<char> /*out*/,
                                 std::uint32_t* /*crc*/) {
    return false;
  }
  // Tries to fill `out` from `offset` without waiting for the disk, and returns whether it
  // succeeded. Unlike ReadCached, it may make a system call.
  virtual bool ReadWithoutWaiting(std::uint64_t offset, std::span<char> out) {
    return ReadCached(offset, out);
  }
  // Hints that [offset, offset + size) will be read soon.
  virtual void Prefetch(std::uint64_t offset, std::uint64_t size) = 0;
  // Tries to load [offset, offset + size) into the page cache, and may block while doing so.
  // `offset` must be page-aligned.
  virtual void Fetch(std::uint64_t offset, std::uint64_t size) { Prefetch(offset, size); }
  // Returns true if the page cache is known to hold at least three quarters of the file.
  // REQUIRES: the file is complete and is no longer modified.
  virtual bool IsMostlyCached() { return false; }

  // Returns the required alignment of the offsets, sizes and buffers of ReadAt and WriteAt. It is 1
  // for buffered I/O and 4096 for direct I/O.
  virtual std::size_t alignment() const = 0;

  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

// One read in a call to FileSystem::ReadMany.
struct ReadRequest {
  File* file = nullptr;
  std::uint64_t offset = 0;
  std::span<char> out;
  Result<std::size_t> got = std::size_t{0};  // the result, as File::ReadAt would return it
  // If true, the read works like File::ReadWithoutWaiting, and `got` is 0 if that fails.
  // REQUIRES: the file does not use direct I/O.
  bool memory_only = false;
};

// The type of a directory entry. A symbolic link is always kLink, regardless of its target.
enum class NameKind : std::uint8_t { kNothing, kFile, kDirectory, kLink, kOther };

// Holds the lock on a directory, and releases it when destroyed.
class FileLock {
 public:
  virtual ~FileLock() = default;
};

class FileSystem {
 public:
  virtual ~FileSystem() = default;

  // Opens `directory` and returns a FileSystem, called a view, that is tied to the open directory.
  // In the view, a path that starts with `directory` always leads into that same directory. That
  // remains true if the directory is renamed, or if a symbolic link or the working directory
  // changes. Other paths are resolved as usual. If `directory` is an empty string, the view
  // resolves all relative paths against the working directory at the time of this call. Returns
  // kInvalidArgument if `directory` is not a directory.
  //
  // The default implementation returns this file system itself. That is correct for a file system
  // in which a path always refers to the same directory.
  //
  // A view supports Enter too, and may be destroyed before the files and views that were opened
  // through it. The original file system must outlive all of them.
  [[nodiscard]] virtual Result<std::shared_ptr<FileSystem>> Enter(const std::string& directory);

  [[nodiscard]] virtual Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode,
                                                           IoMode io = IoMode::kBuffered) = 0;
  // Performs each request as File::ReadAt would, concurrently if that is faster. A failed request
  // does not affect the others. The default reads them one after another.
  // REQUIRES: all the files were opened by this file system.
  virtual void ReadMany(std::span<ReadRequest> requests);
  // Returns the sorted names (not paths) of the entries in `directory`, without "." and "..".
  [[nodiscard]] virtual Result<std::vector<std::string>> List(const std::string& directory) = 0;
  [[nodiscard]] virtual Result<bool> Exists(const std::string& path) = 0;
  // Returns the type of `path` without following a symbolic link. The default reports everything
  // that exists as kFile.
  [[nodiscard]] virtual Result<NameKind> KindOf(const std::string& path);
  // Returns whether the file could be modified through another name, because `path` is a symbolic
  // link or one of several hard links. The default returns false, for file systems without links.
  [[nodiscard]] virtual Result<bool> HasOtherNames(const std::string& path);
  [[nodiscard]] virtual Result<std::uint64_t> FileSize(const std::string& path) = 0;
  // Returns the time, in nanoseconds, at which an entry of `directory` was last created, renamed or
  // removed. The time is coarse, and its epoch is unknown. The default returns nullopt, which means
  // that the file system cannot tell.
  [[nodiscard]] virtual Result<std::optional<std::uint64_t>> ChangeTime(
      const std::string& /*directory*/) {
    return std::optional<std::uint64_t>();
  }
  // Returns the inode number of a file or directory, which a copy does not share. The default
  // returns 0, which means that the file system cannot tell.
  [[nodiscard]] virtual Result<std::uint64_t> InodeOf(const std::string& /*path*/) {
    return std::uint64_t{0};
  }
  // Creates the directory and any missing parents. Succeeds if the directory already exists.
  [[nodiscard]] virtual Status CreateDirectory(const std::string& path) = 0;
  // Removes an empty directory. The default returns kNotSupported.
  [[nodiscard]] virtual Status RemoveDirectory(const std::string& path);
  // Makes the changes to a directory's entries durable. Some file systems cannot sync directories.
  // The call then succeeds anyway, and the changes are only as durable as that file system makes
  // them.
  [[nodiscard]] virtual Status SyncDirectory(const std::string& path) = 0;
  [[nodiscard]] virtual Status Rename(const std::string& from, const std::string& to) = 0;
  [[nodiscard]] virtual Status RemoveFile(const std::string& path) = 0;
  // Creates `to` as a hard link to `from`. If `from` is a symbolic link, it links to the target.
  // Returns kNotSupported if `to` is on another file system or if hard links are not available.
  [[nodiscard]] virtual Status Link(const std::string& from, const std::string& to) = 0;
  // Creates a hard link like Link, but resolves the path `to` through the FileSystem `there`.
  // `there` must be this file system, or a file system that Enter created from the same original
  // file system. The default implementation just calls Link. That is correct for file systems that
  // do not override Enter.
  [[nodiscard]] virtual Status LinkInto(FileSystem& there, const std::string& from,
                                        const std::string& to);
  // Locks the file `path`, creating the file if necessary, and writes a description of this process
  // into the file. The lock excludes other processes and other callers in this process. The lock is
  // released automatically if the process dies. If the file is already locked, returns kBusy with a
  // message that names the process that holds the lock.
  [[nodiscard]] virtual Result<std::unique_ptr<FileLock>> Lock(const std::string& path) = 0;
  // Takes a second lock on the directory that contains `path`, in addition to the lock on the LOCK
  // file. The second lock keeps other processes out even if someone deletes the LOCK file. `path`
  // must be an existing file, and is not modified. Returns kBusy if the second lock is already
  // held. Returns nullptr if the file system does not support such a lock. The default
  // implementation always returns nullptr.
  [[nodiscard]] virtual Result<std::unique_ptr<FileLock>> LockBeside(const std::string& path);
  // Returns the free space in bytes on the file system that contains `path`, or UINT64_MAX if it is
  // unknown.
  [[nodiscard]] virtual Result<std::uint64_t> FreeSpace(const std::string& path) = 0;
  // Returns the size in bytes of the file system that contains `path`. The default returns 0, which
  // means that the size is unknown.
  [[nodiscard]] virtual Result<std::uint64_t> TotalSpace(const std::string& /*path*/) {
    return std::uint64_t{0};
  }
  // Returns how many files this process may have open at once. The default reports no limit.
  [[nodiscard]] virtual std::size_t OpenFilesMax() const {
    return std::numeric_limits<std::size_t>::max();
  }

  // The remaining methods are helpers built on the virtual methods.
  //
  // Returns the contents of a file, or kCorruption if the file is longer than `limit` bytes.
  [[nodiscard]] Result<std::string> ReadFile(const std::string& path, std::uint64_t limit);
  // Creates or replaces `path` and syncs its data. The caller must still sync the directory.
  [[nodiscard]] Status WriteFileSynced(const std::string& path, std::string_view contents);
  // Works like WriteFileSynced above, but lets tests inject a crash or an error into the sync,
  // through the failpoint `sync`. The engine uses this overload.
  [[nodiscard]] Status WriteFileSynced(const std::string& path, std::string_view contents,
                                       Failpoint sync);
};

// Returns the operating system's file system, which lives until the process exits.
FileSystem& PosixFileSystem();

}  // namespace beachdb
