#include "types/stream/id_scan.h"

#include <algorithm>

#include "base/try.h"

namespace beachdb::types {

Status ScanIds(const Collection& collection, const IdRecords& set, StreamRange range,
               ScanOrder order, const IdVisitor& visit) {
  const StreamId from = std::max(range.from, set.bounds.from);
  const StreamId to = std::min(range.to, set.bounds.to);
  if (set.count == 0 || from > to) return OkStatus();
  const std::string from_key = WithStreamId(set.prefix, from);
  if (from == to) {
    std::string value;
    ASSIGN_OR_RETURN(const bool exists, collection.records().Get(from_key, value));
    if (!exists) return OkStatus();
    const Result<bool> visited = visit(from, value);
    return visited.ok() ? OkStatus() : visited.error();
  }
  const StreamId final_id = order == ScanOrder::kForward ? to : from;
  std::uint64_t left = set.count;
  const RecordVisitor visit_record = [&](const Record& record) -> Result<bool> {
    if (record.key.size() != from_key.size())
      return collection.Damaged("the key of a record does not end with an ID");
    const StreamId id = ReadStreamId(record.key.substr(set.prefix.size()));
    ASSIGN_OR_RETURN(const bool wants_more, visit(id, record.value));
    return wants_more && --left > 0 && id != final_id;
  };
  const std::string to_key = WithStreamId(set.prefix, to) + '\0';
  return set.values == ScanValues::kRead
             ? collection.records().Scan(from_key, to_key, order, visit_record)
             : collection.records().ScanKeys(from_key, to_key, order, visit_record);
}

Status DeleteIds(const Collection& collection, const std::string& prefix, StreamRange range) {
  return collection.records().DeleteRange(WithStreamId(prefix, range.from),
                                          WithStreamId(prefix, range.to) + '\0');
}

}  // namespace beachdb::types
