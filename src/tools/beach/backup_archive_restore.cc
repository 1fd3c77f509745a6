// Implements `beach backup restore` for an archive.
#include <algorithm>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "archive/restore/part_directory.h"
#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "base/utc_time.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "tools/beach/backup_archive.h"
#include "tools/beach/database.h"

namespace beachdb::tools {
namespace {

std::string RestoredText(const SurveyedArchive& opened, const BackupArguments& arguments,
                         const archive::RestorePlan& plan, const archive::RestoreReport& report) {
  const std::string& directory = arguments.directory;
  if (plan.survey.description.source == archive::SourceKind::kBackups) {
    return fmt::format("restored backup {}, made at {}, to {}", plan.base.number,
                       TimeText(report.time_ms), Readable(directory));
  }
  std::string text =
      fmt::format("restored timeline {} as of {} to {}: base {} and {}, {}",
                  archive::TimelineText(plan.survey.description.id.timeline),
                  TimeText(report.time_ms), Readable(directory), plan.base.number,
                  Counted(report.batches, "later commit"), FormatBytes(report.bytes));
  if (plan.until_ms && *plan.until_ms > plan.range.to_ms) {
    const auto ends_later = [&](const auto& log) { return log.end_ms() > plan.range.to_ms; };
    const std::string end = TimeText(plan.range.to_ms);
    // With --timeline, the other timelines have not been surveyed.
    text += arguments.timeline || std::any_of(opened.logs.begin(), opened.logs.end(), ends_later)
                ? "\nthis timeline ends at " + end
                : fmt::format("\nthe archive ends at {}, so any later write is missing", end);
  }
  return text;
}

// Refuses a plan that is known to end before the requested state. The operator may still have a
// better source, such as the server's directory, and must not discard it.
Status CheckPlanIsComplete(const archive::TimelinePlan& plan) {
  std::vector<std::string> losses = plan.lacks_writes ? plan.warnings : std::vector<std::string>();
  for (const auto& [shard, one] : plan.shards) {
    if (!one.replays || !one.range.gap || one.until_ms || one.until_position) continue;
    losses.push_back(fmt::format("the archive lacks the writes{} after {}, because of a gap",
                                 plan.is_sharded() ? fmt::format(" of shard {}", shard) : "",
                                 TimeText(one.survey.EndOf(one.range))));
  }
  if (losses.empty()) return OkStatus();
  return Error(Code::kInvalidArgument,
               fmt::format("{}; {}", fmt::join(losses, "; "), archive::kRemedyForMissingWrites));
}

archive::RestoreOptions RestoreOptionsOf(const BackupArguments& arguments,
                                         StageProgress& progress) {
  archive::RestoreOptions options = RestoreOptionsWith(progress);
  options.may_end_at_gap = arguments.force;
  return options;
}

Outcome RestoreShards(const Common& common, const BackupArguments& arguments,
                      const SurveyedArchive& opened, const archive::RestoreRequest& request,
                      const archive::TimelinePlan& plan, Console& console) {
  const auto restore = [&] {
    StageProgress progress(console, "restoring");
    return archive::RestorePartFromArchive(*opened.store, plan, arguments.part, arguments.directory,
                                           RestoreOptionsOf(arguments, progress));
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
  const std::string time = TimeText(total.time_ms);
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
  const std::string moment = request.position ? archive::PositionText(*request.position) : time;
  const std::string choice = plan.backup    ? fmt::format(" --id {}", *plan.backup)
                             : arguments.at ? " --at " + moment
                                            : "";
  console.WriteLine(fmt::format(
      "restored part {}/{} of {} as of {} to {}: {} ({}), {}", part.number, part.count, source,
      time, Readable(arguments.directory), Counted(report.node.shards.size(), "shard"),
      fmt::join(report.node.shards, ", "), FormatBytes(total.bytes)));
  if (!plan.backup && request.time_ms && total.time_ms > plan.end_ms)
    console.WriteLine("this timeline ends at " + TimeText(plan.end_ms));
  if (part.number == 1 && part.count > 1) {
    console.WriteLine(fmt::format(
        "restore each other part K on its own node with:\n"
        "  beach backup restore {} DIR --timeline {}{} --part K/{} --cluster-id {}{}{}",
        Readable(arguments.repository), timeline, choice, part.count, cluster_id,
        arguments.key_file.empty() ? "" : " --key-file FILE", arguments.force ? " --force" : ""));
  }
  console.WriteLine("start this node of the new cluster " + cluster_id + " with --cluster join");
  return kExitDone;
}

}  // namespace

Outcome RestoreArchive(const Common& common, const BackupArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const archive::RestoreRequest request, RestoreRequestOf(arguments));
  ASSIGN_OR_RETURN(const SurveyedArchive opened, OpenArchive(arguments, request.timeline));
  ASSIGN_OR_RETURN(const archive::TimelinePlan whole,
                   archive::PlanTimeline(opened.logs, request, SystemTimeMs()));
  if (!arguments.force) RETURN_IF_ERROR(CheckPlanIsComplete(whole));
  NoteOtherOwner(arguments.directory);
  if (whole.is_sharded()) return RestoreShards(common, arguments, opened, request, whole, console);
  if (arguments.part.count > 1) {
    return Error(Code::kInvalidArgument,
                 "this state is not sharded, so it has no parts: restore it once without --part, "
                 "and leave the directories of the other nodes empty");
  }
  const archive::RestorePlan& plan = whole.shards.at(cluster::kRootShard);
  const auto restore = [&] {
    StageProgress progress(
        console, request.time_ms ? "restoring " + TimeText(*request.time_ms) : "restoring");
    return archive::RestoreFromArchive(*opened.store, plan, arguments.directory,
                                       RestoreOptionsOf(arguments, progress));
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
                        .Add("time", TimeText(report.time_ms))
                        .Add("time_ms", report.time_ms)
                        .Add("end_ms", plan.survey.end_ms())
                        .Add("position", report.position)
                        .Add("commits", report.batches)
                        .Add("bytes", report.bytes)
                        .Raw("warnings", warnings_json)
                        .Text());
  return kExitDone;
}

}  // namespace beachdb::tools
