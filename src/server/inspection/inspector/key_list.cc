// Implements the routes `keys` and `search`, which list one page of keys.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/json_object.h"
#include "base/try.h"
#include "file_views/json_page.h"
#include "file_views/shown_value.h"
#include "inspector/key_scanner.h"
#include "inspector/scan_budget.h"
#include "inspector/views.h"
#include "types/metadata.h"
#include "types/string/string.h"

namespace beachdb::inspector {
namespace {

constexpr std::size_t kPreviewBytes = 64;

// Describes the current key, and reads its value if the scanner may have skipped it.
Result<std::string> KeyItemJson(const Db& db, KeyScanner& keys) {
  const Iterator& at = keys.at();
  const std::optional<types::Metadata> metadata = keys.metadata();
  JsonObject json;
  json.Add("key", keys.key());
  if (metadata && metadata->type != types::Type::kString) {
    ASSIGN_OR_RETURN(const std::uint64_t size, ShownSize(*metadata));
    json.Add("type", types::NameOf(metadata->type)).Add("size", size).Raw("preview", "null");
  } else {
    KeyLookup lookup{at.key()};
    if (at.value().empty())
      db.LookupMany({&lookup, 1}, {.snapshot = &keys.records().snapshot(), .fill_cache = false});
    RETURN_IF_ERROR(lookup.status);
    const types::Record stored{
        .key = keys.key(),
        .value = ShownValue(at.key(), lookup.value ? lookup.value->view() : at.value()),
        .is_metadata = metadata.has_value()};
    ASSIGN_OR_RETURN(const types::String string, types::String::Open(keys.records(), stored));
    std::string buffer;
    // CutBytes looks at the byte after the preview.
    ASSIGN_OR_RETURN(
        const std::string_view start,
        string.Read(0, std::min<std::uint64_t>(kPreviewBytes + 1, string.size()), buffer));
    json.Add("type", "string")
        .Add("size", string.size())
        .Add("preview", CutBytes(start, kPreviewBytes));
  }
  return json.Raw("expires_at_ms", TimeOrNull(at.expires_at_ms())).Text();
}

}  // namespace

Reply KeysView(const Call& call) {
  ASSIGN_OR_RETURN(const KeySelection selection, KeySelection::Of(call));
  ASSIGN_OR_RETURN(const std::uint64_t limit, call.Limit(100, 1000));
  JsonPage page(limit);
  ScanBudget budget(call.subject().clock);
  KeyScanner keys(call, selection.database, selection.range);
  while (!page.full() && keys.FindOwnKey(budget)) {
    budget.CountItem();
    if (const std::optional<std::string> group = selection.GroupOf(keys.key())) {
      page.Add(JsonObject().Add("prefix", *group).Text());
      keys.SkipPrefix(*group);
    } else {
      ASSIGN_OR_RETURN(const std::string item, KeyItemJson(call.db(), keys));
      page.Add(item);
      keys.Next();
    }
  }
  RETURN_IF_ERROR(keys.status());
  return JsonReply(
      JsonObject().Raw("next", JsonTextOrNull(keys.Cursor())).Raw("items", page.Array()));
}

Reply SearchView(const Call& call) {
  ASSIGN_OR_RETURN(const KeySelection selection, KeySelection::Of(call));
  ASSIGN_OR_RETURN(const std::uint64_t limit, call.Limit(100, 1000));
  ASSIGN_OR_RETURN(ScanBudget budget, call.Budget());
  JsonPage page(limit);
  KeyScanner keys(call, selection.database, selection.range);
  for (; !page.full() && keys.FindOwnKey(budget); keys.Next()) {
    budget.CountItem();
    if (!selection.Matches(keys)) continue;
    ASSIGN_OR_RETURN(const std::string item, KeyItemJson(call.db(), keys));
    page.Add(item);
  }
  RETURN_IF_ERROR(keys.status());
  return JsonReply(budget.Progress(keys.Cursor()).Raw("items", page.Array()));
}

}  // namespace beachdb::inspector
