#include "sstable/table_probe.h"

#include <optional>

#include "sstable/table_parts.h"

namespace beachdb {

bool TableProbe::AimInParts(std::uint64_t key_hash) {
  const TableParts& parts = *table_->blocks_.parts();
  unfiltered_ = parts.AskCachedFilter(key_hash) == FilterAnswer::kUnknown;
  if (unfiltered_ && !parts.ExpectsKeys()) return false;
  const std::optional<BlockPlace> place = parts.FindCached(key_, trailer_);
  if (place.has_value()) where_ = *place;
  return place.has_value();
}

void TableProbe::NoteUnfiltered(bool found, TableHit* hit) {
  TableParts& parts = *table_->blocks_.parts();
  if (found) return parts.NoteFound();
  parts.NoteAbsent();
  hit->filter = FilterAnswer::kUnknown;
}

}  // namespace beachdb
