#include "types/memory_records_test_util.h"

#include "base/try.h"

namespace beachdb::types {

Result<Collection> MemoryRecords::Open(std::string_view name, Type type) {
  const auto found = all.find(name);
  if (found == all.end()) return Collection(*this, name, type);
  return Collection::Open(*this, {name, found->second.value, found->second.expires_at_ms, true});
}

Result<bool> MemoryRecords::Get(std::string_view key, std::string& value) {
  ++accesses;
  const auto found = all.find(key);
  if (found != all.end()) value = found->second.value;
  return found != all.end();
}

// Each step copies the record and seeks again, because the visitor may change the map.
Status MemoryRecords::Scan(std::string_view from, std::string_view to, ScanOrder order,
                           const RecordVisitor& visit) {
  ++scans;
  const bool forward = order == ScanOrder::kForward;
  std::string key(forward ? from : to);
  for (bool first = true, wants_more = true; wants_more; first = false) {
    auto next = forward && !first ? all.upper_bound(key) : all.lower_bound(key);
    if (next == (forward ? all.end() : all.begin())) break;
    if (!forward) --next;
    key = next->first;
    if (key < from || key >= to) break;
    ++accesses;
    const Stored stored = next->second;
    ASSIGN_OR_RETURN(wants_more,
                     visit({key, stored.value, stored.expires_at_ms, stored.is_metadata}));
  }
  return OkStatus();
}

Status MemoryRecords::Put(const Record& record) {
  ++accesses;
  cache.NoteWrite(record.key);
  all[std::string(record.key)] = {std::string(record.value), record.expires_at_ms,
                                  record.is_metadata};
  return OkStatus();
}

Status MemoryRecords::Delete(std::string_view key) {
  ++accesses;
  cache.NoteWrite(key);
  all.erase(std::string(key));
  return OkStatus();
}

Status MemoryRecords::DeleteRange(std::string_view from, std::string_view to) {
  ++accesses;
  cache.NoteRangeDelete(from, to);
  if (from < to) all.erase(all.lower_bound(from), all.lower_bound(to));
  return OkStatus();
}

}  // namespace beachdb::types
