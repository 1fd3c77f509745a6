// Implements `beach backup verify` for an archive.
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "archive/restore/verify.h"
#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "base/utc_time.h"
#include "format/file_names.h"
#include "service/search/check_indexes.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "tools/beach/backup_archive.h"
#include "tools/beach/scratch_directory.h"

namespace beachdb::tools {
namespace {

Result<archive::ArchiveCheckReport> RunArchiveCheck(const BackupArguments& arguments,
                                                    const Console& console) {
  ASSIGN_OR_RETURN(const archive::RestoreRequest request, RestoreRequestOf(arguments));
  ASSIGN_OR_RETURN(const SurveyedArchive opened, OpenArchive(arguments, request.timeline));
  StageProgress progress(console, "verifying");
  archive::ArchiveCheck check{.restore = RestoreOptionsWith(progress),
                              .check_database = service::CheckCollectionsAndIndexes,
                              .age_max_ms = arguments.age_max_ms};
  if (arguments.latest || request.has_moment() || request.base) check.only = request;
  if (arguments.no_restore) return archive::VerifyArchive(*opened.store, opened.logs, check);
  ScratchDirectory scratch;
  ASSIGN_OR_RETURN(check.scratch, scratch.Create(arguments.temp_directory));
  Result<archive::ArchiveCheckReport> report =
      archive::VerifyArchive(*opened.store, opened.logs, check);
  const Status removed = scratch.Remove();
  if (!report.ok() && report.error().code() == Code::kNoSpace) {
    return Error(Code::kNoSpace, report.error().message() +
                                     ": name another place with --temp-dir, or add --no-restore");
  }
  if (report.ok() && !removed.ok()) return removed.error();
  return report;
}

std::string ProblemKindText(archive::ArchiveProblem::Kind kind) {
  using Kind = archive::ArchiveProblem::Kind;
  return kind == Kind::kDamaged ? "damaged" : kind == Kind::kIncomplete ? "incomplete" : "outdated";
}

std::string ArchiveCheckJson(const archive::ArchiveCheckReport& report,
                             const std::string& warnings) {
  std::vector<std::string> restores;
  restores.reserve(report.restores.size());
  for (const archive::TrialRestore& trial : report.restores) {
    restores.push_back(JsonObject()
                           .Add("timeline", archive::TimelineText(trial.log.timeline))
                           .Add("log", trial.log.log)
                           .Add("id", trial.base)
                           .Add("time", TimeText(trial.time_ms))
                           .Add("time_ms", trial.time_ms)
                           .Add("entries", trial.entries)
                           .Text());
  }
  std::vector<std::string> problems;
  for (const archive::ArchiveProblem& problem : report.problems) {
    JsonObject json;
    json.Add("object", problem.object).Add("message", problem.message);
    json.Add("kind", ProblemKindText(problem.kind));
    const std::optional<archive::TimeSpan>& span = problem.affects;
    const bool has_end = span && span->to_ms != archive::TimeSpan::kNoEnd;
    json.Raw("from_ms", span ? std::to_string(span->from_ms) : "null");
    json.Raw("to_ms", has_end ? std::to_string(span->to_ms) : "null");
    problems.push_back(json.Text());
  }
  std::vector<std::string> remedies;
  remedies.reserve(report.remedies.size());
  for (const std::string& remedy : report.remedies) remedies.push_back(JsonText(remedy));
  return JsonObject()
      .Add("ok", report.problems.empty())
      .Add("bases", report.bases)
      .Add("files", report.files)
      .Add("segments", report.segments)
      .Add("bytes", report.bytes)
      .Raw("restores", JsonArray(restores))
      .Raw("problems", JsonArray(problems))
      .Raw("remedies", JsonArray(remedies))
      .Raw("warnings", warnings)
      .Text();
}

void PrintArchiveCheck(const archive::ArchiveCheckReport& report, Console& console) {
  for (const archive::ArchiveProblem& problem : report.problems) {
    std::string line = ProblemKindText(problem.kind) + ": " + problem.message;
    if (const std::optional<archive::TimeSpan>& span = problem.affects;
        span && problem.kind == archive::ArchiveProblem::Kind::kDamaged) {
      const bool has_end = span->to_ms != archive::TimeSpan::kNoEnd;
      line += fmt::format("; it affects restores from {} to {}", TimeText(span->from_ms),
                          has_end ? TimeText(span->to_ms) : "the latest state");
    }
    console.WriteLine(ForTerminal(line));
  }
  for (const archive::TrialRestore& trial : report.restores) {
    console.WriteLine(fmt::format("restored and verified {} as of {}: {}",
                                  archive::TimelineAndShardText(trial.log), TimeText(trial.time_ms),
                                  Counted(trial.entries, "entry")));
  }
  for (const std::string& remedy : report.remedies) console.WriteLine("remedy: " + remedy);
  std::string summary =
      report.problems.empty() ? "all is well" : Counted(report.problems.size(), "problem");
  if (report.bases > 0) {
    summary += fmt::format(": {}, {}, {}, {}", Counted(report.bases, "base"),
                           Counted(report.files, "file"), Counted(report.segments, "segment"),
                           FormatBytes(report.bytes));
  }
  console.WriteLine(summary);
}

}  // namespace

Outcome VerifyArchive(const Common& common, const BackupArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const archive::ArchiveCheckReport report, RunArchiveCheck(arguments, console));
  const std::string warnings_json = SayWarnings(report.warnings);
  if (common.json) {
    console.WriteLine(ArchiveCheckJson(report, warnings_json));
  } else {
    PrintArchiveCheck(report, console);
  }
  return report.problems.empty() ? kExitDone : kExitNotFound;
}

}  // namespace beachdb::tools
