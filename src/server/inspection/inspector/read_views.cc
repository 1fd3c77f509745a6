// Implements the routes `explain` and `history`, which show how one key is read and stored.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/json_object.h"
#include "base/try.h"
#include "file_views/json_page.h"
#include "inspector/views.h"
#include "text/encodings.h"

namespace beachdb::inspector {
namespace {

constexpr std::uint64_t kVersionsMax = 1000;
constexpr std::size_t kBoundBytesShown = 256;

std::string_view FindingWord(Finding finding) {
  switch (finding) {
    case Finding::kNotAsked:
      return "not_searched";
    case Finding::kRange:
      return "out_of_range";
    case Finding::kFilter:
      return "filtered";
    case Finding::kAbsent:
      return "absent";
    case Finding::kValue:
      return "value";
    case Finding::kTombstone:
      return "tombstone";
    case Finding::kRangeDeleted:
      return "range_deleted";
    case Finding::kExpired:
      break;
  }
  return "expired";
}

std::string SearchedBlockJson(const ExplainedBlock& block) {
  return JsonObject()
      .Add("index", block.number)
      .Add("blocks", block.blocks)
      .Add("offset", block.offset)
      .Add("bytes", block.bytes)
      .Add("cached", block.cached)
      .Add("entries", block.entries)
      .Add("compared", block.compared)
      .Add("newer", block.newer)
      .Text();
}

std::string TableStepJson(int level, const ExplainedTable& table) {
  return JsonObject()
      .Add("place", "table")
      .Add("level", level == kExplainedValueTables ? -1 : level)
      .Add("table", table.number)
      .Add("smallest_key", CutBytes(table.smallest_key, kBoundBytesShown))
      .Add("largest_key", CutBytes(table.largest_key, kBoundBytesShown))
      .Add("opened", table.opened)
      .Add("finding", FindingWord(table.finding))
      .Add("nanos", table.nanos)
      .Raw("block", table.block ? SearchedBlockJson(*table.block) : "null")
      .Text();
}

std::string StepsJson(const GetExplanation& read) {
  std::vector<std::string> steps;
  steps.reserve(read.memtables.size() + read.levels.size());
  for (const ExplainedMemTable& memtable : read.memtables) {
    steps.push_back(JsonObject()
                        .Add("place", "memtable")
                        .Add("active", memtable.active)
                        .Add("entries", memtable.entries)
                        .Add("finding", FindingWord(memtable.finding))
                        .Add("nanos", memtable.nanos)
                        .Text());
  }
  for (const ExplainedLevel& level : read.levels) {
    for (const ExplainedTable& table : level.tables)
      steps.push_back(TableStepJson(level.level, table));
    if (!level.tables.empty()) continue;
    steps.push_back(JsonObject()
                        .Add("place", "level")
                        .Add("level", level.level)
                        .Add("tables", level.files)
                        .Add("finding", FindingWord(Finding::kRange))
                        .Add("nanos", 0)
                        .Text());
  }
  return JsonArray(steps);
}

std::string VersionJson(const KeyVersion& version) {
  const bool in_table = version.table != 0;
  return JsonObject()
      .Add("seqno", version.seqno)
      .Add("kind", VersionKindName(version.kind))
      .Add("value_bytes", version.value_bytes)
      .Raw("expires_at_ms", TimeOrNull(std::min(version.expires_at, UINT64_MAX / 1000) * 1000))
      .Raw("level", in_table ? std::to_string(version.level) : "null")
      .Raw("table", in_table ? std::to_string(version.table) : "null")
      .Text();
}

}  // namespace

Reply ExplainView(const Call& call) {
  ASSIGN_OR_RETURN(const RequestedKey key, call.Key());
  ASSIGN_OR_RETURN(const GetExplanation read, call.db().Explain(key.stored));
  return JsonReply(JsonObject()
                       .Add("key", key.name)
                       .Add("snapshot", read.snapshot)
                       .Add("answer", FindingWord(read.answer))
                       .Add("seqno", read.seqno)
                       .Add("nanos", read.nanos)
                       .Raw("text", JsonQuote(ForTerminal(read.ToString())))
                       .Raw("steps", StepsJson(read)));
}

Reply HistoryView(const Call& call) {
  ASSIGN_OR_RETURN(const RequestedKey key, call.Key());
  const Snapshot state = call.db().GetSnapshot();
  ASSIGN_OR_RETURN(std::vector<KeyVersion> versions, call.db().History(key.stored));
  // Hide versions that are in the memtable but not yet synced, because they may still be lost.
  std::erase_if(versions, [&](const KeyVersion& version) { return version.seqno > state.seqno(); });
  JsonPage page(kVersionsMax);
  for (std::size_t i = 0; i < versions.size() && !page.full(); ++i)
    page.Add(VersionJson(versions[i]));
  return JsonReply(JsonObject()
                       .Add("key", key.name)
                       .Add("total", versions.size())
                       .Raw("versions", page.Array()));
}

}  // namespace beachdb::inspector
