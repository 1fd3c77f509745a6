// The part of the Raft log that stays in memory: its files, and the term and place of each entry
// that has been written. Appending and replaying change it through the same functions, so a log
// has the same outline after it is reopened. Thread safety: none.
#pragma once

#include <cstdint>
#include <deque>

#include "raft_store/log_layout.h"
#include "server_base/ids.h"

namespace beachdb::cluster {

class LogOutline {
 public:
  struct Slot {
    std::uint64_t term = 0;
    std::uint64_t offset = 0;
    std::uint64_t total_bytes = 0;  // the running sum of the record sizes, including this one
    std::uint32_t length = 0;
    std::uint32_t previous_checksum = 0;
    EntryKind kind = EntryKind::kData;
  };
  struct FileSpan {
    std::uint64_t number = 0;
    // The position after which all entries are stored in this file or a newer one. It starts as the
    // base in the file's header, and decreases when a record replaces an entry of an older file.
    LogPosition base;
    std::uint64_t end = kRaftFileHeaderSize;  // the offset after the last record
  };

  // base and last require at least one file.
  LogPosition base() const { return files_.front().base; }
  LogPosition last() const;
  std::uint64_t commit() const { return commit_; }
  const std::deque<FileSpan>& files() const { return files_; }

  // REQUIRES: base().index <= index <= last().index.
  std::uint64_t TermAt(std::uint64_t index) const;
  std::uint64_t BytesAfter(std::uint64_t index) const;
  // REQUIRES: base().index < index <= last().index.
  const Slot& At(std::uint64_t index) const { return slots_[index - base().index - 1]; }
  const FileSpan& FileOf(std::uint64_t index) const;

  // REQUIRES: the header's base is last(), unless this is the first file.
  void AddFile(const RaftFileHeader& header);
  // Adds the record at the end of the newest file. It replaces all entries from its index on.
  // REQUIRES: 0 < record.index <= last().index + 1.
  void AddRecord(const RaftRecord& record, std::uint32_t previous_checksum);
  // REQUIRES: there are at least two files.
  void DropOldestFile();

 private:
  std::deque<FileSpan> files_;
  std::deque<Slot> slots_;
  std::uint64_t base_bytes_ = 0;  // the value of Slot::total_bytes at the base
  std::uint64_t commit_ = 0;
};

}  // namespace beachdb::cluster
