#include "archive/restore/removal.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "archive/catalog.h"
#include "archive/restore/latest_state.h"
#include "archive/restore/request_window.h"
#include "archive/restore/restore_plan.h"
#include "archive/restore/shard_tree.h"
#include "archive/shard_logs.h"
#include "base/check.h"
#include "base/try.h"
#include "base/utc_time.h"

namespace beachdb::archive {
namespace {

class ObjectRemover {
 public:
  ObjectRemover(objects::ObjectStore& store, const RemovalOptions& options)
      : store_(store), options_(options), window_(*options.network) {}

  const Removal& removal() const { return removal_; }

  // Removes the records below `end`, one after the other, so that no number is left out.
  Status RemoveRecords(LogId log, std::uint64_t end) {
    ObjectLister lister(store_, BasesFolder(log));
    for (;;) {
      ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
      if (!object) return OkStatus();
      const std::optional<std::uint64_t> number = ParseBaseName(log, object->name);
      if (!number || *number >= end) continue;
      RETURN_IF_ERROR(store_.Delete(object->name));
      removal_.bases.push_back(*number);
      Count(*object);
    }
  }

  // Removes the chosen objects of a folder in parallel, and returns when they are gone.
  Status RemoveFrom(const std::string& folder,
                    const std::function<bool(const std::string&)>& is_chosen) {
    ObjectLister lister(store_, folder);
    for (;;) {
      ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
      if (!object) break;
      if (!is_chosen(object->name)) continue;
      if (!window_.Accepts(0)) RETURN_IF_ERROR(window_.Take());
      const auto request = [store = &store_, name = object->name]() -> RequestWindow::Reply {
        RETURN_IF_ERROR(store->Delete(name));
        return std::optional<std::string>();
      };
      RETURN_IF_ERROR(window_.Add(0, request));
      Count(*object);
    }
    while (!window_.empty()) RETURN_IF_ERROR(window_.Take());
    return OkStatus();
  }

  // Removes the description last, so that an interrupted removal is found again.
  Status RemoveObjects(LogId log) {
    const auto is_of_log = [&](const std::string& name) { return IsObjectOfLog(log, name); };
    RETURN_IF_ERROR(RemoveFrom(LogFolder(log), is_of_log));
    const auto describes_log = [&](const std::string& name) {
      return name == DescriptionName(log);
    };
    return RemoveFrom(std::string(kLogsFolder), describes_log);
  }

 private:
  void Count(const objects::ObjectInfo& object) {
    ++removal_.objects;
    removal_.bytes += object.size;
    if (options_.progress) options_.progress(removal_);
  }

  objects::ObjectStore& store_;
  const RemovalOptions& options_;
  RequestWindow window_;
  Removal removal_;
};

Status CheckHasEnded(const LogSurvey& log, std::span<const LogSurvey> logs, std::uint64_t now_ms) {
  const LogDescription& own = log.description;
  const auto replaces_it = [&](const LogSurvey& other) {
    return other.description.id.timeline != own.id.timeline && !other.bases.empty() &&
           IsWrittenLater(other, log) && other.end_ms() >= own.created_ms &&
           !IsInFuture(other.end_ms(), now_ms) &&
           (other.description.source != SourceKind::kBackups || own.source == SourceKind::kBackups);
  };
  if (std::none_of(logs.begin(), logs.end(), replaces_it)) {
    return Error(Code::kInvalidArgument,
                 fmt::format("timeline {} cannot be removed, because no newer timeline has a base",
                             TimelineText(own.id.timeline)));
  }
  const std::uint64_t end_ms = std::max(log.end_ms(), own.created_ms);
  if (now_ms - std::min(now_ms, end_ms) >= kEndedTimelineMs) return OkStatus();
  return Error(Code::kInvalidArgument,
               fmt::format("timeline {} was written at {}, and may still be in use: stop its "
                           "server, and try again one hour after that time",
                           TimelineText(own.id.timeline), TimeText(end_ms)));
}

// Describes the bases of a log that stay, and what they need.
struct KeptBases {
  LogId log;
  std::uint64_t first = 0;
  std::uint64_t newest = 0;
  std::uint64_t earliest_ms = UINT64_MAX;
  std::set<std::pair<PieceFolder, std::string>> files = {};
  std::map<cluster::ShardNumber, std::uint64_t> first_of_shards = {};  // the bases that they list
};

Result<KeptBases> ReadKeptBases(const LogCatalog& catalog, std::uint64_t first,
                                std::uint64_t newest) {
  KeptBases kept{catalog.log(), first, newest};
  for (std::uint64_t age = 0; age <= newest - first; ++age) {
    ASSIGN_OR_RETURN(const std::optional<BaseRecord> record,
                     catalog.ReadBase(newest - age).WithContext("nothing is removed: "));
    if (!record && IsLogOfChild(catalog.log())) {
      return Error(Code::kCorruption,
                   fmt::format("nothing is removed: {} is missing: run beach backup verify",
                               BaseName(catalog.log(), newest - age)));
    }
    if (!record)
      return Error(Code::kBusy, "another process is pruning these backups: try again later");
    kept.earliest_ms = std::min(kept.earliest_ms, record->time_ms);
    for (const BaseFile& file : record->files) kept.files.emplace(file.folder, file.name);
    if (!record->sharded) continue;
    for (const ShardBase& shard : record->sharded->shards) {
      std::uint64_t& lowest = kept.first_of_shards.emplace(shard.shard, shard.number).first->second;
      lowest = std::min(lowest, shard.number);
    }
  }
  return kept;
}

Status RemoveOtherBases(const KeptBases& kept, ObjectRemover& remover) {
  RETURN_IF_ERROR(remover.RemoveRecords(kept.log, kept.first));
  // A backup that is being created uses the newest one's pieces, and a folder with a higher number.
  return remover.RemoveFrom(PiecesFolder(kept.log), [&](const std::string& name) {
    const std::optional<PieceId> piece = ParsePieceName(kept.log, name);
    return piece && piece->folder.number <= kept.newest &&
           !kept.files.contains(std::pair(piece->folder, piece->file));
  });
}

// Returns the logs of the shards that no kept backup lists, and that are older than all of those.
// A newer log belongs to a backup that is being created.
Result<std::vector<LogId>> FindOutdatedShards(objects::ObjectStore& store,
                                              const KeptBases& backups) {
  ASSIGN_OR_RETURN(const std::vector<LogId> logs, ListLogs(store));
  std::vector<LogId> outdated;
  for (const LogId id : logs) {
    if (id.timeline != backups.log.timeline || !IsLogOfChild(id) ||
        backups.first_of_shards.contains(ShardOfLog(id)))
      continue;
    ASSIGN_OR_RETURN(const LogSurvey survey, SurveyLog(LogCatalog(store, id)));
    if (survey.end_ms() < backups.earliest_ms) outdated.push_back(id);
  }
  return outdated;
}

}  // namespace

Result<Removal> RemoveTimeline(objects::ObjectStore& store, std::span<const LogSurvey> logs,
                               std::uint64_t timeline, std::uint64_t now_ms,
                               const RemovalOptions& options) {
  const std::vector<LogSurvey> timelines = SummarizeTimelines(logs);
  for (const LogSurvey& summary : timelines) {
    if (summary.description.id.timeline == timeline)
      RETURN_IF_ERROR(CheckHasEnded(summary, timelines, now_ms));
  }
  std::vector<LogId> ids;
  for (const LogSurvey& log : logs) {
    if (log.description.id.timeline == timeline) ids.push_back(log.description.id);
  }
  if (ids.empty()) {
    return Error(Code::kInvalidArgument,
                 fmt::format("the archive has no timeline {}: see beach backup list",
                             TimelineText(timeline)));
  }
  ObjectRemover remover(store, options);
  for (const LogId id : ids) RETURN_IF_ERROR(remover.RemoveRecords(id, UINT64_MAX));
  RETURN_IF_ERROR(remover.RemoveFrom(std::string(kKeepFolder), [&](const std::string& name) {
    const std::optional<KeepEntry> entry = ParseKeepName(name);
    return entry && entry->timeline == timeline;
  }));
  for (const LogId id : ids) RETURN_IF_ERROR(remover.RemoveObjects(id));
  return remover.removal();
}

Result<Removal> RemoveRecordsOfLog(objects::ObjectStore& store, LogId log,
                                   const RemovalOptions& options) {
  ObjectRemover remover(store, options);
  RETURN_IF_ERROR(remover.RemoveRecords(log, UINT64_MAX));
  return remover.removal();
}

Status RemoveObjectsOfLog(objects::ObjectStore& store, LogId log, const RemovalOptions& options) {
  return ObjectRemover(store, options).RemoveObjects(log);
}

Result<Removal> RemoveOldBackups(objects::ObjectStore& store, LogId log, std::uint64_t keep,
                                 const RemovalOptions& options) {
  CHECK(keep > 0);
  const LogCatalog catalog(store, log);
  ASSIGN_OR_RETURN(const BaseNumbers numbers, catalog.ListBases());
  if (numbers.usable.empty()) return Removal();
  const std::uint64_t kept = std::min<std::uint64_t>(keep, numbers.usable.size());
  if (kept < keep && !numbers.ignored.empty()) {
    return Error(Code::kCorruption,
                 fmt::format("nothing is removed: {} is missing: restore that object, or keep at "
                             "most {} backups",
                             BaseName(log, numbers.usable.front() - 1), kept));
  }
  // An earlier record would have to stay, and it may be missing only for now.
  if (kept < keep && numbers.usable.front() > 1) return Removal();
  ASSIGN_OR_RETURN(const KeptBases backups,
                   ReadKeptBases(catalog, numbers.usable.back() - kept + 1, numbers.usable.back()));
  std::vector<KeptBases> shards;
  for (const auto& [shard, first] : backups.first_of_shards) {
    const LogCatalog of_shard(store, LogOfShard(log.timeline, shard));
    ASSIGN_OR_RETURN(const BaseNumbers own, of_shard.ListBases());
    const std::uint64_t newest = std::max(first, own.newest());
    ASSIGN_OR_RETURN(shards.emplace_back(), ReadKeptBases(of_shard, first, newest));
  }
  ASSIGN_OR_RETURN(const std::vector<LogId> outdated, FindOutdatedShards(store, backups));

  ObjectRemover remover(store, options);
  RETURN_IF_ERROR(RemoveOtherBases(backups, remover));
  std::vector<std::uint64_t> removed = remover.removal().bases;
  for (const KeptBases& shard : shards) RETURN_IF_ERROR(RemoveOtherBases(shard, remover));
  for (const LogId id : outdated) {
    RETURN_IF_ERROR(remover.RemoveRecords(id, UINT64_MAX));
    RETURN_IF_ERROR(remover.RemoveObjects(id));
  }
  Removal removal = remover.removal();
  removal.bases = std::move(removed);
  return removal;
}

}  // namespace beachdb::archive
