#include "engine/value_check.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "format/file_names.h"
#include "read/value_cursor.h"
#include "sstable/table_iterator.h"

namespace beachdb {
namespace {

// Follows the references of one table, and adds them to `live`, which has one element for each
// value table. Returns false if the table cannot be read to its end.
bool FollowReferencesOf(const ReadState& state, TableSlot& slot, std::vector<ValueCount>& live,
                        VerifyReport& report) {
  const auto table = slot.Open();
  if (!table.ok()) return false;
  ValueCursor values(state, ScanKind::kNoFill);
  std::string first_problem;
  std::uint64_t lost = 0;
  TableIterator entry(**table, ScanKind::kCompact);
  for (entry.SeekToFirst(); entry.Valid(); entry.Next()) {
    const Kind kind = TrailerKind(entry.trailer());
    if (!IsReference(kind)) continue;
    const Reference reference = ReferenceIn(kind, entry.value());
    if (const std::size_t i = state.version->FindOrigin(reference.origin); i < live.size()) {
      live[i] += ValueCount::Of(reference);
    }
    const auto value = values.Read(entry.user_key(), TrailerSeqno(entry.trailer()), reference);
    if (value.ok() || lost++ > 0) continue;
    first_problem = fmt::format("{}: the value of {} cannot be read: {}", (*table)->path(),
                                EscapeBytes(entry.user_key()), value.error().message());
  }
  if (lost > 1)
    first_problem += fmt::format("; {} more values of this table cannot be read", lost - 1);
  if (lost > 0) report.problems.push_back(first_problem);
  return entry.status().ok();
}

}  // namespace

void CheckReferences(const ReadState& state, VerifyReport& report) {
  const std::vector<ValueTable>& tables = state.version->values;
  std::vector<ValueCount> live(tables.size());
  bool complete = true;
  for (const LevelView& level : state.levels) {
    for (const TableRef& slot : level.tables()) {
      if (slot->file().references.values == 0) continue;
      complete = FollowReferencesOf(state, *slot, live, report) && complete;
    }
  }
  for (std::size_t i = 0; complete && i < tables.size(); ++i) {
    if (live[i] == tables[i].live()) continue;
    report.problems.push_back(fmt::format("{}: the levels refer to {} of it, the manifest says {}",
                                          TableName(tables[i].file->number), live[i].ToString(),
                                          tables[i].live().ToString()));
  }
}

}  // namespace beachdb
