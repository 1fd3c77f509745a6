// Implements Engine::Explain, ExplainScan and History, which report how a read found its result.
#include <algorithm>
#include <utility>

#include "base/epoch.h"
#include "base/try.h"
#include "engine/engine.h"
#include "kv/expiry.h"
#include "read/db_iterator.h"
#include "read/point_reader.h"

namespace beachdb {
namespace {

ExplainedTable Unasked(const FileMetadata& file, std::string_view key) {
  const bool holds = file.smallest <= key && key <= file.largest;
  return {.number = file.number,
          .smallest_key = file.smallest,
          .largest_key = file.largest,
          .finding = holds ? Finding::kNotAsked : Finding::kRange,
          .opened = false,
          .block = std::nullopt,
          .nanos = 0};
}

// Returns an explanation that lists every memtable and table that a get of `key` may search, in
// search order. None of them is marked as searched yet.
GetExplanation Places(const ReadState& state, std::string_view key, Seqno snapshot) {
  GetExplanation explanation;
  explanation.key = key;
  explanation.snapshot = snapshot;
  const auto add = [&](const MemTable& table, bool active) {
    explanation.memtables.push_back({.active = active,
                                     .entries = table.entries(),
                                     .bytes = table.MemoryUsage(),
                                     .finding = Finding::kNotAsked,
                                     .nanos = 0});
  };
  add(*state.active, true);
  for (const MemTableRef& table : state.waiting) add(*table, false);
  for (std::size_t i = 0; i < state.levels.size(); ++i) {
    const LevelView& view = state.levels[i];
    if (view.empty()) continue;
    ExplainedLevel level{.level = static_cast<int>(i), .files = view.tables().size(), .tables = {}};
    if (i == 0) {
      for (const TableRef& slot : view.tables()) level.tables.push_back(Unasked(slot->file(), key));
    } else if (const TableSlot* slot = view.Find(key)) {
      level.tables.push_back(Unasked(slot->file(), key));
    }
    explanation.levels.push_back(std::move(level));
  }
  return explanation;
}

KeyVersion VersionOf(std::uint64_t trailer, std::string_view stored) {
  if (const Kind kind = TrailerKind(trailer); IsReference(kind)) {
    return {.seqno = TrailerSeqno(trailer),
            .kind = IsExpiring(kind) ? VersionKind::kPutExpiring : VersionKind::kPut,
            .value_bytes = ReferenceIn(kind, stored).size,
            .expires_at = IsExpiring(kind) ? EndSecond(trailer, stored) : 0};
  }
  KeyVersion version{.seqno = TrailerSeqno(trailer),
                     .kind = VersionKind::kDelete,
                     .value_bytes = stored.size(),
                     .expires_at = 0};
  if (TrailerKind(trailer) == Kind::kPut) version.kind = VersionKind::kPut;
  if (IsExpiring(TrailerKind(trailer))) {
    version.kind = TrailerKind(trailer) == Kind::kPutMarked ? VersionKind::kPutMarked
                                                            : VersionKind::kPutExpiring;
    version.value_bytes -= kExpirySize;
    version.expires_at = EndSecond(trailer, stored);
  }
  return version;
}

// Appends all versions of `key` in `run` (a memtable or a sequence of tables) to `versions`, newest
// first. Range tombstones that cover the key are appended too. `ranges` holds the range tombstones
// of `run`, and may be nullptr.
template <EntryIterator Run, typename Ranges>
Status AddVersions(Run& run, const Ranges* ranges, std::string_view key, int level,
                   std::uint64_t table, std::vector<KeyVersion>& versions) {
  const auto first = static_cast<std::ptrdiff_t>(versions.size());
  for (run.Seek(key, ~std::uint64_t{0}); run.Valid() && run.user_key() == key; run.Next()) {
    versions.push_back(VersionOf(run.trailer(), run.value()));
  }
  if (ranges != nullptr) {
    ranges->VisitCovering(key, [&](const RangeTombstone& range) {
      versions.push_back({.seqno = range.seqno, .kind = VersionKind::kDeleteRange});
    });
  }
  std::stable_sort(versions.begin() + first, versions.end(),
                   [](const KeyVersion& a, const KeyVersion& b) { return a.seqno > b.seqno; });
  for (auto version = versions.begin() + first; version != versions.end(); ++version) {
    version->level = level;
    version->table = table;
  }
  return run.status();
}

}  // namespace

Result<GetExplanation> Engine::Explain(std::string_view key, const ReadOptions& options) {
  RETURN_IF_ERROR(CheckKey(key));
  EpochGuard guard;
  Seqno snapshot = 0;
  const ReadState* state = StateFor(options, &snapshot);
  GetExplanation explanation = Places(*state, key, snapshot);
  const std::uint64_t started = context_.clock.MonotonicNanos();
  ReadNotes notes(context_.clock, explanation);
  PointHit hit;
  PointReader reader(context_, guard, *state, snapshot, options.fill_cache);
  RETURN_IF_ERROR(reader.Get(key, &hit, notes));
  explanation.nanos = context_.clock.MonotonicNanos() - started;
  if (hit.found) explanation.value.emplace(hit.value);
  return explanation;
}

Result<ScanExplanation> Engine::ExplainScan(const IteratorOptions& options, ScanOrder order,
                                            std::uint64_t limit) {
  const std::uint64_t started = context_.clock.MonotonicNanos();
  const std::unique_ptr<DbIterator> opened = OpenIterator(options);
  DbIterator& it = *opened;
  std::uint64_t records = 0;
  const bool forward = order == ScanOrder::kForward;
  for (forward ? it.SeekToFirst() : it.SeekToLast(); it.Valid(); forward ? it.Next() : it.Prev()) {
    if (++records == limit) break;
  }
  RETURN_IF_ERROR(it.status());
  ScanExplanation explanation = it.Explain();
  explanation.records = records;
  explanation.nanos = context_.clock.MonotonicNanos() - started;
  return explanation;
}

Result<std::vector<KeyVersion>> Engine::History(std::string_view key) {
  RETURN_IF_ERROR(CheckKey(key));
  std::vector<KeyVersion> versions;
  const ReadStateRef state = tree_->TakeCurrent();
  const auto in_memory = [&](const MemTable& table) {
    auto run = table.NewIterator();
    const EpochGuard guard;
    return AddVersions(run, table.ranges(), key, -1, 0, versions);
  };
  RETURN_IF_ERROR(in_memory(*state->active));
  for (const MemTableRef& table : state->waiting) RETURN_IF_ERROR(in_memory(*table));
  for (std::size_t level = 0; level < state->levels.size(); ++level) {
    for (const TableRef& slot : state->levels[level].tables()) {
      const FileMetadata& file = slot->file();
      if (key < file.smallest || file.largest < key) continue;
      ASSIGN_OR_RETURN(const std::shared_ptr<Table> table, slot->Open());
      TableIterator run(*table, ScanKind::kNoFill);
      RETURN_IF_ERROR(
          AddVersions(run, &table->ranges(), key, static_cast<int>(level), file.number, versions));
    }
  }
  return versions;
}

}  // namespace beachdb
