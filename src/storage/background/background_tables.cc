// Adds ingested and bulk-loaded tables to the tree while compactions may be running.
#include <algorithm>
#include <string_view>
#include <utility>

#include "background/background.h"
#include "base/failpoint.h"

namespace beachdb {

// Returns the deepest level in which `table` can be placed, or 0 if no level qualifies. A level
// qualifies if two conditions hold. First, `table` overlaps no table in that level or in a level
// above it. Second, no running compaction is writing an overlapping key range to that level.
int Background::LevelForLocked(const Version& version, const FileMetadata& table) const {
  const std::string_view smallest = table.smallest;
  const std::string_view largest = table.largest;
  int level = 0;
  for (int deeper = 0; deeper < kLevels; ++deeper) {
    if (!version.Overlapping(deeper, &smallest, &largest).empty()) break;
    const bool contested =
        std::any_of(writing_.begin(), writing_.end(), [&](const Extent& writing) {
          return writing.output_level == deeper && writing.smallest <= table.largest &&
                 table.smallest <= writing.largest;
        });
    if (!contested) level = deeper;
  }
  return level;
}

Status Background::InstallTables(const std::vector<FileMetadata>& tables, Seqno last_seqno) {
  const std::uint64_t started = context_.clock.MonotonicNanos();
  VersionEdit edit;
  edit.last_seqno = last_seqno;
  Event event{.kind = EventKind::kIngest, .output_level = 0};
  {
    MutexLock lock(mu_);
    // Keep new compactions from starting until the tables are installed. The compaction picker
    // cannot see the tables yet, so it could choose an output range that overlaps them.
    ++installing_;
    const VersionRef version = tree_.version();
    for (const FileMetadata& table : tables) {
      const int level = LevelForLocked(*version, table);
      edit.added.push_back({level, table});
      event.output_level = std::max(event.output_level, level);
      event.outputs.push_back(table.number);
      event.bytes_written += table.size;
      event.entries += table.entries;
    }
  }
  Status installed = ErrorPoint("ingest_publish_error");  // FAILPOINT: ingest_publish_error
  if (installed.ok()) installed = tree_.InstallEdit(std::move(edit));
  {
    MutexLock lock(mu_);
    --installing_;
    progress_.NotifyAll();
  }
  if (!installed.ok() && MayBeInstalled(installed.error())) health_.Poison(installed.error());
  Kick();
  if (!installed.ok()) return installed;
  CrashPoint("ingest_after_publish");  // FAILPOINT: ingest_after_publish
  NoteShape();
  ReportEvent(std::move(event), started);
  return OkStatus();
}

}  // namespace beachdb
