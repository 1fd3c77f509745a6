#include "archive/pruning.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "archive/clock_steps.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

// Describes what the existing records of a log need.
struct NeedsOfBases {
  struct Base {
    std::uint64_t number = 0;
    std::uint64_t time_ms = UINT64_MAX;  // unknown if the record is damaged
  };

  std::vector<Base> bases;  // oldest first
  std::set<std::pair<PieceFolder, std::string>> files;
  // The newest record that is damaged or missing may list any piece in a folder up to its number.
  std::uint64_t newest_unknown = 0;
  std::uint64_t segment = UINT64_MAX;
  std::uint64_t position = UINT64_MAX;
};

// Returns nullopt if another writer has deleted a record meanwhile. There may then be a newer
// record that lists the same pieces.
Result<std::optional<NeedsOfBases>> ReadNeedsOfBases(const LogCatalog& catalog) {
  ASSIGN_OR_RETURN(const BaseNumbers listed, catalog.ListBases());
  std::vector<std::uint64_t> numbers = listed.ignored;
  numbers.insert(numbers.end(), listed.usable.begin(), listed.usable.end());
  NeedsOfBases needs;
  for (const std::uint64_t number : numbers) {
    const Result<std::optional<BaseRecord>> read = catalog.ReadBase(number);
    if (!read.ok() && read.error().code() != Code::kCorruption) return read.error();
    if (!read.ok()) {
      if (needs.bases.empty()) needs.segment = needs.position = 0;
      needs.bases.push_back({.number = number});
      needs.newest_unknown = number;
      continue;
    }
    const std::optional<BaseRecord>& record = *read;
    if (!record) return std::optional<NeedsOfBases>();
    needs.bases.push_back({number, record->time_ms});
    needs.segment = std::min(needs.segment, record->segment);
    needs.position = std::min(needs.position, record->position);
    for (const BaseFile& file : record->files) needs.files.emplace(file.folder, file.name);
  }
  return std::optional(std::move(needs));
}

Status PrunePieces(const LogCatalog& catalog, const NeedsOfBases& needs) {
  ObjectLister lister(catalog.store(), PiecesFolder(catalog.log()));
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) return OkStatus();
    const std::optional<PieceId> id = ParsePieceName(catalog.log(), object->name);
    if (!id || id->folder.number <= needs.newest_unknown) continue;
    if (id->folder.number > needs.bases.back().number) return OkStatus();
    if (!needs.files.contains({id->folder, id->file}))
      RETURN_IF_ERROR(catalog.store().Delete(object->name));
  }
}

Status PruneSegments(const LogCatalog& catalog, const NeedsOfBases& needs) {
  ObjectLister lister = catalog.Segments(0);
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) return OkStatus();
    const std::optional<std::uint64_t> after = ParseSegmentName(catalog.log(), object->name);
    if (!after) continue;
    if (*after >= needs.segment) return OkStatus();
    RETURN_IF_ERROR(catalog.store().Delete(object->name));
  }
}

Status PruneRuns(const LogCatalog& catalog, const NeedsOfBases& needs) {
  ObjectLister lister(catalog.store(), RunsFolder(catalog.log()));
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) return OkStatus();
    const std::optional<SegmentRun> run = ParseRunName(catalog.log(), object->name);
    if (!run) continue;
    if (run->after >= needs.segment) return OkStatus();
    RETURN_IF_ERROR(catalog.store().Delete(object->name));
  }
}

// The names are in the order of their times, which a wrong clock disturbs, so all are examined.
Status PruneEvents(const LogCatalog& catalog, const NeedsOfBases& needs) {
  ObjectLister lister = catalog.Events();
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) return OkStatus();
    const std::optional<LogEvent> event = ParseEventName(catalog.log(), object->name);
    const std::optional<ClockStep> step = ParseClockStepName(catalog.log(), object->name);
    if ((event && event->position < needs.position) || (step && step->position < needs.segment))
      RETURN_IF_ERROR(catalog.store().Delete(object->name));
  }
}

// Returns whether a base has expired, which it does when the base after it, at the index `next`, is
// older than archive-keep. A time that is unknown or in the future would stop the pruning for good,
// and one that steps back would delete history too early. The next plausible base therefore takes
// the place of a base with such a time.
bool HasBaseExpired(const NeedsOfBases& needs, std::uint64_t own_ms, std::size_t next,
                    const ExpiryRule& rule) {
  const std::uint64_t earliest_ms = own_ms <= rule.now_ms ? own_ms : 0;
  for (; next < needs.bases.size(); ++next) {
    const NeedsOfBases::Base& base = needs.bases[next];
    if (base.time_ms < earliest_ms || base.time_ms > rule.now_ms) continue;
    return rule.now_ms - base.time_ms >= rule.keep_ms && base.number <= rule.newest_old_base;
  }
  return false;
}

// A record may be missing only for now, so it keeps its objects until it would have expired. Adds
// the needs of such records, and returns whether there are any.
bool AddNeedsOfMissingBases(const ExpiryRule& rule, NeedsOfBases& needs) {
  bool has_added = false;
  for (std::size_t i = 0; i < needs.bases.size(); ++i) {
    const std::uint64_t before = needs.bases[i].number - 1;
    const bool is_missing = before != (i == 0 ? 0 : needs.bases[i - 1].number);
    if (!is_missing || HasBaseExpired(needs, 0, i, rule)) continue;
    if (i == 0) needs.segment = needs.position = 0;
    needs.newest_unknown = std::max(needs.newest_unknown, before);
    has_added = true;
  }
  return has_added;
}

}  // namespace

Status Pruner::Run() {
  if (!expired_) {
    ASSIGN_OR_RETURN(std::optional<NeedsOfBases> needs, ReadNeedsOfBases(catalog_));
    // The writer that is deleting records prunes the log too.
    if (!needs || needs->bases.empty()) return OkStatus();
    const bool lacks_records = AddNeedsOfMissingBases(rule_, *needs);
    RETURN_IF_ERROR(PrunePieces(catalog_, *needs));
    RETURN_IF_ERROR(PruneSegments(catalog_, *needs));
    RETURN_IF_ERROR(PruneRuns(catalog_, *needs));
    RETURN_IF_ERROR(PruneEvents(catalog_, *needs));
    expired_.emplace();
    for (std::size_t i = 0;
         i < kRecordsMax && HasBaseExpired(*needs, needs->bases[i].time_ms, i + 1, rule_); ++i)
      expired_->push_back(needs->bases[i].number);
    leaves_objects_ = lacks_records || !expired_->empty();
  }
  for (; !expired_->empty(); expired_->pop_front())
    RETURN_IF_ERROR(catalog_.store().Delete(BaseName(catalog_.log(), expired_->front())));
  return OkStatus();
}

}  // namespace beachdb::archive
