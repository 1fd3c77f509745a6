// Implements the routes `databases` and `usage`, which count keys and their bytes. Both count as
// far as their budget allows, and estimate the remainder.
#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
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
constexpr std::size_t kStrataMax = 16;
constexpr std::uint64_t kSampledKeysPerStratum = 32;

struct KeyTally {
  void Add(const KeyTally& other) {
    examined += other.examined;
    keys += other.keys;
    bytes += other.bytes;
    keys_exact = keys_exact && other.keys_exact;
    bytes_exact = bytes_exact && other.bytes_exact;
  }
  std::string Json(JsonObject json = {}) const {
    return json.Add("keys", keys)
        .Add("bytes", bytes)
        .Add("keys_exact", keys_exact)
        .Add("bytes_exact", bytes_exact)
        .Text();
  }

  std::uint64_t examined = 0;  // also counts the keys that do not match the pattern or the type
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
  bool keys_exact = true;
  bool bytes_exact = true;
};

// Adds the current key with the size that MEMORY USAGE reports, if the selection matches it.
Status TallyKey(const Db& db, const KeySelection& selection, KeyScanner& keys, KeyTally& tally) {
  ++tally.examined;
  if (!selection.Matches(keys)) return OkStatus();
  const Iterator& at = keys.at();
  ++tally.keys;
  tally.bytes += at.key().size() + at.value().size();
  if (at.value().empty()) {
    KeyLookup lookup{at.key()};
    db.LookupKeys({&lookup, 1}, {.snapshot = &keys.records().snapshot(), .fill_cache = false});
    RETURN_IF_ERROR(lookup.status);
    tally.bytes += lookup.value_size();
  }
  // The raw keys include the records of the bodies, which must not count twice.
  if (!selection.database || !keys.metadata()) return OkStatus();
  ASSIGN_OR_RETURN(const types::Collection collection,
                   types::Collection::Open(keys.records(), {at.key(), at.value()}));
  ASSIGN_OR_RETURN(const std::uint64_t body_bytes, types::EstimateBodySize(collection));
  tally.bytes += body_bytes;
  const types::Type type = collection.metadata.type;
  if (collection.has_body() && type != types::Type::kString && type != types::Type::kJson)
    tally.bytes_exact = false;
  return OkStatus();
}

// Returns a key in (first, last] that halves the values of the first byte in which the two differ.
// REQUIRES: first < last.
std::string KeyBetween(std::string_view first, std::string_view last) {
  const auto [in_first, in_last] = std::ranges::mismatch(first, last);
  const int low = in_first == first.end() ? -1 : static_cast<unsigned char>(*in_first);
  const int high = static_cast<unsigned char>(*in_last);
  return std::string(last.begin(), in_last) + static_cast<char>((low + high + 1) / 2);
}

// A part of a range, which its first keys represent.
struct Stratum {
  service::KeyRange range;
  KeyTally sample = {};
  std::uint64_t weight = 0;  // the number of its keys, or an estimate
  std::string middle = {};   // the key at which it can be split; empty if the sample covers it
};

Result<Stratum> SampleStratum(const Call& call, const KeySelection& selection,
                              const service::KeyRange& range) {
  Stratum stratum{range};
  KeyScanner keys(call, selection.database, range);
  const std::string first = keys.Cursor().value_or("");
  ScanBudget budget(call.subject().clock, kSampledKeysPerStratum);
  for (; keys.FindOwnKey(budget); keys.Next()) {
    budget.CountItem();
    RETURN_IF_ERROR(TallyKey(call.db(), selection, keys, stratum.sample));
  }
  RETURN_IF_ERROR(keys.status());
  stratum.weight = stratum.sample.examined;
  if (!keys.Valid()) return stratum;
  ASSIGN_OR_RETURN(const std::uint64_t stored, keys.EstimateStored(range));
  ASSIGN_OR_RETURN(const std::string last, keys.LastKey());
  stratum.weight = std::max(stratum.weight, stored);
  if (first < last) stratum.middle = KeyBetween(first, last);
  return stratum;
}

// Estimates the tally of `range`, which has about `count` keys. Keys with similar names tend to
// have similar sizes, so the first keys say little about the others. This function therefore takes
// a stratified sample: it repeatedly splits the part with the most keys where their names diverge.
Result<KeyTally> EstimateTally(const Call& call, const KeySelection& selection,
                               const service::KeyRange& range, std::uint64_t count) {
  std::vector<Stratum> strata(1);
  ASSIGN_OR_RETURN(strata.front(), SampleStratum(call, selection, range));
  while (strata.size() < kStrataMax) {
    const auto largest = std::ranges::max_element(
        strata, {}, [](const Stratum& part) { return part.middle.empty() ? 0 : part.weight; });
    if (largest->middle.empty()) break;
    const Stratum whole = *largest;
    ASSIGN_OR_RETURN(*largest, SampleStratum(call, selection, {whole.range.from, whole.middle}));
    ASSIGN_OR_RETURN(Stratum upper, SampleStratum(call, selection, {whole.middle, whole.range.to}));
    strata.push_back(std::move(upper));
  }
  double weight = 0, keys = 0, bytes = 0;
  for (const Stratum& part : strata) {
    if (part.sample.examined == 0) continue;  // The sample has met only foreign keys.
    const double scale =
        static_cast<double>(part.weight) / static_cast<double>(part.sample.examined);
    weight += static_cast<double>(part.weight);
    keys += scale * static_cast<double>(part.sample.keys);
    bytes += scale * static_cast<double>(part.sample.bytes);
  }
  KeyTally tally{.examined = count, .keys = count, .keys_exact = false, .bytes_exact = false};
  if (weight == 0) return tally;
  const double scale = static_cast<double>(count) / weight;
  tally.keys = static_cast<std::uint64_t>(std::llround(scale * keys));
  tally.bytes = static_cast<std::uint64_t>(std::llround(scale * bytes));
  return tally;
}

class UsageCounter {
 public:
  UsageCounter(const Call& call, const KeySelection& selection, ScanBudget& budget)
      : call_(call),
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
      if (tally.keys > 0 || !tally.keys_exact)
        page.Add(tally.Json(JsonObject().Add("prefix", *group).Add("continues", IsIn(*group))));
      total.Add(tally);
    }
    RETURN_IF_ERROR(keys_.status());
    total.Add(ungrouped);
    std::string rest = "null";
    if (keys_.Valid()) {
      ASSIGN_OR_RETURN(const KeyTally estimate, EstimateRest({}, first, total.examined));
      rest = estimate.Json();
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
    } while (IsIn(group) && tally.examined != sample && keys_.FindOwnKey(budget_) && IsIn(group));
    if (!IsIn(group) || tally.examined != sample) return tally;
    ASSIGN_OR_RETURN(const KeyTally estimate,
                     EstimateRest(service::KeyRange::OfPrefix(group), first, tally.examined));
    tally.Add(estimate);
    keys_.SkipPrefix(group);
    return tally;
  }

  // Adds the current key, and moves to the next one.
  Status CountKey(KeyTally& tally) {
    RETURN_IF_ERROR(TallyKey(call_.db(), selection_, keys_, tally));
    budget_.CountItem();
    keys_.Next();
    return OkStatus();
  }

  // Estimates the keys of `within` from the current one on. The caller has examined `examined` keys
  // from the key `first` up to the current one.
  Result<KeyTally> EstimateRest(service::KeyRange within, const std::string& first,
                                std::uint64_t examined) const {
    ASSIGN_OR_RETURN(const std::uint64_t count, keys_.EstimateRemaining(within, first, examined));
    within.NarrowTo(selection_.range);
    within.NarrowTo({std::string(keys_.key()), ""});
    return EstimateTally(call_, selection_, within, count);
  }

  const Call& call_;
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
