#include "types/snapshot_records.h"

#include <utility>

#include "base/try.h"
#include "types/receipt.h"

namespace beachdb::types {

Result<std::optional<Collection>> SnapshotRecords::Open(std::string_view name) {
  KeyLookup lookup{name};
  db_.LookupKeys({&lookup, 1}, {.snapshot = &snapshot()});
  RETURN_IF_ERROR(lookup.status);
  if (!lookup.value || !lookup.marked() || name == kLastReceiptKey || name == kLastIndexKey)
    return std::optional<Collection>();
  ASSIGN_OR_RETURN(Collection collection,
                   Collection::Open(*this, {name, lookup.value->view(), lookup.expires_at_ms}));
  return std::optional(std::move(collection));
}

Result<bool> SnapshotRecords::Get(std::string_view key, std::string& value) {
  KeyLookup lookup{key};
  db_.LookupMany({&lookup, 1}, {.snapshot = &snapshot()});
  RETURN_IF_ERROR(lookup.status);
  if (lookup.value) value = lookup.value->view();
  return lookup.value.has_value();
}

Status SnapshotRecords::ScanWith(ScanValues values, std::string_view from, std::string_view to,
                                 ScanOrder order, const RecordVisitor& visit) const {
  if (from >= to) return OkStatus();
  const bool forward = order == ScanOrder::kForward;
  Iterator at = db_.NewIterator(ScanOptions{&snapshot(), /*fill_cache=*/false, from, to});
  if (values == ScanValues::kSkip) at.SkipValues();
  for (forward ? at.SeekToFirst() : at.SeekToLast(); at.Valid(); forward ? at.Next() : at.Prev()) {
    ASSIGN_OR_RETURN(const bool wants_more,
                     visit({at.key(), at.value(), at.expires_at_ms(), at.marked()}));
    if (!wants_more) break;
  }
  return at.status();
}

}  // namespace beachdb::types
