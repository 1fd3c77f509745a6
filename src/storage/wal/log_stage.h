// The stage is a memory-mapped area at the start of a WAL file. Small records collect there until a
// single write copies them all to their final offset in the file, which the code calls their
// "place".
//
// One system call per record would cost more than all the rest of a put, and so would faulting in
// new pages of a mapping (docs/internals/decisions/0005-wal.md). So one small part of the file
// stays mapped, and records are stored there in exactly their final encoding. Staged records are in
// the page cache, like any written data, so they also survive a process crash.
//
//   offset  size  field
//     4096     8  place    final offset of the first staged record; 0 if nothing is staged
//     4104 61432  staged   contiguous records (record/record_format.h)
//
// The number of staged records is not stored. A record's checksum covers its file's identity and
// its final offset, so leftovers from earlier staged records, or from before the file was recycled,
// never pass as valid. For the same reason, a record's bytes may be stored in any order.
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

// Adds records to the stage on behalf of a LogWriter.
//
// Thread safety: not thread-safe.
// Lifetime: the log file must outlive the stage.
class LogStage {
 public:
  LogStage() = default;  // creates a stage that is not usable()
  enum class Stores : std::uint8_t { kPlain, kGuarded };
  // `mapped` is a mapping of the first kLogDataStart bytes of `log`.
  LogStage(File& log, std::span<char> mapped, Stores stores);

  static constexpr std::size_t kFieldSize = kLogDataStart - kLogStageStart - 8;  // bytes
  // The capacity leaves one page for the padding that WholePages adds.
  static constexpr std::size_t kCapacity = kFieldSize - kLogPage;

  bool usable() const { return log_ != nullptr; }
  bool HasRoom(std::uint64_t size) const { return size <= kCapacity - size_; }
  // Returns the address at which to encode the next records before calling Add. REQUIRES: usable().
  char* Next() { return stage_ + kPlaceSize + size_; }
  // Stages the `size` bytes of records that were encoded at Next(). `place` is their final offset
  // in the file. After an error, some of the records may still have reached the file.
  // REQUIRES: HasRoom(size), and `place` directly follows the records that are already staged.
  Status Add(std::uint64_t place, std::uint64_t size);

  // The next functions describe the staged records, so that the caller can write them to their
  // final offset.
  bool empty() const { return size_ == 0; }
  std::uint64_t place() const { return place_; }
  // Returns the staged records, padded with zeros so that writing them at place() ends on a page
  // boundary.
  std::string_view WholePages();
  // Empties the stage. REQUIRES: the staged records have been written to their final offset.
  void Clear();

 private:
  static constexpr std::size_t kPlaceSize = 8;
  // Copies the bytes [begin, end) of the stage from memory_ to the file.
  Status Store(std::size_t begin, std::size_t end);

  File* log_ = nullptr;
  char* mapped_ = nullptr;          // the stage in the mapped file
  std::unique_ptr<char[]> memory_;  // private copy of the stage; nullptr with Stores::kPlain
  char* stage_ = nullptr;           // where records are encoded, either mapped_ or memory_
  std::uint64_t place_ = 0;
  std::size_t size_ = 0;
};

// A read-only view of a log in which the staged records appear at their final offset.
class UnstagedLog final : public ReadOnlyFile {
 public:
  // Returns a view that includes the staged records that belong to `identity`. Returns
  // kNotSupported if the log has the older format, with ordinary records where the stage should be.
  // Any other error means that the file cannot be read.
  static Result<std::unique_ptr<UnstagedLog>> Open(std::unique_ptr<File> log,
                                                   const FileIdentity& identity);

  // These return the final offset and the bytes of the valid staged records. place() is 0 if there
  // are none.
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
