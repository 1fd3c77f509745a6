// Implements the routes `databases` and `usage`, which count keys and their bytes. Both count as
// far as their budget allows, and estimate the remainder.
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/json_object.h"
#include "base/try.h"
#include "file_views/json_page.h"
#include "inspector/key_scanner.h"
#include "inspector/scan_budget.h"
#include "inspector/views.h"
#include "service/keyspace.h"
#include "types/body_size.h"
#include "types/collection.h"

namespace beachdb::inspector {
namespace {

constexpr std::uint64_t kSampledKeysPerPrefix = 10'000;

struct KeyTally {
  void Add(const KeyTally& other) {
    keys += other.keys;
    bytes += other.bytes;
    keys_exact = keys_exact && other.keys_exact;
    bytes_exact = bytes_exact && other.bytes_exact;
  }
  // Returns an estimate for `count` keys of the same average size.
  KeyTally ScaledTo(std::uint64_t count) const {
    if (keys == 0) return {count, 0, false, false};  // The page has met only foreign keys.
    return {count, bytes / keys * count + bytes % keys * count / keys, false, false};
  }
  std::string Json(JsonObject json = {}) const {
    return json.Add("keys", keys)
        .Add("bytes", bytes)
        .Add("keys_exact", keys_exact)
        .Add("bytes_exact", bytes_exact)
        .Text();
  }

  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
  bool keys_exact = true;
  bool bytes_exact = true;
};

class UsageCounter {
 public:
  UsageCounter(const Call& call, const KeySelection& selection, ScanBudget& budget)
      : db_(call.db()),
        selection_(selection),
        budget_(budget),
        keys_(call, selection.database, selection.range) {}

  // Counts one page of prefixes, and returns the reply. `sample` is the number of keys after which
  // the remainder of a prefix is estimated, or 0 to estimate no prefix.
  Reply CountPage(JsonPage page, std::uint64_t sample) {
    const std::string first = keys_.Cursor().value_or("");
    KeyTally ungrouped, total;
    while (!page.full() && keys_.FindOwnKey(budget_)) {
      const std::optional<std::string> group = selection_.GroupOf(keys_.key());
      if (!group) {
        RETURN_IF_ERROR(CountKey(ungrouped));
        continue;
      }
      ASSIGN_OR_RETURN(const KeyTally tally, CountGroup(*group, sample));
      page.Add(tally.Json(JsonObject().Add("prefix", *group).Add("continues", IsIn(*group))));
      total.Add(tally);
    }
    RETURN_IF_ERROR(keys_.status());
    total.Add(ungrouped);
    std::string rest = "null";
    if (keys_.Valid()) {
      ASSIGN_OR_RETURN(const std::uint64_t count, keys_.EstimateRemaining({}, first, total.keys));
      rest = total.ScaledTo(count).Json();
    }
    return JsonReply(budget_.Progress(keys_.Cursor())
                         .Raw("items", page.Array())
                         .Raw("ungrouped", ungrouped.Json())
                         .Raw("rest", rest));
  }

 private:
  bool IsIn(const std::string& group) const {
    return keys_.Valid() && keys_.key().starts_with(group);
  }

  // Counts the keys of the group that the current key belongs to, and moves past those keys.
  Result<KeyTally> CountGroup(const std::string& group, std::uint64_t sample) {
    const std::string first(keys_.key());
    KeyTally tally;
    do {
      RETURN_IF_ERROR(CountKey(tally));
    } while (IsIn(group) && tally.keys != sample && keys_.FindOwnKey(budget_) && IsIn(group));
    if (!IsIn(group) || tally.keys != sample) return tally;
    ASSIGN_OR_RETURN(
        const std::uint64_t count,
        keys_.EstimateRemaining(service::KeyRange::OfPrefix(group), first, tally.keys));
    tally.Add(tally.ScaledTo(count));
    keys_.SkipPrefix(group);
    return tally;
  }

  // Adds the current key with the size that MEMORY USAGE reports, and moves to the next key.
  Status CountKey(KeyTally& tally) {
    const Iterator& at = keys_.at();
    ++tally.keys;
    tally.bytes += at.key().size() + at.value().size();
    if (at.value().empty()) {
      KeyLookup lookup{at.key()};
      db_.LookupKeys({&lookup, 1}, {.snapshot = &keys_.records().snapshot(), .fill_cache = false});
      RETURN_IF_ERROR(lookup.status);
      tally.bytes += lookup.value_size();
    }
    // The raw keys include the records of the bodies, which must not count twice.
    if (selection_.database && keys_.metadata()) {
      ASSIGN_OR_RETURN(const types::Collection collection,
                       types::Collection::Open(keys_.records(), {at.key(), at.value()}));
      ASSIGN_OR_RETURN(const std::uint64_t body_bytes, types::EstimateBodySize(collection));
      tally.bytes += body_bytes;
      const types::Type type = collection.metadata.type;
      if (collection.has_body() && type != types::Type::kString && type != types::Type::kJson)
        tally.bytes_exact = false;
    }
    budget_.CountItem();
    keys_.Next();
    return OkStatus();
  }

  const Db& db_;
  const KeySelection& selection_;
  ScanBudget& budget_;
  KeyScanner keys_;
};

Result<std::string> DatabaseCountJson(const Call& call, LogicalDb database, ScanBudget& budget) {
  KeyScanner keys(call, database, {});
  const std::string first = keys.Cursor().value_or("");
  std::uint64_t count = 0;
  for (budget.RenewItems(); keys.FindOwnKey(budget); keys.Next(), ++count) budget.CountItem();
  RETURN_IF_ERROR(keys.status());
  if (keys.Valid()) {
    ASSIGN_OR_RETURN(const std::uint64_t remaining, keys.EstimateRemaining({}, first, count));
    count += remaining;
  }
  return JsonObject()
      .Add("db", database ? std::to_string(*database) : "raw")
      .Add("keys", count)
      .Add("exact", !keys.Valid())
      .Text();
}

}  // namespace

Reply DatabasesView(const Call& call) {
  RETURN_IF_ERROR(call.RequireKeys());
  ASSIGN_OR_RETURN(ScanBudget budget, call.Budget());
  const bool is_logical = HasLogicalDatabases(call);
  if (!is_logical) RETURN_IF_ERROR(call.RequireAdmin());
  std::vector<std::string> counts(is_logical ? service::kDatabases : 1);
  for (std::size_t i = 0; i < counts.size(); ++i) {
    const LogicalDb database = is_logical ? LogicalDb(static_cast<int>(i)) : LogicalDb();
    ASSIGN_OR_RETURN(counts[i], DatabaseCountJson(call, database, budget));
  }
  return JsonReply(JsonObject().Raw("databases", JsonArray(counts)));
}

Reply UsageView(const Call& call) {
  ASSIGN_OR_RETURN(const KeySelection selection, KeySelection::Of(call));
  ASSIGN_OR_RETURN(const std::uint64_t limit, call.Limit(1000, 1000));
  ASSIGN_OR_RETURN(const std::uint64_t sample, call.Number("sample", kSampledKeysPerPrefix));
  ASSIGN_OR_RETURN(ScanBudget budget, call.Budget());
  return UsageCounter(call, selection, budget).CountPage(JsonPage(limit), sample);
}

}  // namespace beachdb::inspector
