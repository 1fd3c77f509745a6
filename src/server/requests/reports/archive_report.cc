#include "reports/archive_report.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <utility>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/utc_time.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

constexpr std::size_t kArchiveTextBytesMax = 1000;

std::uint64_t ArchiveLagMs(const Shard& shard, const ArchiveStatus& status) {
  if (status.oldest_unarchived_ms == 0) return 0;
  const std::uint64_t now_ms = shard.service.clock.WallMicros() / 1000;
  // A lag of 0 would say that the write is archived.
  return now_ms > status.oldest_unarchived_ms ? now_ms - status.oldest_unarchived_ms : 1;
}

std::string ArchiveTimelineText(const ArchiveStatus& status) {
  return status.timeline == 0 ? "none" : fmt::format("{:016x}", status.timeline);
}

}  // namespace

void CollectArchiveMetrics(const Shard& shard, std::vector<ExportedMetric>& all) {
  if (shard.archive == nullptr) return;
  const ArchiveStatus status = shard.archive->status();
  const auto add = [&](const char* name, const char* metric, auto value, const char* help) {
    all.push_back({"Persistence", name, metric, static_cast<double>(value), help});
  };
  // clang-format off
  add("archive_failing", "archive_failing", !status.problem.empty(),
      "1 while the archive has a problem that /status describes, and 0 otherwise.");
  add("archive_lag_seconds", "archive_lag_seconds",
      static_cast<double>(ArchiveLagMs(shard, status)) / 1000,
      "Age of the oldest write that is not known to be archived, in seconds, or 0 if there is "
      "none.");
  add("archive_position", "archive_position", status.position,
      "Position of the last archived batch. It is a sequence number, or a Raft index in a "
      "cluster.");
  add("archive_restorable_from_time", "archive_restorable_from_timestamp_seconds",
      (status.restorable_from_ms + 999) / 1000,  // An earlier time may be in another timeline.
      "Start of the latest range of time that can be restored, in seconds since 1970, or 0.");
  add("archive_restorable_to_time", "archive_restorable_to_timestamp_seconds",
      status.restorable_to_ms / 1000,
      "End of the latest range of time that can be restored, in seconds since 1970, or 0.");
  add("archive_last_base_time", "archive_last_base_timestamp_seconds", status.last_base_ms / 1000,
      "Time of the newest base in the archive, in seconds since 1970, or 0.");
  add("archive_base_interval_seconds", "archive_base_interval_seconds",
      shard.service.settings.archive_base_interval / kSecond,
      "Time between two bases (the option archive-base-interval), in seconds.");
  add("archive_base_in_progress", "archive_base_in_progress", status.uploads_base,
      "1 while this server uploads a base, and 0 otherwise.");
  add("archive_segments", "archive_segments_total", status.segments,
      "Number of segments of writes that this server added to the archive.");
  add("archive_bases", "archive_bases_total", status.bases,
      "Number of bases that this server added to the archive.");
  add("archive_gaps", "archive_gaps_total", status.gaps,
      "Number of gaps that this server recorded. A gap is a time that cannot be restored.");
  add("archive_uploaded_bytes", "archive_uploaded_bytes_total", status.uploaded_bytes,
      "Bytes that this server uploaded to the archive.");
  add("archive_requests", "archive_requests_total", status.requests,
      "Number of requests that this server sent to the archive's store, including retries.");
  add("archive_failures", "archive_failures_total", status.failures,
      "Number of times that a step of the archive failed and had to be repeated.");
  // clang-format on
}

void AddArchiveMessage(const Shard& shard, std::vector<std::string>& messages) {
  if (shard.archive == nullptr) return;
  ArchiveStatus status = shard.archive->status();
  const bool is_in_diagnosis = status.is_stopped && shard.service.cluster != nullptr;
  if (!status.problem.empty() && !is_in_diagnosis) messages.push_back(std::move(status.problem));
}

void AddStoppedArchives(const Shard& root, cluster::ClusterStatus& status) {
  if (root.archive != nullptr) {
    const ArchiveStatus own = root.archive->status();
    if (own.is_stopped)
      status.problems.push_back("This node has stopped archiving: " + own.problem);
  }
  for (const cluster::MemberStatus& one : status.members) {
    if (!one.live || !one.report || one.member.id == status.self ||
        std::ranges::count(one.report->options, kArchiveStoppedClaim,
                           &cluster::ReportedOption::name) == 0)
      continue;
    status.problems.push_back(
        fmt::format("Node {} has stopped archiving, because it lacks the archive's volume, or the "
                    "archive is not its own. Its own status and its log give the remedy.",
                    cluster::IdText(one.member.id)));
  }
}

std::string ArchiveInfoLines(const Shard& shard) {
  if (shard.archive == nullptr) return "";
  const ArchiveStatus status = shard.archive->status();
  return fmt::format("archive_url:{}\r\narchive_timeline:{}\r\n",
                     EscapeBytes(status.url, kArchiveTextBytesMax), ArchiveTimelineText(status));
}

std::string WithArchiveText(const Shard& shard, std::string text) {
  if (shard.archive == nullptr) return text;
  const ArchiveStatus status = shard.archive->status();
  const std::string range =
      status.restorable_from_ms == 0
          ? "no restorable time is known"
          : fmt::format("restorable from {} to {}", TimeText(status.restorable_from_ms),
                        TimeText(status.restorable_to_ms));
  if (!text.ends_with('\n')) text += '\n';
  text += fmt::format("archive: {}, timeline {}, {}, lag {:.1f} s{}\n",
                      EscapeBytes(status.url, kArchiveTextBytesMax), ArchiveTimelineText(status),
                      range, std::ceil(static_cast<double>(ArchiveLagMs(shard, status)) / 100) / 10,
                      status.uploads_base ? ", uploading a base" : "");
  if (!status.keep_notice.empty()) text += "notice: " + status.keep_notice + "\n";
  if (!status.problem.empty())
    text += "problem: " + EscapeBytes(status.problem, kArchiveTextBytesMax) + "\n";
  return text;
}

std::string WithArchiveJson(const Shard& shard, std::string json) {
  if (shard.archive == nullptr) return json;
  const ArchiveStatus status = shard.archive->status();
  JsonObject object;
  object.Add("url", status.url)
      .Raw("timeline", status.timeline == 0 ? "null" : JsonQuote(ArchiveTimelineText(status)))
      .Raw("problem", status.problem.empty() ? "null" : JsonText(status.problem))
      .Raw("keep_notice", status.keep_notice.empty() ? "null" : JsonText(status.keep_notice))
      .Add("position", status.position)
      .Add("lag_ms", ArchiveLagMs(shard, status))
      .Add("restorable_from_ms", status.restorable_from_ms)
      .Add("restorable_to_ms", status.restorable_to_ms)
      .Add("last_base_ms", status.last_base_ms)
      .Add("base_in_progress", status.uploads_base);
  json.insert(json.size() - 1, R"(,"archive":)" + object.Text());
  return json;
}

}  // namespace beachdb::service
