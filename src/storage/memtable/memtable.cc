#include "memtable/memtable.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "base/epoch.h"
#include "base/hash.h"
#include "kv/expiry.h"

namespace beachdb {
namespace {

// The seed for the random node heights of the skip list. Every memtable uses the same seed, so an
// attacker could predict the heights. The worst possible result is a slow skip list.
constexpr std::uint64_t kSkipListSeed = 0xbeac4;

// Increments a counter with a separate load and store instead of an atomic read-modify-write. This
// is safe, because only one thread writes to a memtable at a time.
void Increment(std::atomic<std::uint64_t>& counter) {
  counter.store(counter.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
}

}  // namespace

MemTable::Structure MemTable::Build(MemTableKind kind, Arena& arena) {
  if (kind == MemTableKind::kSkipList) {
    return Structure(std::in_place_type<SkipList>, arena, kSkipListSeed);
  }
  return Structure(std::in_place_type<RadixTree>, arena);
}

MemTable::MemTable(MemTableKind kind, std::size_t full_bytes, PagePool* pool)
    : filter_(full_bytes / kFilterShare), arena_(pool), structure_(Build(kind, arena_)) {}

// Delete the range tombstones directly. Deferring the deletion with Retire (base/epoch.h) is
// unnecessary, because a memtable has no readers left when it is destroyed.
MemTable::~MemTable() { delete ranges_.load(std::memory_order_relaxed); }

// Prefetches the words of the filter and the radix tree nodes that the next keys of the batch need.
// It skips the nodes if the first four of those keys are in ascending order. Sequential keys visit
// mostly the same nodes, which are already in the CPU cache.
void MemTable::PrefetchNext(BatchReader reader) const {
  std::array<std::string_view, RadixTree::kPrefetchMax> keys;
  std::size_t count = 0;
  for (BatchOp op; count < keys.size() && reader.Next(op);) {
    keys[count++] = op.key;
    filter_.Prefetch(Hash64(op.key));
  }
  if (count >= 4 && !std::is_sorted(keys.begin(), keys.begin() + 4)) Prefetch({keys.data(), count});
}

void MemTable::Apply(std::string_view batch, Seqno first_seqno) {
  Seqno seqno = first_seqno;
  BatchReader reader(batch);
  for (BatchOp op; reader.Next(op); ++seqno) {
    if ((seqno - first_seqno) % RadixTree::kPrefetchMax == 1) [[unlikely]]
      PrefetchNext(reader);
    if (op.kind <= Kind::kPut) [[likely]] {
      Add(op.key, PackTrailer(seqno, op.kind), op.value);
    } else {
      ApplyRare(op, seqno);
    }
  }
  if (all_ranges_.size() != range_tombstones()) [[unlikely]]
    PublishRanges();
  if (last_seqno() == 0) first_seqno_.store(first_seqno, std::memory_order_relaxed);
  last_seqno_.store(seqno - 1, std::memory_order_relaxed);
}

void MemTable::ApplyRare(const BatchOp& op, Seqno seqno) {
  switch (op.kind) {
    case Kind::kPutExpiring:
    case Kind::kPutExpiringMs:
    case Kind::kPutMarked:
      if (HasTtl(op.kind, op.value)) has_expiring_.store(true, std::memory_order_relaxed);
      [[fallthrough]];
    case Kind::kDelete:
    case Kind::kPut:
      Add(op.key, PackTrailer(seqno, op.kind), op.value);
      break;
    case Kind::kDeleteRange:
      AddRange(op.key, op.value, seqno);
      break;
    case Kind::kGuard:  // preconditions were checked when the batch was committed
      break;
  }
}

void MemTable::AddRange(std::string_view begin, std::string_view end, Seqno seqno) {
  const auto keep = [this](std::string_view key) {
    char* copy = arena_.Allocate(key.size());
    std::memcpy(copy, key.data(), key.size());
    return std::string_view(copy, key.size());
  };
  all_ranges_.push_back({keep(begin), keep(end), seqno});
}

void MemTable::PublishRanges() {
  const auto* fresh = new RangeSet(all_ranges_, ranges_.load(std::memory_order_relaxed));
  ranges_memory_.store(fresh->MemoryUsage() + all_ranges_.capacity() * sizeof(RangeTombstone),
                       std::memory_order_relaxed);
  range_tombstones_.store(all_ranges_.size(), std::memory_order_relaxed);
  const RangeSet* stale = ranges_.exchange(fresh, std::memory_order_acq_rel);
  if (stale == nullptr) return;
  const std::size_t bytes = stale->MemoryBeside(*fresh);
  Retire(
      const_cast<RangeSet*>(stale), [](void* set) { delete static_cast<RangeSet*>(set); }, bytes);
}

void MemTable::AppendRanges(std::vector<RangeTombstone>& out) const {
  const EpochGuard guard;
  if (const RangeSet* set = ranges(); set != nullptr) set->AppendTo(out);
}

void MemTable::Add(std::string_view key, std::uint64_t trailer, std::string_view value) {
  // Add the key to the Bloom filter before inserting the entry, so that the filter never reports a
  // key as absent when readers can already see it.
  filter_.Add(Hash64(key));
  if (auto* tree = std::get_if<RadixTree>(&structure_)) {
    tree->Add(key, trailer, value);
  } else {
    std::get_if<SkipList>(&structure_)->Add(key, trailer, value);
  }
  Increment(entries_);
  if (TrailerKind(trailer) == Kind::kDelete) Increment(tombstones_);
}

bool MemTable::Get(std::string_view key, Seqno snapshot, MemHit* hit) const {
  const auto* tree = std::get_if<RadixTree>(&structure_);
  const Entry* entry = tree != nullptr
                           ? tree->Find(key, SeekTrailer(snapshot))
                           : std::get_if<SkipList>(&structure_)->Find(key, SeekTrailer(snapshot));
  if (entry == nullptr) return false;
  *hit = MemHit{entry->trailer, entry->value()};
  return true;
}

MemTable::Iterator::Structure MemTable::Iterator::Open(const MemTable& table) {
  if (const auto* tree = std::get_if<RadixTree>(&table.structure_)) {
    return Structure(std::in_place_type<RadixTree::Iterator>, *tree);
  }
  return Structure(std::in_place_type<SkipList::Iterator>,
                   *std::get_if<SkipList>(&table.structure_));
}

}  // namespace beachdb
