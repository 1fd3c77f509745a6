#include "tools/inspect/recorded_clock.h"

#include "base/try.h"
#include "io/file_system.h"
#include "manifest/clock_record.h"
#include "tools/inspect/closed_database.h"

namespace beachdb::tools {

Result<std::optional<std::uint64_t>> OwnClockTime(const std::string& directory) {
  ASSIGN_OR_RETURN(const std::string path, DatabasePath(directory));
  ASSIGN_OR_RETURN(const ClosedDatabase database, ClosedDatabase::Read(PosixFileSystem(), path));
  const ClockRecord& clock = database.state.clock;
  return clock.kind == ClockKind::kOwn ? std::optional(StoppedTime(clock)) : std::nullopt;
}

Result<Db> WithRecordedClock(Result<Db> opened, const std::string& directory) {
  if (!opened.ok()) return opened;
  ASSIGN_OR_RETURN(const std::optional<std::uint64_t> time, OwnClockTime(directory));
  if (time) RETURN_IF_ERROR(opened->SetClock([now = *time] { return now; }));
  return opened;
}

}  // namespace beachdb::tools
