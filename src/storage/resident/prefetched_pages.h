// The pages that one reader has found for the keys that it will look up next. A lookup that finds
// its page here needs no lock and no search.
//
// Thread safety: none. Lifetime: destroy or clear the object before its database is closed.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "beachdb/db.h"
#include "resident/page.h"

namespace beachdb {

class PrefetchedPages {
 public:
  struct Place {
    PageRef page;
    std::size_t record = SIZE_MAX;  // the likely index of the key (see Page::Get)
    std::uint64_t head = 0;         // The page covers all keys of the part with this KeyPrefix64.
  };

  // Drops all pages, and prepares for `count` keys of the part of `key`, as `snapshot` sees it.
  void Reset(std::string_view key, const Snapshot* snapshot, std::size_t count) {
    Clear();
    places_.reserve(count);
    key.copy(part_.data(), part_.size());
    seqno_ = SeqnoOf(snapshot);
  }
  // Adds the place, unless its page has changed since the snapshot.
  void Add(Place place) {
    if (place.page->valid_from() <= seqno_) places_.push_back(std::move(place));
  }
  void Clear() {
    places_.clear();
    next_ = 0;
  }
  const std::vector<Place>& places() const { return places_; }

  // Removes and returns the place of the key. Its page is null if the key has none, if a later
  // place was already taken, or for another snapshot. REQUIRES: ResidentPages::MayHold(key).
  Place Take(std::string_view key, const Snapshot* snapshot) {
    if (next_ == places_.size() || SeqnoOf(snapshot) != seqno_ ||
        !EqualBytes({key.data(), part_.size()}, {part_.data(), part_.size()}))
      return {};
    const std::uint64_t head = KeyPrefix64(key.substr(kPagedPartSize));
    for (std::size_t i = next_; i < places_.size(); ++i) {
      if (places_[i].head != head) continue;
      next_ = i + 1;
      return std::move(places_[i]);
    }
    return {};
  }

 private:
  static std::uint64_t SeqnoOf(const Snapshot* snapshot) {
    return snapshot != nullptr ? snapshot->seqno() : UINT64_MAX;
  }

  std::vector<Place> places_;
  std::size_t next_ = 0;
  std::uint64_t seqno_ = 0;
  std::array<char, kPagedPartSize> part_ = {};
};

}  // namespace beachdb
