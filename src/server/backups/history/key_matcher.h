// Applies a KeyFilter to stored keys. The const functions are thread-safe.
#pragma once

#include <bitset>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "history/query.h"
#include "server_base/slots.h"
#include "service/keyspace.h"

namespace beachdb::history {

// The keys of some shards. A shard's log also deletes foreign keys, which is no change of them.
class Ownership {
 public:
  explicit Ownership(cluster::Layout layout) : layout_(std::move(layout)) {}

  void Add(cluster::ShardNumber shard);
  bool Owns(std::string_view stored) const;
  bool OwnsKeysOf(int database) const;

 private:
  cluster::Layout layout_;
  std::bitset<cluster::kSlots> slots_;
  bool owns_all_ = false;
};

class KeyMatcher {
 public:
  explicit KeyMatcher(const KeyFilter& filter);

  // Returns whether each pattern matches only one name.
  bool is_literal() const { return globs_.empty(); }
  // Returns whether a stored key is that of a client, matches, and belongs to `owner`.
  bool Matches(std::string_view stored, const Ownership& owner) const;
  bool MayMatch(const Ownership& owner) const;
  // Returns the parts of [from, to) that can hold such keys. They are sorted and do not overlap.
  std::vector<service::KeyRange> Narrow(std::string_view from, std::string_view to,
                                        const Ownership& owner) const;

 private:
  const std::optional<int> database_;
  std::set<std::string, std::less<>> names_;
  std::vector<std::string> globs_;
  std::vector<service::KeyRange> ranges_;  // of stored keys, each within one logical database
};

}  // namespace beachdb::history
