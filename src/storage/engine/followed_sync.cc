#include "engine/followed_sync.h"

#include <array>
#include <memory>
#include <string>

#include "base/coding.h"
#include "base/try.h"
#include "format/file_names.h"
#include "wal/log_format.h"

namespace beachdb {
namespace {

// Returns nullptr if the file is gone. A flush has then made its writes durable.
Result<std::unique_ptr<File>> OpenLiveLog(const EngineContext& context, std::uint64_t number) {
  const std::string path = JoinPath(context.directory, LogName(number));
  Result<std::unique_ptr<File>> file = context.fs.Open(path, OpenMode::kRead);
  if (file.ok()) return file;
  ASSIGN_OR_RETURN(const bool exists, context.fs.Exists(path));
  if (exists) return file;
  return std::unique_ptr<File>();
}

// Returns whether the file's latest write is in its staging area (wal/log_stage.h). That write is a
// buffered one, and began only after the sync of every earlier write had ended.
Result<bool> HasStagedWrite(File& log) {
  std::array<char, 8> place{};
  RETURN_IF_ERROR(log.ReadAt(kLogStageStart, place));
  return LoadFixed64(place.data()) >= kLogDataStart;
}

Status SyncLogsUpTo(const EngineContext& context, const ManifestState& state, std::uint64_t log) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> newest, OpenLiveLog(context, log));
  if (newest == nullptr) return OkStatus();
  ASSIGN_OR_RETURN(const bool is_buffered, HasStagedWrite(*newest));
  if (is_buffered) return OkStatus();
  // Recovery drops a write unless all earlier writes have survived too.
  if (state.required_logs != nullptr) {
    for (const UsedLog& used : state.required_logs->used) {
      if (used.number < state.log_number || used.number >= log) continue;
      ASSIGN_OR_RETURN(const std::unique_ptr<File> older, OpenLiveLog(context, used.number));
      if (older != nullptr) RETURN_IF_ERROR(older->Sync());
    }
  }
  return newest->Sync();
}

}  // namespace

void SyncFollowedLogs(const EngineContext& context, const ManifestState& state, std::uint64_t log,
                      Seqno last) {
  if (last <= state.last_seqno) return;
  if (state.required_logs != nullptr && last <= state.required_logs->durable_seqno) return;
  // A failure must not make the data unreadable. Read-only media have no sync, and a failing disk
  // reports its error to the writer too.
  const Status synced = SyncLogsUpTo(context, state, log);
  if (!synced.ok()) {
    context.logger.Warning("the latest writes may not be durable: " + synced.ToString());
  }
}

}  // namespace beachdb
