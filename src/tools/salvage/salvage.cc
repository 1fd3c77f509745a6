#include "tools/salvage/salvage.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "archive/timeline_file.h"
#include "base/strings.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "engine/find_database.h"
#include "format/file_names.h"
#include "io/file_system.h"
#include "kv/range_cover.h"
#include "search/catalog.h"
#include "tools/inspect/closed_database.h"
#include "tools/salvage/log_entries.h"
#include "tools/salvage/lost_values.h"
#include "tools/salvage/merge.h"
#include "tools/salvage/source.h"
#include "tools/salvage/table_blocks.h"
#include "tools/salvage/table_cursor.h"
#include "types/direct_records.h"

namespace beachdb::tools {
namespace {

std::string WithoutSlash(std::string path) {
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return path;
}

std::string ParentOf(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

Status CheckAbsent(FileSystem& fs, const std::string& path, const char* remedy) {
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (!exists) return OkStatus();
  return Error(Code::kInvalidArgument,
               fmt::format("{} already exists and is not overwritten: {}", path, remedy));
}

// Creates a database in `directory` from the merged sources.
Status WriteDatabase(const SalvageOptions& options, const std::string& directory,
                     const ClockRecord& clock, MergeSources sources, LostValues& lost,
                     SalvageReport& report) {
  Options with;
  with.error_if_exists = true;
  with.log = [](LogLevel, std::string_view) {};
  ASSIGN_OR_RETURN(Db db, Db::Open(directory, with));
  if (clock.kind != ClockKind::kSystem) {
    // The copy records that its TTLs refer to the application's clock, as the source does.
    const std::uint64_t now = clock.kind == ClockKind::kOwn ? StoppedTime(clock) : 0;
    RETURN_IF_ERROR(db.SetClock([now] { return now; }));
  }
  const auto progress = [&](std::uint64_t done) {
    if (options.progress) options.progress(done, report.entries);
  };
  ASSIGN_OR_RETURN(const MergeCounts counts, MergeInto(db, std::move(sources), lost, progress));
  report.keys = counts.keys - counts.internal_records;
  report.internal_records = counts.internal_records;
  if (counts.unreferenced_values > 0) {
    report.may_reappear.push_back(fmt::format(
        "large values were copied for {} of the keys in lost parts: such a key may have been "
        "deleted or overwritten since, and it has lost its TTL",
        counts.unreferenced_values));
  }
  // A key may be lost while its index records are not, or the other way round.
  types::DirectRecords records(db);
  if (const Status restarted = search::RestartBackfills(records); !restarted.ok()) {
    report.notes.push_back("the search indexes may be wrong, so drop and create them again: " +
                           restarted.error().message());
  }
  RETURN_IF_ERROR(db.SyncWal());
  RETURN_IF_ERROR(db.Flush());
  return db.Close();
}

// Reports the unreadable parts of a table of a level, and notes the references that they may have
// held.
void AddLosses(SalvageSource& source, const SalvageSource::Table& table, TableBlocks& found,
               SalvageReport& report) {
  if (found.lost_entries && found.losses.size() > 1) {
    report.notes.push_back(fmt::format("{}: {} entries are lost in {} places",
                                       found.losses.front().file, *found.lost_entries,
                                       found.losses.size()));
  }
  // The tables that a MANIFEST lists account for all references up to its last seqno.
  if (found.lost_seqnos && source.has_manifest && table.recorded == nullptr) {
    found.lost_seqnos->smallest = std::max(found.lost_seqnos->smallest, source.last_seqno + 1);
  }
  for (Loss& loss : found.losses) {
    if (found.lost_seqnos)
      source.lost_references.push_back({loss.from, loss.to, *found.lost_seqnos});
    report.losses.push_back(std::move(loss));
  }
}

std::vector<TableBlocks> ReadTables(FileSystem& fs, SalvageSource& source, LostValues& lost,
                                    SalvageReport& report) {
  std::vector<TableBlocks> tables;
  for (const SalvageSource::Table& table : source.tables) {
    tables.push_back(
        FindBlocks(fs, source.directory, source.identity, table.number, table.recorded.get()));
    TableBlocks& found = tables.back();
    ++report.tables;
    if (found.baseless) {
      report.may_reappear.push_back(
          fmt::format("{} was loaded as a whole, and only a MANIFEST knows when: what it holds "
                      "counts as older than everything else",
                      TableName(table.number)));
    }
    report.blocks += found.blocks.size();
    report.entries += found.entries;
    if (table.holds_values || found.holds_values) {
      for (Loss& damage : found.losses) lost.AddDamage(std::move(damage));
    } else {
      AddLosses(source, table, found, report);
    }
  }
  return tables;
}

RangeCover CoverOf(const std::vector<TableBlocks>& tables, const LogContents& logs) {
  std::vector<RangeTombstone> ranges;
  const auto add = [&](const std::vector<SalvagedRange>& found) {
    for (const SalvagedRange& range : found)
      ranges.push_back({range.begin, range.end, range.seqno});
  };
  for (const TableBlocks& table : tables) add(table.ranges);
  add(logs.ranges);
  return RangeCover(std::move(ranges));
}

}  // namespace

Result<SalvageReport> Salvage(const SalvageOptions& options) {
  FileSystem& fs = PosixFileSystem();
  const std::string destination = WithoutSlash(options.destination);
  const std::string unfinished = destination + ".unfinished";
  RETURN_IF_ERROR(CheckAbsent(fs, destination, "name another directory"));
  RETURN_IF_ERROR(CheckAbsent(fs, unfinished, "an interrupted salvage left it; remove it"));
  if (destination.starts_with(WithoutSlash(options.source) + "/")) {
    return Error(
        Code::kInvalidArgument,
        fmt::format("{} is inside {}, which salvage does not change: name another directory",
                    destination, options.source));
  }
  SalvageReport report;
  ASSIGN_OR_RETURN(const std::string path, DatabasePath(options.source));
  if (!RefuseShardedDirectory(fs, path, LogOwner::kDatabase).ok()) {
    report.notes.emplace_back(
        "the source is one replica of a sharded cluster: the copy lacks the keys of all other "
        "shards, and may have outdated versions of some of them");
  }
  if (!RefuseMemberDirectory(fs, path).ok()) {
    report.notes.emplace_back(
        "the source belongs to a cluster member: writes that are only in its Raft log are not "
        "copied, and beach cluster rejoin fetches intact data from the other members");
  }
  // The check is only advice, so a failing disk must not end the salvage here.
  if (const Result<bool> archived = archive::HasTimelineFile(fs, options.source);
      archived.ok() && *archived) {
    report.notes.emplace_back(
        "the source has an archive, from which beach backup restore may bring back more; the copy "
        "is a new database, so its server needs another archive prefix");
  }
  ASSIGN_OR_RETURN(SalvageSource source, SalvageSource::Look(fs, path, report));
  LostValues lost(source, report);
  const std::vector<TableBlocks> tables = ReadTables(fs, source, lost, report);
  const LogContents logs = ReadLogs(fs, source, report);
  if (!report.losses.empty()) {
    report.may_reappear.emplace_back(
        "where a lost part held the newest version or the deletion of a key, an older version "
        "shows");
  }

  MergeSources sources{logs.entries, {}, CoverOf(tables, logs), std::move(source.lost_references)};
  // Add the tables from newest to oldest. If two entries have the same key and sequence number, the
  // merge keeps the entry from the input that was added first. The entry in the newer table is the
  // right one to keep, because a compaction wrote it to replace the older entry.
  for (auto table = tables.rbegin(); table != tables.rend(); ++table) {
    sources.tables.emplace_back(fs, *table);
  }
  RETURN_IF_ERROR(
      WriteDatabase(options, unfinished, source.state.clock, std::move(sources), lost, report)
          .WithContext("writing " + unfinished + ": "));
  std::stable_sort(report.losses.begin(), report.losses.end(), [](const Loss& a, const Loss& b) {
    return std::tie(a.file, a.begin) < std::tie(b.file, b.begin);
  });
  RETURN_IF_ERROR(fs.Rename(unfinished, destination));
  RETURN_IF_ERROR(fs.SyncDirectory(ParentOf(destination)));
  return report;
}

}  // namespace beachdb::tools
