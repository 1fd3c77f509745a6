#include "memtable/range_sampler.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <variant>
#include <vector>

#include "base/random.h"
#include "memtable/radix_place.h"

namespace beachdb {
namespace {

// The sampler visits about this many children on each level of a radix tree.
constexpr double kChildrenPerLevel = 4096;
// A level of a skip list is a large enough sample if it has this many entries in the range.
constexpr std::size_t kSkipListSampleMin = 1024;

RangeAmount AmountOf(const Entry& entry) {
  return {.keys = TrailerKind(entry.trailer) == Kind::kDelete ? 0.0 : 1.0,
          .bytes = static_cast<double>(EntrySize(entry.key_size, entry.value_size))};
}

// An inner node of the radix tree that the sampler has yet to visit.
struct Subtree {
  const radix::Node* node = nullptr;
  double weight = 1;    // the number of subtrees that this one stands for
  bool partial = true;  // true if some of its keys are outside the range
  double guess = 0;     // a rough guess of its number of keys, multiplied by `weight`
};

double TypicalChildren(const radix::Node& node) {
  constexpr double kChildren[] = {3, 10, 24, 160};
  return kChildren[static_cast<std::size_t>(node.kind)];
}

// Guesses the number of keys under `node` from the nodes on the path to one key.
double GuessKeys(const radix::Node* node) {
  constexpr double kKeysMax = 1e6;
  double keys = 1;
  for (;;) {
    keys *= TypicalChildren(*node);
    const radix::Ref child = radix::Place(*node).AtLeast(0);
    if (child.none() || child.is_entry() || keys > kKeysMax) return keys;
    node = child.node();
  }
}

// Returns the first or the last key under `ref`, depending on `step`.
std::string_view OuterKey(radix::Ref ref, radix::Ref (radix::Place::*step)()) {
  while (!ref.is_entry()) {
    radix::Place place(*ref.node());
    ref = (place.*step)();
  }
  return ref.entry()->key();
}

// Reduces `level` to about kChildrenPerLevel children. The chance that a node stays is proportional
// to the guess of its size, so that a few large subtrees among many small ones are not missed. A
// node that stays is weighted with the inverse of its chance.
void ThinOut(std::vector<Subtree>& level, Random& random) {
  double children = 0;
  for (const Subtree& subtree : level) children += TypicalChildren(*subtree.node);
  if (children <= kChildrenPerLevel) return;
  double total = 0;
  for (Subtree& subtree : level) {
    subtree.guess = subtree.weight * GuessKeys(subtree.node);
    total += subtree.guess;
  }
  // The guesses may be far off, so every node gets at least half of an equal share.
  const double share = kChildrenPerLevel / children;
  const double mean = total / static_cast<double>(level.size());
  std::size_t kept = 0;
  double credit = static_cast<double>(random.Uniform(1024)) / 1024;
  for (Subtree subtree : level) {
    const double chance =
        subtree.partial ? 1 : std::min(1.0, share * (1 + subtree.guess / mean) / 2);
    credit += chance;
    if (credit < 1) continue;
    credit -= 1;
    subtree.weight /= chance;
    level[kept++] = subtree;
  }
  level.resize(kept);
}

}  // namespace

RangeAmount RangeSampler::Sample(const RadixTree& tree, std::string_view begin,
                                 std::string_view end) {
  RangeAmount amount;
  std::vector<Subtree> below;
  const auto visit = [&](radix::Ref child, const Subtree& parent) {
    bool partial = false;
    if (parent.partial) {
      const std::string_view first = OuterKey(child, &radix::Place::First);
      const std::string_view last = OuterKey(child, &radix::Place::Last);
      if (last < begin || (!end.empty() && first >= end)) return;
      partial = first < begin || (!end.empty() && last >= end);
    }
    if (child.is_entry()) {
      amount.Add(AmountOf(*child.entry()), parent.weight);
    } else {
      below.push_back({.node = child.node(), .weight = parent.weight, .partial = partial});
    }
  };
  if (const radix::Ref root = tree.root_.load(std::memory_order_acquire); !root.none()) {
    visit(root, Subtree());
  }
  Random random(1);
  while (!below.empty()) {
    std::vector<Subtree> level = std::exchange(below, {});
    ThinOut(level, random);
    for (const Subtree& subtree : level) {
      radix::Place place(*subtree.node);
      for (radix::Ref child = place.First(); !child.none(); child = place.Next()) {
        visit(child, subtree);
      }
    }
  }
  return amount;
}

RangeAmount RangeSampler::Sample(const SkipList& list, std::string_view begin,
                                 std::string_view end) {
  const Entry* before = list.head_;
  std::vector<const Entry*> sample;
  int level = SkipList::kMaxHeight;
  while (level > 0 && sample.size() < kSkipListSampleMin) {
    --level;
    sample.clear();
    for (const Entry* entry = SkipList::Next(before, level);
         entry != nullptr && (end.empty() || entry->key() < end);
         entry = SkipList::Next(entry, level)) {
      if (entry->key() < begin) {
        before = entry;
      } else {
        sample.push_back(entry);
      }
    }
  }
  // std::pow would need libm, which C programs do not link with the static library.
  double weight = 1;
  for (int i = 0; i < level; ++i) weight *= SkipList::kBranching;
  RangeAmount amount;
  for (const Entry* entry : sample) {
    if (list.Find(entry->key(), UINT64_MAX) == entry) amount.Add(AmountOf(*entry), weight);
  }
  return amount;
}

RangeAmount RangeSampler::Estimate(const MemTable& table, std::string_view begin,
                                   std::string_view end) {
  const RangeAmount amount = std::visit(
      [&](const auto& structure) { return Sample(structure, begin, end); }, table.structure_);
  // The tombstones are read first, because a writer counts an entry before its tombstone.
  const auto tombstones = static_cast<double>(table.tombstones());
  const double puts = std::max(static_cast<double>(table.entries()) - tombstones, 0.0);
  return {.keys = std::min(amount.keys, puts),
          .bytes = std::min(amount.bytes, static_cast<double>(table.BytesUsed()))};
}

}  // namespace beachdb
