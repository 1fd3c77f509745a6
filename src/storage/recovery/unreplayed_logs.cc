#include "recovery/unreplayed_logs.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "base/try.h"
#include "format/file_names.h"
#include "sstable/table.h"
#include "wal/log_reader.h"

namespace beachdb {

Result<bool> UnreplayedLogs::Includes(std::uint64_t number) {
  const std::string path = JoinPath(context_.directory, LogName(number));
  ASSIGN_OR_RETURN(const auto log, LogReader::Open(context_.fs, path, {context_.database, number}));
  Seqno first = 0;
  Seqno last = 0;
  Seqno durable = 0;
  for (LogRecord record;;) {
    ASSIGN_OR_RETURN(const bool found, log->Next(record));
    if (!found) break;
    if (record.count == 0) continue;
    if (first == 0) first = record.first_seqno;
    last = record.next_seqno() - 1;
    durable = record.durable_seqno;
  }
  if (first == 0) return false;

  // Higher seqnos alone prove nothing, because a recovery drops the records after a torn write.
  const Seqno next = state_.last_seqno + 1;
  if ((first > next || last < next) && durable < next && first != continuation_) {
    ASSIGN_OR_RETURN(const bool is_replaced, HasReusedSeqnos(number, first, last));
    if (!is_replaced) return false;
  }
  continuation_ = last + 1;
  return true;
}

Result<bool> UnreplayedLogs::HasReusedSeqnos(std::uint64_t number, Seqno first, Seqno last) const {
  for (std::size_t level = 0; level < state_.version->levels.size(); ++level) {
    for (const FileRef& file : state_.version->levels[level]) {
      if (file->origin || file->largest_seqno < first || file->smallest_seqno > last) continue;
      // The seqnos of old, compacted tables overlap with almost any range, so they are not opened.
      if (level > 0 && file->number < number) continue;
      const std::string path = JoinPath(context_.directory, TableName(file->number));
      ASSIGN_OR_RETURN(auto opened, context_.fs.Open(path, OpenMode::kRead));
      ASSIGN_OR_RETURN(const auto table,
                       Table::Open(std::move(opened), {context_.database, file->number}, file->size,
                                   context_.blocks, nullptr));
      const TableJob& job = table->properties().job;
      if (job.origin == TableOrigin::kFlush && std::ranges::count(job.inputs, number) == 0) {
        return true;
      }
    }
  }
  return false;
}

}  // namespace beachdb
