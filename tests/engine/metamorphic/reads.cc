#include "tests/engine/metamorphic/reads.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"

namespace beachdb::metamorphic {
namespace {

std::size_t Slot(const Operation& op) { return static_cast<std::size_t>(op.slot); }

}  // namespace

void Reads::Do(const Operation& op) {
  switch (op.kind) {
    case OpKind::kGet:
      return DoGet(op);
    case OpKind::kMultiGet:
      return DoMultiGet(op);
    case OpKind::kPin:
      return DoPin(op);
    case OpKind::kUnpin:
      return DoUnpin(op);
    case OpKind::kSnapshot:
      return Hold(op);
    case OpKind::kRelease:
      snapshots_[Slot(op)].reset();
      return;
    case OpKind::kIterator:
      iterators_[Slot(op)] = std::make_unique<Walk>(WalkOf(op));
      return;
    case OpKind::kMove:
      return DoMove(op);
    case OpKind::kClose:
      iterators_[Slot(op)].reset();
      return;
    case OpKind::kScan:
      return DoScan(op);
    case OpKind::kExplain:
      return DoExplain(op);
    default:
      CHECK(false && "a step that does not read");
  }
}

void Reads::Drop() {
  pins_ = {};
  iterators_ = {};
  snapshots_ = {};
}

const Reads::HeldSnapshot* Reads::StateOf(const Operation& op) const {
  if (op.state == Operation::kNewest) return nullptr;
  return snapshots_[static_cast<std::size_t>(op.state)].get();
}

std::uint64_t Reads::SeqnoOf(const HeldSnapshot* held) const {
  return held == nullptr ? model_.seqno() : held->seqno;
}

ReadOptions Reads::ReadOf(const HeldSnapshot* held) const {
  return {.snapshot = held == nullptr ? nullptr : &held->snapshot, .fill_cache = step_ % 4 != 0};
}

void Reads::Hold(const Operation& op) {
  Snapshot snapshot = db_->GetSnapshot();
  is_.Equal(snapshot.seqno(), model_.seqno(), "the seqno of a snapshot");
  snapshots_[Slot(op)] =
      std::make_unique<HeldSnapshot>(HeldSnapshot{std::move(snapshot), model_.seqno()});
}

void Reads::DoGet(const Operation& op) {
  const HeldSnapshot* held = StateOf(op);
  const std::string& key = op.keys[0];
  const std::optional<std::string> want = model_.Get(key, SeqnoOf(held));
  if (step_ % 8 == 0) {
    const auto explained = db_->Explain(key, ReadOf(held));
    if (!explained.ok()) return is_.Fail("explain failed: " + explained.error().ToString());
    return is_.Value(key, explained->value, want, "explain");
  }
  const auto got = db_->Get(key, ReadOf(held));
  if (!got.ok()) return is_.Fail("get failed: " + got.error().ToString());
  is_.Value(key, *got, want, "get");
}

void Reads::DoMultiGet(const Operation& op) {
  const HeldSnapshot* held = StateOf(op);
  const std::vector<std::string_view> keys(op.keys.begin(), op.keys.end());
  if (keys.size() % 2 == 1) {
    std::vector<KeyLookup> lookups;
    for (const std::string_view key : keys) lookups.push_back({key});
    enum class Limit : std::uint8_t { kMemory, kBytes, kNone };
    for (const Limit limit : {Limit::kMemory, Limit::kBytes, Limit::kNone}) {
      const LookupOptions options{ReadOf(held).snapshot, ReadOf(held).fill_cache,
                                  limit == Limit::kMemory};
      if (limit == Limit::kBytes) {
        const std::uint64_t most = 1000 * keys.size();
        const std::uint64_t loaded = db_->LookupBounded(lookups, options, most, 0);
        if (loaded > most) return is_.Fail("a bounded lookup exceeds its limit");
      } else {
        db_->LookupMany(lookups, options);
      }
      for (const KeyLookup& lookup : lookups) {
        const std::string key(lookup.key);
        if (limit != Limit::kNone && !lookup.status.ok() &&
            lookup.status.error().code() == Code::kBusy)
          continue;
        if (!is_.Ok(lookup.status, "lookup")) return;
        std::optional<std::string> copy;
        if (lookup.value) copy = lookup.value->view();
        // The set of cached keys depends on the configuration, so a correct result is not added to
        // the digest.
        const Model::Value want = model_.Get(key, SeqnoOf(held));
        if (copy != want) is_.Value(key, copy, want, "lookup");
        is_.Mark(key, lookup.marked(), want.value_or(""));
      }
    }
    db_->LookupKeys(lookups, {ReadOf(held).snapshot, ReadOf(held).fill_cache});
    for (const KeyLookup& lookup : lookups) {
      if (!is_.Ok(lookup.status, "lookup of keys")) return;
      const Model::Value want = model_.Get(std::string(lookup.key), SeqnoOf(held));
      if (lookup.value.has_value() != want.has_value() ||
          lookup.value_size() != want.value_or("").size())
        return is_.Fail("a lookup of keys gave another size than the model");
    }
  }
  const auto got = db_->MultiGet(keys, ReadOf(held));
  if (!got.ok()) return is_.Fail("multiget failed: " + got.error().ToString());
  if (got->size() != keys.size()) return is_.Fail("multiget gave another number of answers");
  for (std::size_t i = 0; i < keys.size(); ++i) {
    is_.Value(op.keys[i], (*got)[i], model_.Get(op.keys[i], SeqnoOf(held)), "multiget");
  }
}

void Reads::DoPin(const Operation& op) {
  const HeldSnapshot* held = StateOf(op);
  auto got = db_->GetPinned(op.keys[0], ReadOf(held));
  if (!got.ok()) return is_.Fail("pin failed: " + got.error().ToString());
  std::optional<std::string> copy;
  if (got->has_value()) copy = std::string((*got)->view());
  is_.Value(op.keys[0], copy, model_.Get(op.keys[0], SeqnoOf(held)), "pin");
  if (!copy) return;
  pins_[Slot(op)] = std::make_unique<HeldPin>(HeldPin{std::move(**got), *std::move(copy)});
}

void Reads::DoUnpin(const Operation& op) {
  const std::unique_ptr<HeldPin> held = std::move(pins_[Slot(op)]);
  if (held == nullptr) return;
  is_.Value("pinned", std::string(held->pinned.view()), held->want, "letting go of what was");
}

IteratorOptions Reads::BoundsOf(const Operation& op) const {
  IteratorOptions options;
  static_cast<ReadOptions&>(options) = ReadOf(StateOf(op));
  options.lower = op.lower;
  options.upper = op.upper;
  options.prefix = op.prefix;
  return options;
}

Walk Reads::WalkOf(const Operation& op) const {
  return {db_->NewIterator(BoundsOf(op)),
          model_.Scan(SeqnoOf(StateOf(op)), op.lower, op.upper, op.prefix)};
}

// The memory-only scan runs first, so that the ordinary scan notices if it has left wrong state.
void Reads::DoScan(const Operation& op) {
  const Comparison::Way way = op.reverse ? Comparison::Way::kReverse : Comparison::Way::kForward;
  Walk walk = WalkOf(op);
  is_.AllInMemory({db_->NewMemoryOnlyIterator(BoundsOf(op)), walk.want}, way);
  if (step_ % 2 == 0) is_.AllKeys({db_->NewIterator(BoundsOf(op)), walk.want}, way);
  is_.All(std::move(walk), way);
}

void Reads::DoMove(const Operation& op) {
  Walk* walk = iterators_[Slot(op)].get();
  if (walk == nullptr) return;
  Iterator& it = walk->iterator;
  const auto at_or_after = [&](const std::string& target) {
    return std::lower_bound(walk->want.begin(), walk->want.end(), target,
                            [](const auto& e, const auto& t) { return e.first < t; }) -
           walk->want.begin();
  };
  switch (op.move) {
    case Move::kFirst:
      it.SeekToFirst();
      walk->at = 0;
      break;
    case Move::kLast:
      it.SeekToLast();
      walk->at = walk->size() - 1;
      break;
    case Move::kSeek:
      it.Seek(op.keys[0]);
      walk->at = at_or_after(op.keys[0]);
      break;
    case Move::kSeekForPrev:
      it.SeekForPrev(op.keys[0]);
      walk->at = at_or_after(op.keys[0]);
      if (!walk->Valid() || walk->want[static_cast<std::size_t>(walk->at)].first != op.keys[0]) {
        --walk->at;
      }
      break;
    case Move::kNext:
      if (!walk->Valid()) return;
      it.Next();
      ++walk->at;
      break;
    case Move::kPrev:
      if (!walk->Valid()) return;
      it.Prev();
      --walk->at;
      break;
  }
  is_.Position(*walk);
}

// Checks that ExplainScan reports the same counts in both directions. Entries that a scan jumps
// over are not counted, so tombstone counts are compared only if neither direction jumped.
void Reads::DoExplain(const Operation& op) {
  const auto there = db_->ExplainScan(BoundsOf(op), ScanOrder::kForward);
  const auto back = db_->ExplainScan(BoundsOf(op), ScanOrder::kReverse);
  if (!there.ok() || !back.ok()) return is_.Fail("a scan cannot be explained");
  const std::uint64_t records =
      model_.Scan(SeqnoOf(StateOf(op)), op.lower, op.upper, op.prefix).size();
  is_.Equal(there->records, records, "the number of records of an explained scan");
  is_.Equal(back->records, records, "the same on the way back");
  // With concurrent background work, a compaction may run between the two scans.
  if (world_ != Where::kInline) return;
  if (there->jumps + back->jumps > 0) return;
  is_.Equal(back->tombstones, there->tombstones, "the number of tombstones on the way back");
  is_.Equal(back->expired, there->expired, "the number of ended values on the way back");
}

void Reads::Scan(int state) {
  is_.All(WalkOf({.kind = OpKind::kScan, .state = state}), Comparison::Way::kForward);
}

void Reads::CompareState(int state) {
  const Operation scan{.kind = OpKind::kScan, .state = state};
  is_.All(WalkOf(scan), Comparison::Way::kForward);
  if (!is_.failed()) is_.All(WalkOf(scan), Comparison::Way::kReverse);
}

void Reads::CompareHeld() {
  for (std::size_t slot = 0; slot < snapshots_.size(); ++slot) {
    if (snapshots_[slot] != nullptr) CompareState(static_cast<int>(slot));
  }
  for (const auto& walk : iterators_) {
    if (walk != nullptr) is_.Position(*walk);
  }
  for (int slot = 0; slot < kSlots; ++slot) DoUnpin({.kind = OpKind::kUnpin, .slot = slot});
}

std::optional<int> Reads::OldestSnapshot() const {
  std::optional<int> oldest;
  std::uint64_t seqno = 0;
  for (std::size_t slot = 0; slot < snapshots_.size(); ++slot) {
    const HeldSnapshot* held = snapshots_[slot].get();
    if (held == nullptr || (oldest && held->seqno >= seqno)) continue;
    oldest = static_cast<int>(slot);
    seqno = held->seqno;
  }
  return oldest;
}

void Reads::ReleaseAllBut(int snapshot) {
  for (std::size_t slot = 0; slot < snapshots_.size(); ++slot) {
    if (slot != static_cast<std::size_t>(snapshot)) snapshots_[slot].reset();
  }
}

}  // namespace beachdb::metamorphic
