#include "tools/beach/batch_records.h"

#include <iterator>

#include "base/try.h"

namespace beachdb::tools {

Result<types::Collection> BatchRecords::Reopen(std::string_view name) {
  std::string metadata;
  ASSIGN_OR_RETURN(const bool exists, Get(name, metadata));
  if (!exists) return Error(Code::kCorruption, "its earlier parts are not in the database");
  return types::Collection::Open(*this, {name, metadata});
}

Result<bool> BatchRecords::Get(std::string_view key, std::string& value) {
  const auto found = written_.find(key);
  if (found == written_.end()) return stored_.Get(key, value);
  if (found->second) value = *found->second;
  return found->second.has_value();
}

// The scan seeks in written_ again at each step, because the visitor may write.
Status BatchRecords::Scan(std::string_view from, std::string_view to, ScanOrder order,
                          const types::RecordVisitor& visit) {
  const bool forward = order == ScanOrder::kForward;
  // The keys in [low, high) are still to be visited.
  std::string low(from);
  std::string high(to);
  bool wants_more = true;
  const auto pass = [&](const std::string& key) { forward ? low = key + '\0' : high = key; };
  // Visits the written records up to and including `last`, or all of them if `last` is empty.
  const auto visit_written = [&](std::string_view last) -> Status {
    while (wants_more && low < high) {
      const auto begin = written_.lower_bound(low);
      const auto end = written_.lower_bound(high);
      if (begin == end) break;
      const auto [key, value] = *(forward ? begin : std::prev(end));
      if (!last.empty() && (forward ? key > last : key < last)) break;
      pass(key);
      if (value) {
        ASSIGN_OR_RETURN(wants_more, visit({key, *value}));
      }
    }
    return OkStatus();
  };
  RETURN_IF_ERROR(stored_.Scan(from, to, order, [&](const types::Record& record) -> Result<bool> {
    RETURN_IF_ERROR(visit_written(record.key));
    if (!wants_more || written_.contains(record.key)) return wants_more;
    pass(std::string(record.key));
    ASSIGN_OR_RETURN(wants_more, visit(record));
    return wants_more;
  }));
  return visit_written("");
}

Status BatchRecords::Put(const types::Record& record) {
  RETURN_IF_ERROR(record.is_metadata
                      ? batch_.PutMarked(record.key, record.value, record.expires_at_ms)
                      : batch_.Put(record.key, record.value));
  written_[std::string(record.key)] = record.value;
  return OkStatus();
}

Status BatchRecords::Delete(std::string_view key) {
  RETURN_IF_ERROR(batch_.Delete(key));
  written_[std::string(key)] = std::nullopt;
  return OkStatus();
}

Status BatchRecords::DeleteRange(std::string_view from, std::string_view to) {
  return Scan(from, to, ScanOrder::kForward, [this](const types::Record& record) -> Result<bool> {
    RETURN_IF_ERROR(Delete(record.key));
    return true;
  });
}

}  // namespace beachdb::tools
