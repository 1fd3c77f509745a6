#include "memtable/radix_place.h"

namespace beachdb::radix {
namespace {

constexpr std::memory_order kAcquire = std::memory_order_acquire;

const Node4& As4(const Node& node) { return static_cast<const Node4&>(node); }
const Node15& As15(const Node& node) { return static_cast<const Node15&>(node); }

const ByteSet& PresentIn(const Node& node) {
  return node.kind == NodeKind::k48 ? static_cast<const Node48&>(node).present
                                    : static_cast<const Node256&>(node).present;
}

}  // namespace

Place::Place(const Node& node)
    : node_(&node), order_(0), position_(kTerminal), ahead_(kTerminal), lead_(0) {
  if (node.kind == NodeKind::k4) {
    order_ = As4(node).order.load(kAcquire) | ~std::uint64_t{0xffff};
  } else if (node.kind == NodeKind::k15) {
    order_ = As15(node).order.load(kAcquire);
  }
}

std::uint8_t Place::ByteOf(unsigned slot) const {
  const std::uint64_t keys = node_->kind == NodeKind::k4
                                 ? As4(*node_).keys.load(kAcquire)
                                 : As15(*node_).keys[slot / 8].load(kAcquire);
  return static_cast<std::uint8_t>(keys >> 8 * (slot % 8));
}

// order_ is a packed list of up to 16 child indexes, 4 bits each. Its unused positions are at the
// top and have all four bits set, which no real index does. The number of leading one bits, divided
// by 4, is therefore the number of unused positions.
int Place::Count() const { return 16 - std::countl_one(order_) / 4; }

int Place::After(int position) const {
  const int next = position + 1;
  if (IsSmall()) return next < Node15::kCapacity && SlotAt(next) != kNoSlot ? next : kEnd;
  const int byte = PresentIn(*node_).AtLeast(next);
  return byte < 0 ? kEnd : byte;
}

int Place::Before(int position) const {
  // AtMost returns -1 if it finds no child. The code below returns that value unchanged, so -1 must
  // equal kTerminal, the position before the first child.
  static_assert(kTerminal == -1);
  if (!IsSmall()) return PresentIn(*node_).AtMost(position - 1);
  return (position == kEnd ? Count() : position) - 1;
}

Ref Place::ChildAt(int position) const {
  switch (node_->kind) {
    case NodeKind::k4:
      return As4(*node_).children[SlotAt(position)].load(kAcquire);
    case NodeKind::k15:
      return As15(*node_).children[SlotAt(position)].load(kAcquire);
    case NodeKind::k48:
    case NodeKind::k256:
      return FindSlot(*node_, static_cast<std::uint8_t>(position))->load(kAcquire);
  }
  __builtin_unreachable();
}

Ref Place::MoveTo(int position) {
  position_ = position;
  if (position == kTerminal) return node_->terminal.load(kAcquire);
  return position == kEnd ? Ref() : ChildAt(position);
}

Ref Place::SeekTo(int position) {
  // Do not prefetch any further children yet, because the caller may want only the one entry that
  // the seek finds.
  ahead_ = static_cast<std::int16_t>(position);
  lead_ = 0;
  return MoveTo(position);
}

void Place::PrefetchForward(int children) {
  if (ahead_ < position_) {
    ahead_ = static_cast<std::int16_t>(position_);
    lead_ = 0;
  }
  for (; children > 0 && lead_ < kLead && ahead_ != kEnd; --children) {
    ahead_ = static_cast<std::int16_t>(After(ahead_));
    if (ahead_ == kEnd) return;
    ChildAt(ahead_).Prefetch();
    ++lead_;
  }
}

void Place::PrefetchBackward(int children) {
  if (ahead_ > position_) {
    ahead_ = static_cast<std::int16_t>(position_);
    lead_ = 0;
  }
  for (; children > 0 && lead_ < kLead && ahead_ != kTerminal; --children) {
    ahead_ = static_cast<std::int16_t>(Before(ahead_));
    if (ahead_ == kTerminal) return;
    ChildAt(ahead_).Prefetch();
    ++lead_;
  }
}

Ref Place::First() {
  const Ref terminal = Terminal();
  PrefetchForward(kLead);
  return terminal.none() ? Next() : terminal;
}

Ref Place::Last() {
  position_ = kEnd;
  ahead_ = kEnd;
  PrefetchBackward(kLead);
  return Previous();
}

// Next and Previous move by one child, but each call prefetches up to two children. Nothing has
// been prefetched right after a seek, so the prefetching must run faster than the cursor until it
// is kLead children ahead.
Ref Place::Next() {
  const Ref next = MoveTo(After(position_));
  if (lead_ > 0) --lead_;
  PrefetchForward(2);
  return next;
}

Ref Place::Previous() {
  if (position_ == kTerminal) return Ref();
  const Ref previous = MoveTo(Before(position_));
  if (lead_ > 0) --lead_;
  PrefetchBackward(2);
  return previous;
}

Ref Place::Terminal() { return MoveTo(kTerminal); }

Ref Place::AtLeast(std::uint8_t byte) {
  if (!IsSmall()) return SeekTo(After(byte - 1));
  int rank = 0;
  while (SlotAt(rank) != kNoSlot && ByteOf(SlotAt(rank)) < byte) ++rank;
  return SeekTo(After(rank - 1));
}

Ref Place::AtMost(std::uint8_t byte) {
  if (!IsSmall()) return SeekTo(Before(byte + 1));
  int rank = Count();
  while (rank > 0 && ByteOf(SlotAt(rank - 1)) > byte) --rank;
  return SeekTo(Before(rank));
}

std::uint8_t Place::byte() const {
  return IsSmall() ? ByteOf(SlotAt(position_)) : static_cast<std::uint8_t>(position_);
}

}  // namespace beachdb::radix
