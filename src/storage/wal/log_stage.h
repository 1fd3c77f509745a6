// The stage of a log: where small records wait for the write that takes many of them to their
// place.
//
// A system call for each of them would cost more than all the rest of a put, and new pages of a
// mapping cost as much (docs/internals/decisions/0005-wal.md). So one small part of the file stays
// mapped, and records are stored there, exactly as they will stand at their place. They are in the
// page cache like everything that is written, and survive the death of the process as well.
//
//   offset  size  field
//     4096     8  place    where in this file the first staged record belongs; 0: none is staged
//     4104 61432  staged   records (record/record_format.h), back to back
//
// Nothing says how many there are. The checksum of a record is bound to its file and to its place,
// so what is left of an earlier filling, or of the file's former life, is never taken for one; and
// the stores that make a record need no order.
//
// A store into a mapped page may fail, although the file has its blocks: where they are copied on
// write (io/mapped_stores.h), a full disk has no room for the copy. There records are made in
// memory and go through io/guarded_copy.h; where that refuses, a system call does the same, or says
// why not.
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

// The writer's side. Thread safety: none. Lifetime: the log outlives it.
class LogStage {
 public:
  LogStage() = default;  // nothing can be staged
  enum class Stores : std::uint8_t { kPlain, kGuarded };
  // `mapped`: the beginning of `log`, kLogDataStart bytes.
  LogStage(File& log, std::span<char> mapped, Stores stores);

  static constexpr std::size_t kFieldSize = kLogDataStart - kLogStageStart - 8;  // bytes
  static constexpr std::size_t kCapacity = kFieldSize - kLogPage;  // the rest is for WholePages

  bool usable() const { return log_ != nullptr; }
  bool HasRoom(std::uint64_t size) const { return size <= kCapacity - size_; }
  // Where to make the next records, for Add. REQUIRES: usable.
  char* Next() { return stage_ + kPlaceSize + size_; }
  // Stages the records of `size` bytes that were made there, and that belong at `place` of the
  // file. An error: some of them may be in the file all the same. REQUIRES: room, and a place right
  // behind what is staged.
  Status Add(std::uint64_t place, std::uint64_t size);

  // What is staged, for the caller to write to its place.
  bool empty() const { return size_ == 0; }
  std::uint64_t place() const { return place_; }
  // With zeros behind it, up to the end of the page.
  std::string_view WholePages();
  // REQUIRES: what was staged has been written.
  void Clear();

 private:
  static constexpr std::size_t kPlaceSize = 8;
  // The bytes [begin, end) of the stage, from memory_ into the file.
  Status Store(std::size_t begin, std::size_t end);

  File* log_ = nullptr;
  char* mapped_ = nullptr;          // the stage in the file
  std::unique_ptr<char[]> memory_;  // what it is to be; nullptr: stores are plain
  char* stage_ = nullptr;           // where records are made: one of the two
  std::uint64_t place_ = 0;
  std::size_t size_ = 0;
};

// The reader's side: a log as it will be when what is staged has been written to its place.
class UnstagedLog final : public ReadOnlyFile {
 public:
  // Staged records of `identity` count. kNotSupported: it has records where the stage should be, as
  // logs had before there were stages. Other errors: the file cannot be read.
  static Result<std::unique_ptr<UnstagedLog>> Open(std::unique_ptr<File> log,
                                                   const FileIdentity& identity);

  // Where the staged records belong, and their bytes, none of them damaged. 0: there are none.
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
