// Remembers which of the scripts that only EVAL has stored were used most recently. The order is
// kept in memory, so that EVALSHA writes nothing. A restart or failover forgets it.
//
// Thread safety: none. Limits: it keeps one script fewer than the store, so that the store always
// finds one to evict.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <utility>

#include "scripts/source.h"

namespace beachdb::service {

inline constexpr std::int64_t kEvalScriptsMax = 500;

class RecentScripts {
 public:
  void NoteUse(const scripts::Digest& digest) {
    const auto [place, is_new] = places_.try_emplace(digest);
    if (!is_new) return order_.splice(order_.begin(), order_, place->second);
    place->second = order_.insert(order_.begin(), digest);
    if (std::cmp_less(order_.size(), kEvalScriptsMax)) return;
    places_.erase(order_.back());
    order_.pop_back();
  }
  bool Contains(const scripts::Digest& digest) const { return places_.contains(digest); }

 private:
  std::list<scripts::Digest> order_;  // the most recently used one first
  std::map<scripts::Digest, std::list<scripts::Digest>::iterator> places_;
};

}  // namespace beachdb::service
