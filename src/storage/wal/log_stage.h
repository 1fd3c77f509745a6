// Implements the staging area of a WAL file, called the "stage". It is a memory-mapped region near
// the start of the file. Small records collect there until a single write copies them all to their
// final offset in the file, which the code calls their "place".
//
// The stage makes unsynced writes cheap. A system call for each record would cost more than all the
// rest of a put. Mapping the whole log would be as costly, because every new page causes a page
// fault (docs/internals/decisions/0005-wal.md). Instead, one small part of the file stays mapped
// and is reused. Records are stored there in their final encoding. They are then in the page cache,
// like any written data, so they survive a process crash.
//
//   offset  size  field
//     4096     8  place    final offset of the first staged record; 0 if nothing is staged
//     4104 61432  staged   contiguous records (record/record_format.h)
//
// The number of staged records is not stored. A reader takes records until one fails its checksum.
// The checksum covers the file's identity and the record's final offset, so bytes left over from
// earlier staged records, or from before the file was recycled, never pass as valid. A partly
// stored record fails its checksum too, so the bytes of a record may be stored in any order.
//
// On a copy-on-write file system (io/mapped_stores.h), a store to a mapped page can fail even
// though the file's blocks are allocated, because a full disk has no space for the copy. On such
// file systems, records are built in ordinary memory and copied with io/guarded_copy.h. If that
// copy fails, the stage falls back to a write system call, which either succeeds or returns the
// error.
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
  // kLogDataStart bytes of that file. Pass Stores::kGuarded if a store to the mapping can fail
  // because the disk is full.
  LogStage(File& log, std::span<char> mapped, Stores stores);

  static constexpr std::size_t kFieldSize = kLogDataStart - kLogStageStart - 8;  // bytes
  // The maximum number of bytes of records in the staging area. One page stays free for the zero
  // padding that WholePages appends.
  static constexpr std::size_t kCapacity = kFieldSize - kLogPage;

  bool usable() const { return log_ != nullptr; }
  bool HasRoom(std::uint64_t size) const { return size <= kCapacity - size_; }
  // Returns the address at which to encode the next records before calling Add. REQUIRES: usable().
  char* Next() { return stage_ + kPlaceSize + size_; }
  // Adds the `size` bytes of records that the caller has encoded at Next() to the staging area.
  // `place` is the file offset to which they will later be copied. After an error, some of the
  // records may still have reached the file.
  // REQUIRES: HasRoom(size), and `place` directly follows the records that are already staged.
  Status Add(std::uint64_t place, std::uint64_t size);

  // empty(), place() and WholePages() describe the records in the staging area. The caller uses
  // them to copy those records to place(), their final offset in the file.
  bool empty() const { return size_ == 0; }
  std::uint64_t place() const { return place_; }
  // Returns the records in the staging area, padded with zeros so that a write of them at the file
  // offset place() ends on a page boundary.
  std::string_view WholePages();
  // Empties the staging area.
  // REQUIRES: the caller has copied its records to their final offset in the file.
  void Clear();

 private:
  static constexpr std::size_t kPlaceSize = 8;
  // Copies the bytes [begin, end) of memory_, the private copy of the staging area, to the staging
  // area in the file.
  Status Store(std::size_t begin, std::size_t end);

  File* log_ = nullptr;
  char* mapped_ = nullptr;          // start of the staging area in the mapped file
  std::unique_ptr<char[]> memory_;  // private copy of the staging area; nullptr with Stores::kPlain
  char* stage_ = nullptr;           // where records are encoded, either mapped_ or memory_
  std::uint64_t place_ = 0;
  std::size_t size_ = 0;
};

// A read-only view of a WAL file that includes the records that are still in its staging area. The
// view shows them at their final offset, as if the writer had already copied them there.
class UnstagedLog final : public ReadOnlyFile {
 public:
  // Returns a view of `log` that includes those records of its staging area that belong to the file
  // `identity`. Returns kNotSupported if the log has the older format, which has no staging area
  // and stores ordinary records in that part of the file. Any other error means that the file
  // cannot be read.
  static Result<std::unique_ptr<UnstagedLog>> Open(std::unique_ptr<File> log,
                                                   const FileIdentity& identity);

  // staged() returns the valid records that were found in the staging area. place() returns the
  // file offset at which they belong, or 0 if there are none.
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
