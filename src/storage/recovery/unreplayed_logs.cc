#include "recovery/unreplayed_logs.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>

#include "base/try.h"
#include "format/file_names.h"
#include "wal/log_reader.h"

namespace beachdb {
namespace {

Result<std::unique_ptr<LogReader>> OpenLog(const EngineContext& context, std::uint64_t number) {
  return LogReader::Open(context.fs, JoinPath(context.directory, LogName(number)),
                         {context.database, number});
}

// Returns the ID of the WAL file `number`, or nullopt if it has no valid header with that number.
Result<std::optional<LogId>> ReadLogId(const EngineContext& context, std::uint64_t number) {
  const std::string path = JoinPath(context.directory, LogName(number));
  ASSIGN_OR_RETURN(const auto file, context.fs.Open(path, OpenMode::kRead));
  std::string front(kFileHeaderSize, '\0');
  RETURN_IF_ERROR(file->ReadAt(0, front));
  const auto header = DecodeFileHeader(front, kWalMagic);
  if (!header.ok() || header->identity.number != number) return std::optional<LogId>();
  return std::optional(LogId{number, header->created_micros});
}

// Returns kCorruption if the first write in the WAL file `number` has a seqno of at most `last`.
Status RefuseReusedSeqnos(const EngineContext& context, std::uint64_t number, Seqno last) {
  ASSIGN_OR_RETURN(const auto log, OpenLog(context, number));
  LogRecord record;
  while (record.count == 0) {
    ASSIGN_OR_RETURN(const bool found, log->Next(record));
    if (!found) return OkStatus();
  }
  if (record.first_seqno > last) return OkStatus();
  return Error(Code::kCorruption,
               log->path() + " was missing when the database was opened earlier, and its seqno " +
                   std::to_string(record.first_seqno) +
                   " now belongs to another write: move the file away to open the database "
                   "without its writes");
}

}  // namespace

Result<std::vector<LogId>> IdentifyLogsToReplay(const EngineContext& context,
                                                const ManifestState& state,
                                                const std::vector<std::uint64_t>& numbers) {
  std::vector<LogId> ids;
  for (const std::uint64_t number : numbers) {
    ASSIGN_OR_RETURN(const std::optional<LogId> id, ReadLogId(context, number));
    if (!id.has_value()) continue;  // The replay decides whether the file is unused or corrupt.
    ids.push_back(*id);
    // After a recovery on a full disk, a listed file may be only partly flushed.
    const FlushedLogs* flushed = state.flushed_logs.get();
    if (flushed == nullptr || std::ranges::binary_search(flushed->logs, *id)) continue;
    RETURN_IF_ERROR(RefuseReusedSeqnos(context, number, state.last_seqno));
  }
  return ids;
}

Result<bool> IsUnreplayed(const EngineContext& context, const ManifestState& state,
                          std::uint64_t number) {
  const FlushedLogs* flushed = state.flushed_logs.get();
  if (flushed == nullptr || number < flushed->from) return false;
  ASSIGN_OR_RETURN(const std::optional<LogId> id, ReadLogId(context, number));
  // A crash during recycling can leave the old name and records with a new or torn header.
  const bool is_listed =
      id.has_value() ? std::ranges::binary_search(flushed->logs, *id)
                     : std::ranges::binary_search(flushed->logs, number, {}, &LogId::number);
  if (is_listed) return false;
  ASSIGN_OR_RETURN(const auto log, OpenLog(context, number));
  return log->SeekValid(kLogDataStart);
}

}  // namespace beachdb
