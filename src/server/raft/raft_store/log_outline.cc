#include "raft_store/log_outline.h"

#include <algorithm>
#include <cstddef>
#include <iterator>

namespace beachdb::cluster {

LogPosition LogOutline::last() const {
  return slots_.empty() ? base() : LogPosition{base().index + slots_.size(), slots_.back().term};
}

std::uint64_t LogOutline::TermAt(std::uint64_t index) const {
  return index == base().index ? base().term : At(index).term;
}

std::uint64_t LogOutline::BytesAfter(std::uint64_t index) const {
  if (slots_.empty()) return 0;
  return slots_.back().total_bytes - (index == base().index ? base_bytes_ : At(index).total_bytes);
}

const LogOutline::FileSpan& LogOutline::FileOf(std::uint64_t index) const {
  return *std::prev(std::partition_point(
      files_.begin(), files_.end(), [&](const FileSpan& file) { return file.base.index < index; }));
}

void LogOutline::AddFile(const RaftFileHeader& header) {
  files_.push_back({header.number, header.base});
  commit_ = std::max(commit_, header.commit);
}

void LogOutline::AddRecord(const RaftRecord& record, std::uint32_t previous_checksum) {
  // During replay, a record can replace entries of files that have been dropped. The record then
  // lowers the base of the whole log, which is why it stores the previous term.
  for (std::size_t i = files_.size(); i > 0 && files_[i - 1].base.index >= record.index; --i)
    files_[i - 1].base = {record.index - 1, record.previous_term};
  const std::uint64_t kept = record.index - 1 - base().index;
  if (kept < slots_.size()) slots_.resize(kept);

  const std::uint64_t size = RaftRecordSize(record.length);
  const std::uint64_t before = slots_.empty() ? base_bytes_ : slots_.back().total_bytes;
  std::uint64_t& end = files_.back().end;
  slots_.push_back(
      {record.term, end, before + size, record.length, previous_checksum, record.kind()});
  end += size;
  commit_ = std::max(commit_, record.commit);
}

void LogOutline::DropOldestFile() {
  const std::uint64_t count = files_[1].base.index - base().index;
  if (count > 0) base_bytes_ = slots_[count - 1].total_bytes;
  slots_.erase(slots_.begin(), slots_.begin() + static_cast<std::ptrdiff_t>(count));
  files_.pop_front();
}

}  // namespace beachdb::cluster
