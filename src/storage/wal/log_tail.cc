#include "wal/log_tail.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "base/coding.h"
#include "base/try.h"
#include "kv/batch_format.h"
#include "record/record_format.h"
#include "record/record_tail.h"
#include "wal/log_stage.h"

namespace beachdb {

// The staging area (wal/log_stage.h) is read before the rest of the file. The writer reuses that
// area only after it has written the records to their final offset. A record that disappears from
// the staging area during this call is therefore found by the second read.
Status LogTail::Poll() {
  std::array<char, 8> field{};
  RETURN_IF_ERROR(file_->ReadAt(kLogStageStart, field));
  const std::uint64_t place = LoadFixed64(field.data());
  const std::uint64_t first_staged = std::max(place, end());
  std::string staged;
  if (place >= kLogDataStart && first_staged - place < LogStage::kCapacity) {
    const std::uint64_t position = kLogStageStart + field.size() + (first_staged - place);
    RETURN_IF_ERROR(AppendValidRecords(*file_, identity_, position, first_staged, staged));
  }
  ASSIGN_OR_RETURN(const bool intact, ReadRecordTail(*file_, identity_, end(), records_));
  has_hole_ = !intact || (!staged.empty() && end() < first_staged);
  if (end() >= first_staged && end() - first_staged < staged.size()) {
    records_.append(staged, end() - first_staged);
  }
  return OkStatus();
}

Status LogTail::Parse(std::vector<LogRecord>& out) const {
  for (std::size_t at = 0; at < records_.size();) {
    const RecordHeader header = LoadRecordHeader(&records_[at]);
    const std::string_view payload(&records_[at + kRecordHeaderSize], header.length);
    const Result<LogRecord> record = ParseLogRecord(offset_ + at, payload);
    if (!record.ok()) return record.error().WithContext(file_->path() + ": ");
    const Status valid = ValidateBatch(record->batch);
    if (!valid.ok()) return valid.error().WithContext(file_->path() + ": ");
    out.push_back(*record);
    at += RecordSize(header.length);
  }
  return OkStatus();
}

void LogTail::Consume() {
  constexpr std::size_t kKeptBufferMax = 64u << 10;  // bytes
  offset_ = end();
  records_.clear();
  if (records_.capacity() > kKeptBufferMax) std::string().swap(records_);
}

}  // namespace beachdb
