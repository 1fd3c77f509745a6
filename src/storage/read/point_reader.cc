#include "read/point_reader.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "base/exit_safe.h"
#include "base/hash.h"
#include "base/rare_branch.h"
#include "base/try.h"
#include "kv/expiry.h"
#include "read/value_cursor.h"

namespace beachdb {
namespace {

// Returns the error for a memory_only lookup that would need the disk. The object is created only
// once, because the server gets this error for every key that is not cached.
const Error& NotInMemory() {
  static const NeverDestroyed<const Error> kError(
      Code::kBusy, "the key is not in memory: look it up without memory_only");
  return *kError;
}

// Makes `value`, an entry of a value table, the result of the lookup whose reference led to it.
void TakeValue(TableHit value, PointHit* hit) {
  value.trailer = hit->table.trailer;
  hit->table = std::move(value);
  hit->value = hit->table.value;
  hit->found = true;
}

Reference ReferenceOf(const PointHit& hit) {
  return ReferenceIn(TrailerKind(hit.table.trailer), hit.value);
}

struct CopiedAnswers {
  std::string_view Key(std::size_t i) const { return keys[i]; }
  void Found(std::size_t i, const PointHit& hit) {
    values[i].emplace(hit.value);
    if (IsMarked(hit)) marked = i;
    ++found;
  }
  static void Missed(std::size_t /*i*/, const PointHit& /*hit*/) {}
  static Status Failed(std::size_t /*i*/, Status why) { return why; }

  std::span<const std::string_view> keys;
  std::span<std::optional<std::string>> values;
  std::uint64_t found = 0;
  std::optional<std::size_t> marked = {};
};

struct PinnedAnswers {
  // Returns key i. An invalid key is replaced by a placeholder, whose result is discarded.
  std::string_view Key(std::size_t i) const {
    return lookups[i].status.ok() ? lookups[i].key : "?";
  }
  void Found(std::size_t i, PointHit& hit) {
    if (!lookups[i].status.ok()) return;
    if (skips_values && IsReference(TrailerKind(hit.table.trailer))) [[unlikely]] {
      lookups[i].stored_size = static_cast<std::uint32_t>(ReferenceOf(hit).size);
      lookups[i].value = PinnedValue({}, nullptr, nullptr);
    } else {
      lookups[i].stored_size = static_cast<std::uint32_t>(hit.value.size());
      lookups[i].value = Pin(hit, state, pins);
    }
    lookups[i].expires_at_ms = hit.expires_at.Ms();
    lookups[i].is_marked = IsMarked(hit);
    ++found;
  }
  void Missed(std::size_t i, const PointHit& hit) const {
    if (reports_expired && IsExpiring(TrailerKind(hit.table.trailer)) && lookups[i].status.ok())
      lookups[i].expires_at_ms = hit.expires_at.Ms();
  }
  Status Failed(std::size_t i, Status why) const {
    if (lookups[i].status.ok()) lookups[i].status = std::move(why);
    return OkStatus();
  }

  std::span<KeyLookup> lookups;
  ReadState& state;
  PinnedValues& pins;
  bool skips_values = false;
  bool reports_expired = false;
  std::uint64_t found = 0;
};

}  // namespace

void PointReader::Candidates::SetKey(std::string_view wanted) {
  key = wanted;
  hash = Hash64(key);
}

void PointReader::FindCandidates(Candidates& candidates) const {
  const std::string_view key = candidates.key;
  candidates.count = 0;
  candidates.more = false;
  const auto add = [&](TableSlot& slot) {
    if (candidates.count == kCandidatesMax) {
      RARE_BRANCH("get_meets_many_runs");
      candidates.more = true;
      return;
    }
    if (const Table* table = slot.Pinned()) table->PrefetchFilter(candidates.hash);
    candidates.slots[candidates.count++] = &slot;
  };
  state_.levels[0].VisitHolders(key, add);
  for (std::size_t level = 1; level < state_.levels.size(); ++level) {
    if (state_.levels[level].empty()) continue;
    if (TableSlot* slot = state_.levels[level].Find(key)) add(*slot);
  }
}

void PointReader::DecideRareKind(std::string_view stored, PointHit* hit) {
  const Kind kind = TrailerKind(hit->table.trailer);
  hit->found = kind == kReference;
  if (!IsExpiring(kind)) return;
  if (!IsReference(kind)) hit->value = ValueBehindExpiry(stored);
  hit->expires_at = EndOf(kind, stored);
  hit->found = !HasTtl(kind, stored);
  if (hit->found) return;
  if (!now_ && context_.expiry.is_callers()) {
    if (hit->table.block != nullptr && !hit->table.pin) hit->table.pin = BlockRef(hit->table.block);
    now_ = Unguarded([this] { return context_.expiry.Now(); });
  }
  if (!now_) now_ = context_.expiry.Now();
  hit->found = EndOf(kind, stored).IsAfter(*now_);
}

void PointReader::DecideByRange(Seqno seqno, PointHit* hit) {
  RARE_BRANCH("get_meets_range_tombstone");
  hit->table.trailer = PackTrailer(seqno, Kind::kDeleteRange);
  hit->found = false;
  hit->table.pin = BlockRef();  // release the block of the version that the tombstone hides
}

template <typename Notes>
bool PointReader::SearchMemTables(const Candidates& candidates, PointHit* hit, Notes& notes) {
  const auto search = [&](const MemTable& table) {
    Seqno covering = 0;
    if (const RangeSet* ranges = table.ranges(); ranges != nullptr) [[unlikely]] {
      covering = ranges->Covering(candidates.key, snapshot_);
    }
    MemHit found;
    const bool asked = table.MayContain(candidates.hash);
    if (asked && table.Get(candidates.key, snapshot_, &found) &&
        TrailerSeqno(found.trailer) > covering) {
      Decide(found.trailer, found.value, hit);
    } else if (covering == 0) [[likely]] {
      notes.MemTable(asked ? Finding::kAbsent : Finding::kFilter);
      return false;
    } else {
      DecideByRange(covering, hit);
    }
    hit->in_memtable = true;
    notes.MemTable(FindingOf(hit->table.trailer, hit->found), TrailerSeqno(hit->table.trailer));
    return true;
  };
  bool decided = search(*state_.active);
  for (std::size_t i = 0; !decided && i < state_.waiting.size(); ++i) {
    decided = search(*state_.waiting[i]);
  }
  return decided;
}

template <typename Notes>
Result<bool> PointReader::SearchBlock(TableSlot& slot, Table& table, std::shared_ptr<Table>& held,
                                      std::string_view key, Seqno seqno, TableHit* hit,
                                      Notes& notes) {
  context_.counters.blocks_touched.Add(1);
  std::uint32_t number = 0;
  const Table::Answer answer = table.GetCached(key, seqno, hit, &number, notes.Block());
  if (answer != Table::Answer::kNotCached) [[likely]]
    return answer == Table::Answer::kFound;
  if (memory_only_) held = table.shared_from_this();
  return Unguarded([&]() -> Result<bool> {
    if (memory_only_) {
      const Table::Answer paged =
          held->GetFromPageCache(number, key, seqno, fill_cache_, hit, limit_);
      if (paged == Table::Answer::kNotCached) return NotInMemory();
      return paged == Table::Answer::kFound;
    }
    if (held == nullptr) {
      ASSIGN_OR_RETURN(held, slot.Open());
    }
    return held->GetFromFile(number, key, seqno, fill_cache_, hit, notes.Block(), limit_);
  });
}

template <typename Notes>
Status PointReader::FollowReference(std::string_view key, const Reference& reference, PointHit* hit,
                                    Notes& notes) {
  const Seqno seqno = TrailerSeqno(hit->table.trailer);
  hit->found = false;
  TableSlot* const slot = state_.ValueTableOf(reference.origin);
  if (slot == nullptr) return LostValue(slot, key, seqno, reference);
  Table* table = slot->Pinned();
  notes.ValueTable(*slot, table, state_.values.size());
  std::shared_ptr<Table> held;
  if (table == nullptr) {
    if (memory_only_) return NotInMemory();
    ASSIGN_OR_RETURN(held, Unguarded([&] { return slot->Open(); }));
    table = held.get();
  }
  TableHit value;
  ASSIGN_OR_RETURN(const bool found, SearchBlock(*slot, *table, held, key, seqno, &value, notes));
  if (!found || !IsValueOf(reference, seqno, value.trailer, value.value)) {
    return LostValue(slot, key, seqno, reference);
  }
  if (held != nullptr && !value.pin) value.pin = BlockRef(value.block);
  TakeValue(std::move(value), hit);
  notes.Outcome(Finding::kValue, seqno);
  return OkStatus();
}

template <typename Notes>
Result<bool> PointReader::SearchTable(TableSlot& slot, const Candidates& candidates, PointHit* hit,
                                      Notes& notes) {
  Table* table = slot.Pinned();
  notes.Table(slot, table);
  // Keeps the table alive even if the table cache closes it during the search.
  std::shared_ptr<Table> held;
  if (table == nullptr) {
    if (memory_only_) return NotInMemory();
    RARE_BRANCH("get_opens_table");
    ASSIGN_OR_RETURN(held, Unguarded([&] { return slot.Open(); }));
    table = held.get();
  }
  Seqno covering = 0;
  if (table->has_ranges()) [[unlikely]]
    covering = table->ranges().Covering(candidates.key, snapshot_);
  if (!table->MayContain(candidates.hash)) {
    context_.counters.filter_negatives.Add(1);
    return IsRangeDeleted(Finding::kFilter, covering, hit, notes);
  }
  ASSIGN_OR_RETURN(const bool found,
                   SearchBlock(slot, *table, held, candidates.key, snapshot_, &hit->table, notes));
  if (!found) return IsRangeDeleted(CountAbsent(hit->table), covering, hit, notes);
  if (covering != 0 && TrailerSeqno(hit->table.trailer) <= covering) [[unlikely]] {
    return IsRangeDeleted(Finding::kAbsent, covering, hit, notes);
  }
  // The value must stay valid after `held` releases the table, so take a reference to the block
  // that stores the value.
  if (held != nullptr && !hit->table.pin) hit->table.pin = BlockRef(hit->table.block);
  Decide(hit->table.trailer, hit->table.value, hit);
  notes.Outcome(FindingOf(hit->table.trailer, hit->found), TrailerSeqno(hit->table.trailer));
  return true;
}

template <typename Notes>
bool PointReader::IsRangeDeleted(Finding why, Seqno covering, PointHit* hit, Notes& notes) {
  if (covering == 0) [[likely]] {
    notes.Outcome(why);
    return false;
  }
  DecideByRange(covering, hit);
  notes.Outcome(Finding::kRangeDeleted, covering);
  return true;
}

template <typename Notes>
Status PointReader::SearchAllTables(const Candidates& candidates, PointHit* hit, Notes& notes) {
  for (const LevelView& level : state_.levels) {
    for (const TableRef& slot : level.tables()) {
      // Use compare() because clang 14 cannot find operator< for string views in this template.
      if (candidates.key.compare(slot->file().smallest) < 0) continue;
      if (candidates.key.compare(slot->file().largest) > 0) continue;
      ASSIGN_OR_RETURN(const bool decided, SearchTable(*slot, candidates, hit, notes));
      if (decided) return OkStatus();
    }
  }
  return OkStatus();
}

template <typename Notes>
Status PointReader::SearchTables(const Candidates& candidates, std::size_t first, PointHit* hit,
                                 Notes& notes) {
  if (candidates.more) return SearchAllTables(candidates, hit, notes);
  for (std::size_t i = first; i < candidates.count; ++i) {
    ASSIGN_OR_RETURN(const bool decided, SearchTable(*candidates.slots[i], candidates, hit, notes));
    if (decided) return OkStatus();
  }
  return OkStatus();
}

Finding PointReader::CountAbsent(TableHit& hit) {
  const FilterAnswer filter = std::exchange(hit.filter, FilterAnswer::kMaybe);
  if (filter == FilterAnswer::kMaybe) context_.counters.filter_false_positives.Add(1);
  if (filter != FilterAnswer::kAbsent) return Finding::kAbsent;
  context_.counters.filter_negatives.Add(1);
  return Finding::kFilter;
}

void PointReader::Count(std::uint64_t gets, std::uint64_t found) {
  context_.counters.gets.Add(gets);
  if (found > 0) context_.counters.gets_found.Add(found);
  const std::uint64_t level0_runs = state_.levels[0].tables().size();
  const std::uint64_t table_gets = std::exchange(table_gets_, 0);
  if (level0_runs > 0 && table_gets > 0)
    context_.read_debt.Charge({.runs = level0_runs, .gets = table_gets});
}

template <typename Notes>
Status PointReader::Get(std::string_view key, PointHit* hit, Notes&& notes) {
  Candidates candidates;
  candidates.SetKey(key);
  FindCandidates(candidates);  // The filters of the tables load while the memtables are searched.
  if (!SearchMemTables(candidates, hit, notes)) {
    ++table_gets_;
    RETURN_IF_ERROR(SearchTables(candidates, 0, hit, notes));
    if (NeedsValue(*hit)) [[unlikely]] {
      RETURN_IF_ERROR(FollowReference(key, ReferenceOf(*hit), hit, notes));
    }
  }
  Count(1, hit->found ? 1 : 0);
  return OkStatus();
}

template Status PointReader::Get(std::string_view, PointHit*, NoReadNotes&&);
template Status PointReader::Get(std::string_view, PointHit*, ReadNotes&);

// ---- many keys ----------------------------------------------------------------------------------

void PointReader::PrefetchFromMemTable(std::span<const Lookup> lookups) const {
  static_assert(kStride <= RadixTree::kPrefetchMax);
  std::array<std::string_view, kStride> keys;
  std::size_t count = 0;
  for (const Lookup& lookup : lookups) {
    keys[count] = lookup.candidates.key;
    count += state_.active->MayContain(lookup.candidates.hash) ? 1 : 0;
  }
  if (count > 1) state_.active->Prefetch({keys.data(), count});
}

// Starts an incremental search (TableProbe) for the key and returns true. The search uses the
// newest table whose filter says that the key may be present, because that table nearly always
// holds the key. Returns false if no filter matches, or if the lookup must use the general code in
// SearchTables.
bool PointReader::AimAtTable(Lookup& lookup, std::uint64_t& filter_negatives) const {
  const Candidates& candidates = lookup.candidates;
  if (candidates.more) return false;
  Table* holder = nullptr;
  std::size_t next = 0;
  for (; next < candidates.count; ++next) {
    Table* table = candidates.slots[next]->Pinned();
    if (table == nullptr) break;
    // TableProbe ignores range tombstones, so if one covers the key, fall back to SearchTable.
    if (table->has_ranges() && table->ranges().Covering(candidates.key, snapshot_) != 0) break;
    if (table->MayContain(candidates.hash)) {
      holder = table;
      break;
    }
  }
  lookup.next = next;
  filter_negatives += next;
  return holder != nullptr && lookup.probe.Aim(*holder, candidates.key, candidates.hash, snapshot_);
}

// Reads the uncached blocks that `lookups` need from disk in one batch, and then searches those
// blocks. No read is wasted, because a separate Get for each key would have to read the same
// blocks.
template <typename Answers>
Status PointReader::ReadMissing(std::span<Lookup> lookups, std::size_t base, Answers& answers) {
  BlockBatch batch(context_.fs, fill_cache_, limit_, memory_only_);
  std::array<std::shared_ptr<Table>, kStride> held;
  for (std::size_t i = 0; i < lookups.size(); ++i) {
    TableProbe& probe = lookups[i].probe;
    if (!lookups[i].aimed) continue;
    held[i] = probe.Pin();
    if (probe.missing()) probe.Miss(batch);
  }
  Unguarded([&] { batch.Read(); });
  for (std::size_t i = 0; i < lookups.size(); ++i) {
    Lookup& lookup = lookups[i];
    if (!lookup.aimed) continue;
    if (Status taken = lookup.probe.missing() ? TakeBlock(lookup, batch) : OkStatus(); taken.ok()) {
      lookup.probe.AskForEntry();
    } else {
      lookup.aimed = false;
      lookup.decided = true;
      RETURN_IF_ERROR(answers.Failed(base + i, std::move(taken)));
    }
  }
  for (Lookup& lookup : lookups) FinishProbe(lookup);
  return OkStatus();
}

// If a memory_only read has failed, the lookup that may wait reports the cause.
Status PointReader::TakeBlock(Lookup& lookup, BlockBatch& batch) const {
  Status taken = lookup.probe.Take(batch);
  return taken.ok() || !memory_only_ ? taken : NotInMemory();
}

void PointReader::FinishProbe(Lookup& lookup) {
  if (!std::exchange(lookup.aimed, false)) return;
  context_.counters.blocks_touched.Add(1);
  PointHit& hit = lookup.hit;
  lookup.decided = lookup.probe.Finish(&hit.table);
  if (lookup.decided) return Decide(hit.table.trailer, hit.table.value, &hit);
  CountAbsent(hit.table);
  ++lookup.next;
}

template <typename Answers>
Status PointReader::GetSome(std::span<Lookup> lookups, std::size_t base, Answers& answers) {
  NoReadNotes notes;
  for (std::size_t i = 0; i < lookups.size(); ++i) {
    lookups[i].candidates.SetKey(answers.Key(base + i));
    state_.active->PrefetchFilter(lookups[i].candidates.hash);
    for (const auto& waiting : state_.waiting) waiting->PrefetchFilter(lookups[i].candidates.hash);
  }
  if (!state_.active->empty()) PrefetchFromMemTable(lookups);
  for (Lookup& lookup : lookups) {
    if (base > 0) lookup.hit = PointHit();  // The first group gets new Lookup objects.
    lookup.decided = SearchMemTables(lookup.candidates, &lookup.hit, notes);
    if (lookup.decided) continue;
    ++table_gets_;
    FindCandidates(lookup.candidates);
  }
  std::uint64_t filter_negatives = 0;
  for (Lookup& lookup : lookups)
    lookup.aimed = !lookup.decided && AimAtTable(lookup, filter_negatives);
  context_.counters.filter_negatives.Add(filter_negatives);
  bool missing = false;
  for (Lookup& lookup : lookups) {
    if (lookup.aimed && !lookup.probe.AskForBlock()) missing = true;
  }
  if (missing) {
    RETURN_IF_ERROR(ReadMissing(lookups, base, answers));
  } else {
    for (Lookup& lookup : lookups) {
      if (lookup.aimed) lookup.probe.AskForEntry();
    }
    for (Lookup& lookup : lookups) FinishProbe(lookup);
  }
  // Copy or pin all values found so far before searching more tables. Only the EpochGuard keeps the
  // memory of those values from being freed, and a further search may release the EpochGuard
  // temporarily to do I/O.
  bool has_references = false;
  const auto answer = [&](std::size_t i) {
    Lookup& lookup = lookups[i];
    if (!NeedsValue(lookup.hit)) [[likely]]
      return answers.Found(base + i, lookup.hit);
    lookup.reference = ReferenceOf(lookup.hit);
    has_references = true;
  };
  for (std::size_t i = 0; i < lookups.size(); ++i) {
    lookups[i].hit.found ? answer(i) : answers.Missed(base + i, lookups[i].hit);
  }
  for (std::size_t i = 0; i < lookups.size(); ++i) {
    Lookup& lookup = lookups[i];
    if (lookup.decided) continue;
    Status searched = SearchTables(lookup.candidates, lookup.next, &lookup.hit, notes);
    if (!searched.ok()) {
      RETURN_IF_ERROR(answers.Failed(base + i, std::move(searched)));
    } else if (lookup.hit.found) {
      answer(i);
    } else {
      answers.Missed(base + i, lookup.hit);
    }
  }
  return has_references ? FollowReferences(lookups, base, answers) : OkStatus();
}

// The values that are not cached are read in one batch. All others take the path of a single get.
template <typename Answers>
Status PointReader::FollowReferences(std::span<Lookup> lookups, std::size_t base,
                                     Answers& answers) {
  BlockBatch batch(context_.fs, fill_cache_, limit_, memory_only_);
  std::array<std::shared_ptr<Table>, kStride> batched;
  for (std::size_t i = 0; i < lookups.size(); ++i) {
    Lookup& lookup = lookups[i];
    TableSlot* const slot =
        lookup.reference ? state_.ValueTableOf(lookup.reference->origin) : nullptr;
    Table* const table = slot != nullptr ? slot->Pinned() : nullptr;
    if (table == nullptr) continue;
    const Seqno seqno = TrailerSeqno(lookup.hit.table.trailer);
    if (!lookup.probe.Aim(*table, lookup.candidates.key, lookup.candidates.hash, seqno)) continue;
    if (lookup.probe.AskForBlock()) continue;
    batched[i] = lookup.probe.Pin();
    lookup.probe.Miss(batch);
  }
  Unguarded([&] { batch.Read(); });
  const auto take = [&](Lookup& lookup, const Reference& reference) -> Status {
    RETURN_IF_ERROR(TakeBlock(lookup, batch));
    context_.counters.blocks_touched.Add(1);
    lookup.probe.AskForEntry();
    const Seqno seqno = TrailerSeqno(lookup.hit.table.trailer);
    TableHit value;
    if (!lookup.probe.Finish(&value) || !IsValueOf(reference, seqno, value.trailer, value.value)) {
      return LostValue(state_.ValueTableOf(reference.origin), lookup.candidates.key, seqno,
                       reference);
    }
    TakeValue(std::move(value), &lookup.hit);
    return OkStatus();
  };
  NoReadNotes notes;
  for (std::size_t i = 0; i < lookups.size(); ++i) {
    Lookup& lookup = lookups[i];
    const std::optional<Reference> reference = std::exchange(lookup.reference, std::nullopt);
    if (!reference) continue;
    Status read = batched[i] != nullptr
                      ? take(lookup, *reference)
                      : FollowReference(lookup.candidates.key, *reference, &lookup.hit, notes);
    if (read.ok()) {
      answers.Found(base + i, lookup.hit);
    } else {
      RETURN_IF_ERROR(answers.Failed(base + i, std::move(read)));
    }
  }
  return OkStatus();
}

template <typename Answers>
Status PointReader::GetAll(std::size_t count, Answers& answers) {
  static_assert(kStride <= BlockBatch::kBlocksMax);
  // If the application supplied its own clock for TTLs, read that clock before starting the
  // lookups. The EpochGuard must be released while user code runs. Releasing it in the middle of a
  // lookup would let other threads free cached blocks that the lookup still points into.
  if (!now_ && context_.expiry.is_callers())
    now_ = Unguarded([this] { return context_.expiry.Now(); });
  std::array<Lookup, kStride> lookups;
  for (std::size_t base = 0; base < count; base += kStride) {
    // Briefly release the EpochGuard between groups of keys. Holding the EpochGuard for the whole
    // of a large lookup would keep other threads from freeing old memtables and blocks.
    if (base > 0) Unguarded([] {});
    const std::size_t size = std::min(kStride, count - base);
    RETURN_IF_ERROR(GetSome(std::span(lookups).first(size), base, answers));
  }
  Count(count, answers.found);
  return OkStatus();
}

Result<std::optional<std::size_t>> PointReader::GetMany(
    std::span<const std::string_view> keys, std::span<std::optional<std::string>> values) {
  CopiedAnswers answers{keys, values};
  RETURN_IF_ERROR(GetAll(keys.size(), answers));
  return answers.marked;
}

void PointReader::LookupMany(std::span<KeyLookup> lookups, ReadState& state) {
  PinnedAnswers answers{lookups, state, context_.pinned_values, skips_values_, reports_expired_};
  // If there is only one key, look it up directly. Batching is faster only with several keys, whose
  // CPU cache misses can then overlap.
  if (lookups.size() == 1 && lookups[0].status.ok()) {
    PointHit hit;
    lookups[0].status = Get(lookups[0].key, &hit);
    hit.found ? answers.Found(0, hit) : answers.Missed(0, hit);
    return;
  }
  const Status all = GetAll(lookups.size(), answers);
  CHECK(all.ok());
}

}  // namespace beachdb
