#include "resident/resident_pages.h"

#include <algorithm>
#include <memory>
#include <new>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "engine/engine.h"
#include "read/db_iterator.h"
#include "resident/page_loader.h"

namespace beachdb {
namespace {

constexpr std::size_t kBodyPrefixSize = kPagedPartSize - 1;

// Returns the ID in a key or bound that starts with kPagedPrefix. Missing bytes count as zeros.
std::uint64_t BodyOf(std::string_view key) { return KeyPrefix64(key.substr(kPagedPrefix.size())); }

}  // namespace

void ResidentPages::AttachTo(Db& db, Mode mode) {
  db.engine_->Observe(std::unique_ptr<CommitObserver>(new ResidentPages(*db.engine_, mode)));
}

ResidentPages* ResidentPages::Of(const Db& db) {
  return db.engine_ != nullptr ? static_cast<ResidentPages*>(db.engine_->observer()) : nullptr;
}

ResidentPages::ResidentPages(Engine& engine, Mode mode)
    : engine_(engine),
      mode_(mode),
      memory_(engine.memory_budget()),
      committed_(engine.visible_seqno()) {}

bool ResidentPages::MayHold(std::string_view from, std::string_view to) {
  if (!MayHold(from) || to.size() < kPagedPartSize ||
      !to.starts_with(from.substr(0, kBodyPrefixSize)))
    return false;
  const char part = from[kBodyPrefixSize];
  return to[kBodyPrefixSize] == part ||
         (to.size() == kPagedPartSize && to.back() == static_cast<char>(part + 1));
}

// ---- reads --------------------------------------------------------------------------------------

PageRef ResidentPages::Find(const PagePosition& position, const Snapshot* snapshot,
                            int& loads_left) {
  const std::uint64_t body = BodyOf(position.part_prefix);
  Stripe& stripe = StripeOf(body);
  PageRef page;
  {
    MutexLock lock(stripe.mu);
    const auto found = stripe.bodies.find(body);
    PageList* const list = found != stripe.bodies.end() ? &found->second : nullptr;
    if (Page* const listed = list != nullptr ? list->Read(position) : nullptr) {
      page = listed->Share();
    } else if (Miss* const miss = NoteMiss(stripe, list, position, loads_left)) {
      const PageGap gap = PageList::GapAt(list, position);
      const MutexUnlock unlock(stripe.mu);
      page = Load(position, gap, *miss);
    }
  }
  if (page == nullptr || (snapshot != nullptr && snapshot->seqno() < page->valid_from()))
    return nullptr;
  if (mode_ == Mode::kAudited) [[unlikely]]
    Audit(*page, snapshot);
  return page;
}

void ResidentPages::Prefetch(std::span<const std::string_view> keys, const Snapshot* snapshot,
                             PrefetchedPages& pages) {
  pages.Reset(keys.front(), snapshot, PageList::kPrefetchMax);
  const std::uint64_t body = BodyOf(keys.front());
  Stripe& stripe = StripeOf(body);
  {
    MutexLock lock(stripe.mu);
    if (const auto found = stripe.bodies.find(body); found != stripe.bodies.end())
      found->second.Prefetch(keys, &pages);
  }
  if (mode_ != Mode::kAudited) return;
  for (const PrefetchedPages::Place& place : pages.places()) Audit(*place.page, snapshot);
}

ResidentPages::Miss* ResidentPages::NoteMiss(Stripe& stripe, const PageList* list,
                                             const PagePosition& position, int& loads_left) {
  // A load costs as much as about ten lookups, so replacements add less than a tenth to the misses.
  constexpr std::uint32_t kMissesPerReplacement = 128;
  const std::uint64_t hash = Hash64(position.part_prefix);
  Miss& miss = stripe.misses[hash % stripe.misses.size()];
  if (const auto part_hash = static_cast<std::uint32_t>(hash >> 32); miss.part_hash != part_hash) {
    miss = {part_hash};
    loads_left = 0;
  }
  if (loads_left == 0) return nullptr;
  if (miss.pause > 0) {
    --miss.pause;
    return nullptr;
  }
  const bool is_full =
      memory_.used() + Page::kBytesMax > memory_.limit() || (list != nullptr && list->is_full());
  if (is_full && ++stripe.misses_while_full % kMissesPerReplacement != 0) return nullptr;
  --loads_left;
  return &miss;
}

PageRef ResidentPages::Load(const PagePosition& position, const PageGap& gap, Miss& miss) {
  constexpr std::uint32_t kPauseAfterFailure = 64;
  constexpr std::uint32_t kPauseAfterConflict = 8;
  const std::uint64_t body = BodyOf(position.part_prefix);
  Stripe& stripe = StripeOf(body);
  // A batch that is not visible yet would conflict with the page.
  if (committed_ != engine_.visible_seqno()) return nullptr;
  PageRef page = LoadPage(engine_, memory_, gap, position);
  {
    MutexLock lock(stripe.mu);
    if (page == nullptr || page->valid_from() != committed_) {  // See invariant 2.
      miss.pause = page == nullptr ? kPauseAfterFailure : kPauseAfterConflict;
      return nullptr;
    }
    stripe.bodies.try_emplace(body, memory_).first->second.Add(page->Share());
  }
  Trim();
  return page;
}

void ResidentPages::Audit(const Page& page, const Snapshot* snapshot) {
  constexpr std::uint64_t kHitsPerDrop = 32;
  const std::unique_ptr<DbIterator> at =
      engine_.OpenIterator({{.snapshot = snapshot}, page.from(), page.to()},
                           /*memory_only=*/true);
  std::size_t same = 0;
  for (at->SeekToFirst(); at->Valid(); at->Next(), ++same)
    CHECK(same < page.size() && page.key(same) == at->key() && page.value(same) == at->value());
  CHECK(same == page.size() || !at->status().ok());
  Stripe& stripe = StripeOf(BodyOf(page.from()));
  MutexLock lock(stripe.mu);
  if (XXH3_64bits_withSeed(nullptr, 0, ++stripe.audited_hits) % kHitsPerDrop != 0) return;
  const MutexUnlock unlock(stripe.mu);
  Drop(page.from(), page.to());
}

// ---- writes -------------------------------------------------------------------------------------

void ResidentPages::OnCommit(std::string_view batch, std::uint64_t first_seqno) {
  const std::uint64_t last_seqno = first_seqno + BatchCount(batch) - 1;
  // A gap in the sequence numbers belongs to a failed batch, which may now become visible too.
  if (committed_.exchange(last_seqno) + 1 != first_seqno) return DropAll();
  try {
    Apply(batch, last_seqno);
  } catch (const std::bad_alloc&) {
    DropAll();
  }
  Trim();
}

void ResidentPages::OnIngest(std::uint64_t last_seqno) {
  committed_ = last_seqno;
  DropAll();
}

void ResidentPages::Apply(std::string_view batch, std::uint64_t last_seqno) {
  std::array<BatchOp, PageList::kPrefetchMax> ops;
  std::size_t count = 0;
  const auto apply_collected = [&] {
    if (count > 0) ApplyToBody({ops.data(), std::exchange(count, 0)}, last_seqno);
  };
  BatchReader reader(batch);
  for (BatchOp op; reader.Next(op);) {
    if (op.kind == Kind::kDeleteRange) {
      apply_collected();
      Drop(op.key, op.value);
    } else if (op.kind != Kind::kGuard && MayHold(op.key)) {
      if (count == ops.size() || (count > 0 && BodyOf(op.key) != BodyOf(ops[0].key)))
        apply_collected();
      ops[count++] = op;
    }
  }
  apply_collected();
}

void ResidentPages::ApplyToBody(std::span<const BatchOp> ops, std::uint64_t last_seqno) {
  const std::uint64_t body = BodyOf(ops.front().key);
  Stripe& stripe = StripeOf(body);
  MutexLock lock(stripe.mu);
  const auto found = stripe.bodies.find(body);
  if (found == stripe.bodies.end()) return;
  PageList& list = found->second;
  if (ops.size() > 1) {
    std::array<std::string_view, PageList::kPrefetchMax> keys;
    std::ranges::transform(ops, keys.begin(), &BatchOp::key);
    list.Prefetch({keys.data(), ops.size()}, nullptr);
  }
  for (const BatchOp& op : ops) list.Apply(op, last_seqno);
  if (list.empty()) stripe.bodies.erase(found);
}

void ResidentPages::Drop(std::string_view from, std::string_view to) {
  const bool starts_inside = from.starts_with(kPagedPrefix);
  if (to <= kPagedPrefix || (from > kPagedPrefix && !starts_inside)) return;
  const std::uint64_t first = starts_inside ? BodyOf(from) : 0;
  const std::uint64_t last = to.starts_with(kPagedPrefix) ? BodyOf(to) : UINT64_MAX;
  for (std::uint64_t i = 0; i < stripes_.size() && i <= last - first; ++i) {
    Stripe& stripe = StripeOf(first + i);
    MutexLock lock(stripe.mu);
    auto body = stripe.bodies.lower_bound(first);
    while (body != stripe.bodies.end() && body->first <= last) {
      body->second.Drop(from, to);
      body = body->second.empty() ? stripe.bodies.erase(body) : std::next(body);
    }
  }
}

void ResidentPages::DropAll() {
  for (Stripe& stripe : stripes_) {
    MutexLock lock(stripe.mu);
    stripe.bodies.clear();
  }
}

// Two rounds visit each page twice. The pages that are left then are in use.
void ResidentPages::Trim() {
  if (memory_.used() <= memory_.limit()) return;
  MutexLock hand_lock(hand_mu_);
  for (std::size_t passed = 0; passed <= 2 * stripes_.size() && memory_.used() > memory_.limit();) {
    Stripe& stripe = stripes_[hand_.stripe];
    MutexLock lock(stripe.mu);
    auto body = stripe.bodies.lower_bound(hand_.body);
    if (body != stripe.bodies.end()) {
      if (body->first != hand_.body) hand_ = {hand_.stripe, body->first};
      const bool has_evicted = body->second.Evict(hand_.page);
      if (has_evicted && !body->second.empty()) continue;
      body = body->second.empty() ? stripe.bodies.erase(body) : std::next(body);
    }
    if (body != stripe.bodies.end()) {
      hand_ = {hand_.stripe, body->first};
    } else {
      hand_ = {(hand_.stripe + 1) % stripes_.size()};
      ++passed;
    }
  }
}

}  // namespace beachdb
