// Estimates how many keys a range of a memtable holds. The memtable stores no counts per subtree,
// because every write would have to update them, so the estimate comes from a sample.
//
// The radix tree is visited level by level. If a level has too many children, only a sample of its
// nodes is followed, and each of them also stands for the nodes that were left out (stochastic
// enumeration; P. C. Chen, "Heuristic sampling", 1992). A skip list is sampled by its upper levels.
// A range with up to about a thousand keys is counted exactly.
//
// Thread safety: thread-safe, also while a writer adds entries.
#pragma once

#include <string_view>

#include "memtable/memtable.h"

namespace beachdb {

// An estimated amount of data.
struct RangeAmount {
  double keys = 0;  // keys whose newest version is not a tombstone
  double bytes = 0;

  void Add(const RangeAmount& other, double weight = 1) {
    keys += weight * other.keys;
    bytes += weight * other.bytes;
  }
};

class RangeSampler {
 public:
  // Estimates the keys in [begin, end), and the bytes of their newest versions. An empty `end`
  // means that there is no upper bound. The same contents always give the same result.
  static RangeAmount Estimate(const MemTable& table, std::string_view begin, std::string_view end);

 private:
  static RangeAmount Sample(const RadixTree& tree, std::string_view begin, std::string_view end);
  static RangeAmount Sample(const SkipList& list, std::string_view begin, std::string_view end);
};

}  // namespace beachdb
