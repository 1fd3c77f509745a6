// Implements `beach backup prune` for an archive.
#include <string>
#include <vector>

#include <fmt/format.h>

#include "archive/restore/removal.h"
#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "net/network.h"
#include "text/numbers.h"
#include "tools/beach/backup_archive.h"
#include "tools/cli/progress.h"

namespace beachdb::tools {
namespace {

// Returns the one log of backups to which --keep applies.
Result<archive::LogId> LogToPrune(const SurveyedArchive& opened) {
  std::vector<archive::LogId> found;
  for (const archive::LogSurvey& log : opened.logs) {
    if (log.description.source == archive::SourceKind::kBackups && !log.is_shard_of_backups() &&
        !log.description.database.empty())
      found.push_back(log.description.id);
  }
  if (found.size() == 1) return found.front();
  return Error(Code::kInvalidArgument,
               found.empty() ? "--keep applies only to the backups of beach backup create, and "
                               "there are none: a server prunes its own timeline by archive-keep"
                             : "the archive has backups of several databases: choose one with "
                               "--timeline, as beach backup list shows it");
}

Result<archive::Removal> RemoveFromArchive(const BackupArguments& arguments,
                                           const Console& console) {
  Progress progress(console, "removing", "objects");
  const archive::RemovalOptions options{
      &net::PosixNetwork(),
      [&progress](const archive::Removal& done) { progress.Show(done.objects, 0, 0); }};
  if (arguments.keep == 0) {
    ASSIGN_OR_RETURN(const SurveyedArchive all, OpenArchive(arguments, std::nullopt));
    return archive::RemoveTimeline(*all.store, all.logs, *arguments.timeline, SystemTimeMs(),
                                   options);
  }
  ASSIGN_OR_RETURN(const SurveyedArchive opened, OpenArchive(arguments, arguments.timeline));
  ASSIGN_OR_RETURN(const archive::LogId log, LogToPrune(opened));
  return archive::RemoveOldBackups(*opened.store, log, arguments.keep, options);
}

}  // namespace

Outcome PruneArchive(const Common& common, const BackupArguments& arguments, Console& console) {
  if (arguments.keep == 0 && !arguments.timeline) {
    return Error(Code::kInvalidArgument,
                 "--keep or --timeline is required; see beach backup prune --help");
  }
  ASSIGN_OR_RETURN(const archive::Removal removal, RemoveFromArchive(arguments, console));
  if (common.json) {
    console.WriteLine(JsonObject()
                          .Add("removed", removal.bases)
                          .Add("objects", removal.objects)
                          .Add("bytes", removal.bytes)
                          .Text());
    return kExitDone;
  }
  const std::string removed = arguments.keep == 0
                                  ? "timeline " + archive::TimelineText(*arguments.timeline)
                                  : Counted(removal.bases.size(), "backup");
  console.WriteLine(fmt::format("removed {}: {}, {} freed", removed,
                                Counted(removal.objects, "object"), FormatBytes(removal.bytes)));
  return kExitDone;
}

}  // namespace beachdb::tools
