// Implements the staging area of a WAL file, called the "stage". It is a memory-mapped region near
// the start of the file. Small records collect there until a single write copies them all to their
// final offset in the file, which the code calls their "place".
//
// The stage makes unsynced writes cheap. One system call per record would cost more than all the
// other work of a put. Mapping the whole log into memory would be just as costly, because every new
// page causes a page fault (docs/internals/decisions/0005-wal.md). Instead, one small part of the
// file stays mapped and is reused. Records are stored there in their final encoding. Like any
// written data, they are then in the page cache and survive a process crash.
//
//   offset  size  field
//     4096     8  place    final offset of the first staged record; 0 if nothing is staged
//     4104 61432  staged   contiguous records (record/record_format.h)
//
// The number of staged records is not stored, so a reader takes records until one fails its
// checksum. The checksum covers the file's identity and the record's final offset. Leftover bytes
// from earlier staged records, or from before the file was recycled, therefore never pass as valid.
// A partly stored record also fails its checksum, so the writer may store the bytes of a record in
// any order.
//
// On a copy-on-write file system (io/mapped_stores.h), writing to a mapped page can fail even
// though the file's blocks are allocated. The write needs space for a copy of the page, and the
// disk may be full. On such file systems, records are built in ordinary memory and then copied to
// the mapping with io/guarded_copy.h. If that copy fails, the stage falls back to a write system
// call, which either succeeds or returns the error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "format/file_header.h"
#include "io/read_only_file.h"
#include "wal/log_format.h"

namespace beachdb {

// Lets a LogWriter collect small records in the memory-mapped staging area of its WAL file, so that
// an append needs no system call.
//
// Thread safety: not thread-safe.
// Lifetime: the log file must outlive the stage.
class LogStage {
 public:
  LogStage() = default;  // creates a placeholder for which usable() returns false
  enum class Stores : std::uint8_t { kPlain, kGuarded };
  // Creates the writer for the staging area of `log`. `mapped` is a memory mapping of the first
  // kLogDataStart bytes of that file. Pass Stores::kGuarded if writing to the mapped memory can
  // fail on a full disk, as it can on a copy-on-write file system.
  LogStage(File& log, std::span<char> mapped, Stores stores);

  static constexpr std::size_t kFieldSize = kLogDataStart - kLogStageStart - 8;  // bytes
  // The maximum number of bytes of records in the staging area. One page stays free for the zero
  // padding that WholePages appends.
  static constexpr std::size_t kCapacity = kFieldSize - kLogPage;

  bool usable() const { return log_ != nullptr; }
  bool HasRoom(std::uint64_t size) const { return size <= kCapacity - size_; }
  // Returns the address in the staging area at which the caller should encode its next records. The
  // caller then calls Add.
  // REQUIRES: usable().
  char* Next() { return stage_ + kPlaceSize + size_; }
  // Adds the `size` bytes of records that the caller has encoded at Next() to the staging area.
  // `place` is the file offset to which the records will later be copied. Even if Add returns an
  // error, some of the records may have reached the file.
  // REQUIRES: HasRoom(size). If records are already staged, `place` is the offset just after them.
  Status Add(std::uint64_t place, std::uint64_t size);

  // empty(), place() and WholePages() describe the records in the staging area. The caller uses
  // them to copy those records to place(), their final offset in the file.
  bool empty() const { return size_ == 0; }
  std::uint64_t place() const { return place_; }
  // Returns the records in the staging area, followed by zero padding. When the result is written
  // at the file offset place(), the padding makes the write end on a page boundary.
  std::string_view WholePages();
  // Empties the staging area.
  // REQUIRES: the caller has copied its records to their final offset in the file.
  void Clear();

 private:
  static constexpr std::size_t kPlaceSize = 8;
  // Copies the bytes [begin, end) from the buffer memory_, in which the records were encoded, to
  // the staging area of the WAL file.
  Status Store(std::size_t begin, std::size_t end);

  File* log_ = nullptr;
  char* mapped_ = nullptr;          // start of the staging area in the mapped file
  std::unique_ptr<char[]> memory_;  // private copy of the staging area; nullptr with Stores::kPlain
  // the memory in which records are encoded; equal to either mapped_ or memory_.get()
  char* stage_ = nullptr;
  std::uint64_t place_ = 0;
  std::size_t size_ = 0;
};

// A read-only view of a WAL file that includes the records that are still in its staging area. The
// view shows them at their final offset, as if the writer had already copied them there.
class UnstagedLog final : public ReadOnlyFile {
 public:
  // Returns a view of the WAL file `log` in which the records from its staging area appear at their
  // final offset. Staged records that were written for a file other than `identity` are left out.
  //
  // Returns kNotSupported if `log` has the older WAL format, which stores ordinary records where
  // the staging area now is. Any other error means that the file cannot be read.
  static Result<std::unique_ptr<UnstagedLog>> Open(std::unique_ptr<File> log,
                                                   const FileIdentity& identity);

  // staged() returns the valid records that were found in the staging area. place() returns the
  // file offset to which the writer would have copied them, or 0 if there are no such records.
  std::uint64_t place() const { return place_; }
  std::string_view staged() const { return staged_; }

  Result<std::size_t> ReadAt(std::uint64_t offset, std::span<char> out) override;
  Result<std::uint64_t> Size() override { return log_->Size(); }
  std::uint64_t SkipUnwritten(std::uint64_t offset) override;
  void Prefetch(std::uint64_t offset, std::uint64_t size) override { log_->Prefetch(offset, size); }
  std::size_t alignment() const override { return log_->alignment(); }

 private:
  explicit UnstagedLog(std::unique_ptr<File> log)
      : ReadOnlyFile(log->path()), log_(std::move(log)) {}

  const std::unique_ptr<File> log_;
  std::uint64_t place_ = 0;
  std::string staged_;
};

}  // namespace beachdb
