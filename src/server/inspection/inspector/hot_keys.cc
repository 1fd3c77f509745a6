// Implements the route `hottest`, which ranks keys by their frequency in the table of accesses.
// That table holds only hashes, so the route scans the keys to find their names.
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/json_object.h"
#include "base/try.h"
#include "file_views/json_page.h"
#include "inspector/key_scanner.h"
#include "inspector/scan_budget.h"
#include "inspector/views.h"
#include "service/errors.h"
#include "service/eviction/access_table.h"
#include "service/service.h"

namespace beachdb::inspector {
namespace {

// Maps a frequency to the JSON of a key. Keys with the same frequency stay in the order of the
// scan.
using HotKeyRanking = std::multimap<std::uint8_t, std::string, std::greater<>>;

std::string_view CountingState(const service::AccessTable& table, int database) {
  if (table.order() == service::AccessOrder::kLastWrite) return "unavailable";
  // An LRU policy alone tracks the time of each use, but no frequency.
  const bool counts = table.order() == service::AccessOrder::kFrequency || table.requested() != 0;
  return counts && table.Tracks(database) ? "on" : "off";
}

Result<HotKeyRanking> RankHotKeys(const Call& call, const KeySelection& selection, KeyScanner& keys,
                                  ScanBudget& budget, std::uint64_t limit) {
  const service::AccessTable& table = *call.subject().service->accesses;
  const std::uint64_t now = call.subject().clock.MonotonicNanos();
  HotKeyRanking ranking;
  for (; keys.FindOwnKey(budget); keys.Next()) {
    budget.CountItem();
    const std::uint8_t frequency =
        table.FrequencyOf(service::AccessTable::HashOf(keys.at().key()), now);
    const std::uint8_t to_beat = ranking.size() < limit ? 0 : ranking.rbegin()->first;
    if (frequency <= to_beat || !selection.Matches(keys)) continue;
    const std::optional<types::Metadata> metadata = keys.metadata();
    ranking.emplace(
        frequency, JsonObject()
                       .Add("key", keys.key())
                       .Add("type", types::NameOf(metadata ? metadata->type : types::Type::kString))
                       .Add("frequency", std::uint64_t{frequency})
                       .Text());
    if (ranking.size() > limit) ranking.erase(std::prev(ranking.end()));
  }
  RETURN_IF_ERROR(keys.status());
  return ranking;
}

}  // namespace

Reply HottestView(const Call& call) {
  if (call.subject().service == nullptr)
    return server::HttpError(404, "only a server counts the uses of keys");
  RETURN_IF_ERROR(call.user().CheckRule("object|freq"));
  ASSIGN_OR_RETURN(const KeySelection selection, KeySelection::Of(call));
  if (!selection.database) return service::InvalidArgument("db: raw keys have no frequency");
  ASSIGN_OR_RETURN(const std::uint64_t limit, call.Limit(20, 100));
  ASSIGN_OR_RETURN(const std::uint64_t start, call.Number("start", 0));
  ASSIGN_OR_RETURN(ScanBudget budget, call.Budget());

  service::AccessTable& table = *call.subject().service->accesses;
  const int database = *selection.database;
  if (start != 0 && CountingState(table, database) == "off")
    table.Request(static_cast<std::uint16_t>(1u << database));
  const std::string_view state = CountingState(table, database);
  JsonPage page(limit);
  std::optional<std::string> next;
  if (state == "on") {
    KeyScanner keys(call, database, selection.range);
    ASSIGN_OR_RETURN(const HotKeyRanking ranking,
                     RankHotKeys(call, selection, keys, budget, limit));
    for (const auto& [frequency, item] : ranking) {
      if (!page.full()) page.Add(item);
    }
    next = keys.Cursor();
  }
  return JsonReply(budget.Progress(next).Add("counting", state).Raw("items", page.Array()));
}

}  // namespace beachdb::inspector
