#include "tools/beach/backup_archive.h"

#include <malloc.h>
#include <stdlib.h>

#include <algorithm>
#include <cerrno>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "archive/restore/part_directory.h"
#include "archive/restore/removal.h"
#include "archive/restore/restore.h"
#include "archive/restore/time_text.h"
#include "archive/restore/verify.h"
#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"
#include "io/environment.h"
#include "io/posix_error.h"
#include "net/network.h"
#include "objects/open_store.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "tools/beach/database.h"
#include "tools/cli/progress.h"
#include "types/checker.h"
#include "types/snapshot_records.h"

namespace beachdb::tools {
namespace {

std::uint64_t SystemTimeMs() { return SystemClock().WallMicros() / 1000; }

// Returns the name of an option in the arguments that only an archive has, or nullptr.
const char* OptionOfArchives(const BackupArguments& arguments) {
  if (arguments.at) return "--at";
  if (arguments.timeline) return "--timeline";
  if (arguments.part.count > 1) return "--part";
  if (arguments.events) return "--events";
  if (arguments.latest) return "--latest";
  if (arguments.no_restore) return "--no-restore";
  return arguments.temp_directory.empty() ? nullptr : "--temp-dir";
}

// Shows one progress line for each stage of a restore or a check.
class StageProgress {
 public:
  StageProgress(const Console& console, std::string what)
      : console_(console), what_(std::move(what)) {}

  void Show(const archive::RestoreProgress& done) {
    using Stage = archive::RestoreProgress::Stage;
    if (!line_ || done.stage != stage_ || done.bytes < bytes_) {
      const char* const part = done.stage == Stage::kReadBase       ? "base"
                               : done.stage == Stage::kReadSegments ? "writes"
                                                                    : "database";
      line_.emplace(console_, fmt::format("{}: {}", what_, part), Progress::kBytes);
    }
    stage_ = done.stage;
    bytes_ = done.bytes;
    line_->Show(done.bytes, done.part, done.whole);
  }

 private:
  const Console& console_;
  const std::string what_;
  std::optional<Progress> line_;
  archive::RestoreProgress::Stage stage_ = {};
  std::uint64_t bytes_ = 0;
};

archive::RestoreOptions RestoreOptionsWith(StageProgress& progress) {
  archive::RestoreOptions options;
  options.database.write_buffer = options.database.memory_budget / 4;
  options.database.compaction_threads =
      std::clamp(static_cast<int>(std::thread::hardware_concurrency()) - 1, 1, 4);
  options.database.environment = &SystemEnvironment();
  options.network = &net::PosixNetwork();
  options.progress = [&progress](const archive::RestoreProgress& done) { progress.Show(done); };
  return options;
}

Result<archive::RestoreRequest> RestoreRequestOf(const BackupArguments& arguments) {
  archive::RestoreRequest request{.timeline = arguments.timeline};
  if (arguments.id != 0) request.base = arguments.id;
  if (arguments.at == "now") {
    request.time_ms = SystemTimeMs();
  } else if (arguments.at) {
    ASSIGN_OR_RETURN(request.time_ms, archive::ParseTimeText(*arguments.at).WithContext("--at: "));
  }
  return request;
}

// Prints the warnings on stderr, and returns them as a JSON array.
std::string SayWarnings(const std::vector<std::string>& warnings) {
  std::vector<std::string> quoted;
  for (const std::string& warning : warnings) {
    Say("beach", "warning: " + warning);
    quoted.push_back(JsonText(warning));
  }
  return JsonArray(quoted);
}

std::string RestoredText(const SurveyedArchive& opened, const BackupArguments& arguments,
                         const archive::RestorePlan& plan, const archive::RestoreReport& report) {
  const std::string& directory = arguments.directory;
  if (plan.survey.description.source == archive::SourceKind::kBackups) {
    return fmt::format("restored backup {}, made at {}, to {}", plan.base.number,
                       archive::TimeText(report.time_ms), Readable(directory));
  }
  std::string text =
      fmt::format("restored timeline {} as of {} to {}: base {} and {}, {}",
                  archive::TimelineText(plan.survey.description.id.timeline),
                  archive::TimeText(report.time_ms), Readable(directory), plan.base.number,
                  Counted(report.batches, "later commit"), FormatBytes(report.bytes));
  if (plan.until_ms && *plan.until_ms > plan.range.to_ms) {
    const auto ends_later = [&](const auto& log) { return log.end_ms() > plan.range.to_ms; };
    const std::string end = archive::TimeText(plan.range.to_ms);
    // With --timeline, the other timelines have not been surveyed.
    text += arguments.timeline || std::any_of(opened.logs.begin(), opened.logs.end(), ends_later)
                ? "\nthis timeline ends at " + end
                : fmt::format("\nthe archive ends at {}, and has no later write", end);
  }
  return text;
}

Outcome RestoreShards(const Common& common, const BackupArguments& arguments,
                      const SurveyedArchive& opened, const archive::TimelinePlan& plan,
                      Console& console) {
  const auto restore = [&] {
    StageProgress progress(console, "restoring");
    return archive::RestorePartFromArchive(*opened.store, plan, arguments.part, arguments.directory,
                                           RestoreOptionsWith(progress));
  };
  ASSIGN_OR_RETURN(const archive::PartReport report, restore());
  const archive::RestoreReport& total = report.total;
  std::vector<std::string> warnings = plan.warnings;
  warnings.insert(warnings.end(), total.warnings.begin(), total.warnings.end());
  for (const cluster::ShardNumber shard : report.node.shards) {
    for (const archive::ObjectProblem& problem : plan.shards.at(shard).survey.problems)
      warnings.push_back(problem.message);
  }
  const std::string warnings_json = SayWarnings(warnings);
  const std::string timeline = archive::TimelineText(plan.timeline);
  const std::string time = archive::TimeText(total.time_ms);
  const std::string cluster_id = cluster::IdText(report.node.cluster);
  const archive::PartChoice& part = arguments.part;
  if (common.json) {
    console.WriteLine(JsonObject()
                          .Bytes("directory", arguments.directory)
                          .Add("timeline", timeline)
                          .Add("time", time)
                          .Add("time_ms", total.time_ms)
                          .Add("end_ms", plan.end_ms)
                          .Add("commits", total.batches)
                          .Add("bytes", total.bytes)
                          .Raw("id", plan.backup ? std::to_string(*plan.backup) : "null")
                          .Add("cluster_id", cluster_id)
                          .Add("part", part.number)
                          .Add("parts", part.count)
                          .Raw("shards", fmt::format("[{}]", fmt::join(report.node.shards, ",")))
                          .Raw("warnings", warnings_json)
                          .Text());
    return kExitDone;
  }
  const std::string source =
      plan.backup ? fmt::format("backup {}", *plan.backup) : "timeline " + timeline;
  const std::string choice = plan.backup    ? fmt::format(" --id {}", *plan.backup)
                             : arguments.at ? " --at " + time
                                            : "";
  console.WriteLine(fmt::format(
      "restored part {}/{} of {} as of {} to {}: {} ({}), {}", part.number, part.count, source,
      time, Readable(arguments.directory), Counted(report.node.shards.size(), "shard"),
      fmt::join(report.node.shards, ", "), FormatBytes(total.bytes)));
  if (!plan.backup && total.time_ms > plan.end_ms)
    console.WriteLine("this timeline ends at " + archive::TimeText(plan.end_ms));
  if (part.number == 1 && part.count > 1) {
    console.WriteLine(
        fmt::format("restore each other part K on its own node with:\n"
                    "  beach backup restore {} DIR --timeline {}{} --part K/{} --cluster-id {}",
                    Readable(arguments.repository), timeline, choice, part.count, cluster_id));
  }
  console.WriteLine("start this node of the new cluster " + cluster_id + " with --cluster join");
  return kExitDone;
}

// Creates a directory that only this user can read, because a trial restore holds all data.
Result<std::string> MakeScratchDirectory(std::string parent) {
  const char* const variable = ::getenv("TMPDIR");
  if (parent.empty()) parent = variable != nullptr && *variable != '\0' ? variable : "/tmp";
  std::string path = JoinPath(parent, "beach-XXXXXX");
  if (::mkdtemp(path.data()) != nullptr) return path;
  const int error = errno;
  return PosixError("creating a directory for the trial restore in " + parent, error);
}

Result<std::vector<std::string>> FindBadCollections(const Db& db) {
  types::SnapshotRecords records(db);
  ASSIGN_OR_RETURN(types::CollectionsReport report, types::CheckAllCollections(records));
  return std::move(report.problems);
}

Result<archive::ArchiveCheckReport> RunArchiveCheck(const BackupArguments& arguments,
                                                    const Console& console) {
  ASSIGN_OR_RETURN(const archive::RestoreRequest request, RestoreRequestOf(arguments));
  ASSIGN_OR_RETURN(const SurveyedArchive opened,
                   OpenArchive(arguments.repository, arguments.timeline));
  StageProgress progress(console, "verifying");
  archive::ArchiveCheck check{.restore = RestoreOptionsWith(progress),
                              .check_database = FindBadCollections};
  if (arguments.latest || request.time_ms || request.base) check.only = request;
  if (arguments.no_restore) return archive::VerifyArchive(*opened.store, opened.logs, check);
  ASSIGN_OR_RETURN(check.scratch, MakeScratchDirectory(arguments.temp_directory));
  Result<archive::ArchiveCheckReport> report =
      archive::VerifyArchive(*opened.store, opened.logs, check);
  const Status removed = PosixFileSystem().RemoveDirectory(check.scratch);
  if (!report.ok() && report.error().code() == Code::kNoSpace) {
    return Error(Code::kNoSpace, report.error().message() +
                                     ": name another place with --temp-dir, or add --no-restore");
  }
  if (report.ok() && !removed.ok()) return removed.error();
  return report;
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
                           .Add("time", archive::TimeText(trial.time_ms))
                           .Add("time_ms", trial.time_ms)
                           .Add("entries", trial.entries)
                           .Text());
  }
  std::vector<std::string> problems;
  for (const archive::ArchiveProblem& problem : report.problems) {
    JsonObject json;
    json.Add("object", problem.object).Add("message", problem.message);
    const std::optional<archive::TimeSpan>& span = problem.affects;
    const bool has_end = span && span->to_ms != archive::TimeSpan::kNoEnd;
    json.Raw("from_ms", span ? std::to_string(span->from_ms) : "null");
    json.Raw("to_ms", has_end ? std::to_string(span->to_ms) : "null");
    problems.push_back(json.Text());
  }
  return JsonObject()
      .Add("ok", report.problems.empty())
      .Add("bases", report.bases)
      .Add("files", report.files)
      .Add("segments", report.segments)
      .Add("bytes", report.bytes)
      .Raw("restores", JsonArray(restores))
      .Raw("problems", JsonArray(problems))
      .Raw("warnings", warnings)
      .Text();
}

void PrintArchiveCheck(const archive::ArchiveCheckReport& report, Console& console) {
  for (const archive::ArchiveProblem& problem : report.problems) {
    std::string line = "damaged: " + problem.message;
    if (const std::optional<archive::TimeSpan>& span = problem.affects) {
      const bool has_end = span->to_ms != archive::TimeSpan::kNoEnd;
      line += fmt::format("; it affects restores from {} to {}", archive::TimeText(span->from_ms),
                          has_end ? archive::TimeText(span->to_ms) : "the latest state");
    }
    console.WriteLine(ForTerminal(line));
  }
  for (const archive::TrialRestore& trial : report.restores) {
    console.WriteLine(fmt::format(
        "restored and verified {} as of {}: {}", archive::TimelineAndShardText(trial.log),
        archive::TimeText(trial.time_ms), Counted(trial.entries, "entry")));
  }
  std::string summary =
      report.problems.empty() ? "all is well" : Counted(report.problems.size(), "problem");
  if (report.bases > 0) {
    summary += fmt::format(": {}, {}, {}, {}", Counted(report.bases, "base"),
                           Counted(report.files, "file"), Counted(report.segments, "segment"),
                           FormatBytes(report.bytes));
  }
  console.WriteLine(summary);
}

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
    ASSIGN_OR_RETURN(const SurveyedArchive all, OpenArchive(arguments.repository, std::nullopt));
    return archive::RemoveTimeline(*all.store, all.logs, *arguments.timeline, SystemTimeMs(),
                                   options);
  }
  ASSIGN_OR_RETURN(const SurveyedArchive opened,
                   OpenArchive(arguments.repository, arguments.timeline));
  ASSIGN_OR_RETURN(const archive::LogId log, LogToPrune(opened));
  return archive::RemoveOldBackups(*opened.store, log, arguments.keep, options);
}

}  // namespace

Result<bool> NamesArchive(const BackupArguments& arguments) {
  const std::string& address = arguments.repository;
  const char* const option = OptionOfArchives(arguments);
  // If the directory cannot be listed, the command that follows reports why.
  const Result<std::vector<std::string>> names = PosixFileSystem().List(address);
  if (!names.ok())
    return objects::IsUrl(address) || address.starts_with("s3:") || option != nullptr;
  if (std::find(names->begin(), names->end(), "REPOSITORY") == names->end()) {
    const auto is_of_archive = [](const std::string& name) {
      return name + "/" == archive::kLogsFolder || archive::ParseLogText(name).has_value();
    };
    return option != nullptr || std::any_of(names->begin(), names->end(), is_of_archive);
  }
  if (option == nullptr) return false;
  return Error(
      Code::kInvalidArgument,
      fmt::format("{} needs an archive, but {} is a repository of backups: choose a backup "
                  "with --id",
                  option, address));
}

Result<SurveyedArchive> OpenArchive(const std::string& address,
                                    std::optional<std::uint64_t> timeline) {
  // Many threads allocate the replies of the store. If each had an arena of its own, each would
  // keep the memory of its largest replies, which together is several times the read-ahead.
  ::mallopt(M_ARENA_MAX, 1);
  SurveyedArchive opened;
  ASSIGN_OR_RETURN(opened.store, objects::OpenStore(address, SystemEnvironment()));
  ASSIGN_OR_RETURN(opened.logs, archive::SurveyArchive(*opened.store, timeline));
  if (!opened.logs.empty()) return opened;
  const std::string url = opened.store->url();
  if (!objects::IsUrl(address)) {
    ASSIGN_OR_RETURN(const bool exists, PosixFileSystem().Exists(address));
    if (!exists) return Error(Code::kInvalidArgument, url + " does not exist: check the path");
  }
  return Error(Code::kInvalidArgument,
               timeline ? fmt::format("{} has no timeline {}: see beach backup list", url,
                                      archive::TimelineText(*timeline))
                        : url +
                              " holds no archive and no backups yet: wait for the first upload "
                              "of a new server, or else check the address and the server's log");
}

Outcome RestoreArchive(const Common& common, const BackupArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const archive::RestoreRequest request, RestoreRequestOf(arguments));
  ASSIGN_OR_RETURN(const SurveyedArchive opened,
                   OpenArchive(arguments.repository, arguments.timeline));
  ASSIGN_OR_RETURN(const archive::TimelinePlan whole,
                   archive::PlanTimeline(opened.logs, request, SystemTimeMs()));
  NoteOtherOwner(arguments.directory);
  if (whole.is_sharded()) return RestoreShards(common, arguments, opened, whole, console);
  if (arguments.part.count > 1) {
    return Error(Code::kInvalidArgument,
                 "this state is not sharded, so it has no parts: restore it once without --part, "
                 "and leave the directories of the other nodes empty");
  }
  const archive::RestorePlan& plan = whole.shards.at(cluster::kRootShard);
  const auto restore = [&] {
    StageProgress progress(console, request.time_ms
                                        ? "restoring " + archive::TimeText(*request.time_ms)
                                        : "restoring");
    return archive::RestoreFromArchive(*opened.store, plan, arguments.directory,
                                       RestoreOptionsWith(progress));
  };
  ASSIGN_OR_RETURN(const archive::RestoreReport report, restore());
  std::vector<std::string> warnings = whole.warnings;
  warnings.insert(warnings.end(), report.warnings.begin(), report.warnings.end());
  for (const archive::ObjectProblem& problem : plan.survey.problems)
    warnings.push_back(problem.message);
  const std::string warnings_json = SayWarnings(warnings);
  if (!common.json) {
    console.WriteLine(RestoredText(opened, arguments, plan, report));
    return kExitDone;
  }
  console.WriteLine(JsonObject()
                        .Add("id", plan.base.number)
                        .Bytes("directory", arguments.directory)
                        .Add("timeline", archive::TimelineText(plan.survey.description.id.timeline))
                        .Add("time", archive::TimeText(report.time_ms))
                        .Add("time_ms", report.time_ms)
                        .Add("end_ms", plan.survey.end_ms())
                        .Add("position", report.position)
                        .Add("commits", report.batches)
                        .Add("bytes", report.bytes)
                        .Raw("warnings", warnings_json)
                        .Text());
  return kExitDone;
}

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
