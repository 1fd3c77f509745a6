#include "archive/pruning.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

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
  std::uint64_t newest_damaged = 0;  // It may list any piece in a folder up to its number.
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
      needs.newest_damaged = number;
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
    if (!id || id->folder.number <= needs.newest_damaged) continue;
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

// The names are in the order of their times, which a wrong clock disturbs, so all are examined.
Status PruneEvents(const LogCatalog& catalog, const NeedsOfBases& needs) {
  ObjectLister lister = catalog.Events();
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) return OkStatus();
    const std::optional<LogEvent> event = ParseEventName(catalog.log(), object->name);
    if (event && event->position < needs.position)
      RETURN_IF_ERROR(catalog.store().Delete(object->name));
  }
}

// Returns whether the base after the one at `index` is at least `keep_ms` old. A time that is
// unknown or in the future would stop the pruning for good, and one that steps back would delete
// history too early. The next plausible time therefore takes the place of such a time.
bool HasBaseExpired(const NeedsOfBases& needs, std::size_t index, std::uint64_t now_ms,
                    std::uint64_t keep_ms) {
  const std::uint64_t own_ms = needs.bases[index].time_ms;
  const std::uint64_t earliest_ms = own_ms <= now_ms ? own_ms : 0;
  while (++index < needs.bases.size()) {
    const std::uint64_t time_ms = needs.bases[index].time_ms;
    if (time_ms >= earliest_ms && time_ms <= now_ms) return now_ms - time_ms >= keep_ms;
  }
  return false;
}

}  // namespace

Status Pruner::Run() {
  if (!expired_) {
    ASSIGN_OR_RETURN(const std::optional<NeedsOfBases> needs, ReadNeedsOfBases(catalog_));
    // The writer that is deleting records prunes the log too.
    if (!needs || needs->bases.empty()) return OkStatus();
    RETURN_IF_ERROR(PrunePieces(catalog_, *needs));
    RETURN_IF_ERROR(PruneSegments(catalog_, *needs));
    RETURN_IF_ERROR(PruneEvents(catalog_, *needs));
    expired_.emplace();
    for (std::size_t i = 0; i < kRecordsMax && HasBaseExpired(*needs, i, now_ms_, keep_ms_); ++i)
      expired_->push_back(needs->bases[i].number);
    leaves_objects_ = !expired_->empty();
  }
  for (; !expired_->empty(); expired_->pop_front())
    RETURN_IF_ERROR(catalog_.store().Delete(BaseName(catalog_.log(), expired_->front())));
  return OkStatus();
}

}  // namespace beachdb::archive
