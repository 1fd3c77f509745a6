// Merges several sorted iterators, called sources, into one. Every scan and compaction uses it.
//
// The algorithm is a tournament tree of losers (Knuth, TAOCP 3, 5.4.1). The iterator caches the
// first 16 bytes of each source's current key as an integer (the head), so most comparisons are
// integer comparisons. When the keys of the sources are interleaved, the next winner is
// unpredictable, so the path to the root is replayed without branches. When one source wins many
// times in a row, as the deepest level or a dense key range does, it is compared only with the
// runner-up until it loses. A single source needs no comparisons.
//
// The sources must be ordered by age, newest first. Internal keys should be unique across sources.
// If two are equal anyway, the newer source comes first, which keeps the order deterministic.
//
// To change the direction of iteration, the caller must seek.
//
// This class is not thread-safe. It owns its sources, is movable if they are, and allocates only in
// its constructor.
//
// If any source fails, the iterator becomes invalid and status() returns that error until the next
// seek. Continuing without the failed source would silently skip its keys.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/rare_branch.h"
#include "beachdb/result.h"
#include "kv/internal_key.h"
#include "kv/iterator.h"
#include "kv/key_head.h"

namespace beachdb {

template <EntryIterator Source>
class MergingIterator {
 public:
  explicit MergingIterator(std::vector<Source> sources)
      : sources_(std::move(sources)),
        count_(static_cast<std::uint32_t>(sources_.size())),
        fronts_(count_),
        losers_(count_, kNone) {}
  MergingIterator(MergingIterator&&) noexcept = default;
  MergingIterator& operator=(MergingIterator&&) noexcept = default;

  bool Valid() const { return current_ != nullptr; }
  std::string_view user_key() const { return current_->user_key(); }
  std::uint64_t trailer() const { return current_->trailer(); }
  std::string_view value() const { return current_->value(); }
  Status status() const { return status_; }

  // Returns the index of the source of the current entry. REQUIRES: Valid().
  std::size_t source() const { return static_cast<std::size_t>(current_ - sources_.data()); }
  const Source& current() const { return *current_; }
  const std::vector<Source>& sources() const { return sources_; }

  void SeekToFirst() {
    Restart<Direction::kForward>([](Source& source) { source.SeekToFirst(); });
  }
  void SeekToLast() {
    Restart<Direction::kReverse>([](Source& source) { source.SeekToLast(); });
  }
  // Moves to the first entry at or after the given internal key. If the sources can seek in stages,
  // all of them finish one stage before any starts the next, so that their CPU cache misses
  // overlap.
  void Seek(std::string_view key, std::uint64_t trailer) {
    if constexpr (requires(Source source) { source.Locate(key, trailer); }) {
      for (Source& source : sources_) source.Locate(key, trailer);
      for (Source& source : sources_) source.Approach();
      for (Source& source : sources_) source.Aim(key);
    }
    Restart<Direction::kForward>([&](Source& source) { source.Seek(key, trailer); });
  }
  void SeekForPrev(std::string_view key, std::uint64_t trailer) {
    if constexpr (requires(Source source) { source.LocateForPrev(key, trailer); }) {
      for (Source& source : sources_) source.LocateForPrev(key, trailer);
      for (Source& source : sources_) source.Approach();
      for (Source& source : sources_) source.AimForPrev(key);
    }
    Restart<Direction::kReverse>([&](Source& source) { source.SeekForPrev(key, trailer); });
  }
  // Moves to the next entry. REQUIRES: Valid(), and the last seek was Seek or SeekToFirst.
  void Next() { Step<Direction::kForward>(); }
  // Returns the source of the current entry if it is the only source or has won several times in a
  // row, and nullptr otherwise. On input, `*end` is the caller's upper bound, or empty for no
  // bound. Leader lowers it to the next user key of any other source. The caller may then advance
  // the returned source directly, but must use Next() for the step that reaches or passes `*end`.
  // REQUIRES: Valid(), and the iterator is moving forward.
  Source* Leader(std::string_view* end) {
    if (count_ == 1) return current_;
    if (runner_up_ == kNone) return nullptr;
    if (fronts_[runner_up_].live) {
      const std::string_view next = sources_[runner_up_].user_key();
      if (end->empty() || next < *end) *end = next;
    }
    return current_;
  }
  // Moves to the previous entry. REQUIRES: Valid(), and the last seek was SeekForPrev or
  // SeekToLast.
  void Prev() { Step<Direction::kReverse>(); }
  // Calls `move(source)` to reposition the source of the current entry, for example with a seek,
  // and then finds the new current entry. `move` must take the source past its current entry in the
  // direction of iteration. REQUIRES: Valid().
  template <typename MoveSource>
  void Skip(MoveSource move) {
    move(*current_);
    if (direction_ == Direction::kForward) {
      Build<Direction::kForward>();
    } else {
      Build<Direction::kReverse>();
    }
  }

 private:
  enum class Direction : std::uint8_t { kForward, kReverse };

  struct Front {
    KeyHead128 head = 0;
    bool live = false;  // false if the source is exhausted in the current direction
  };

  static constexpr std::uint32_t kNone = ~std::uint32_t{0};
  // After this many consecutive wins, a source is compared only with the runner-up.
  static constexpr std::uint32_t kStreak = 2;

  template <Direction kDirection>
  static void Move(Source& source) {
    if constexpr (kDirection == Direction::kForward) {
      source.Next();
    } else {
      source.Prev();
    }
  }

  // Returns whether the current entry of source `a` comes before that of source `b` in the
  // direction of iteration. An exhausted source comes last, because it has the last possible head
  // and loses ties in BeforeBeyondHead.
  template <Direction kDirection>
  bool Before(std::uint32_t a, std::uint32_t b) const {
    const KeyHead128 head_a = fronts_[a].head;
    const KeyHead128 head_b = fronts_[b].head;
    if (head_a != head_b) [[likely]] {
      return kDirection == Direction::kForward ? head_a < head_b : head_a > head_b;
    }
    return BeforeBeyondHead<kDirection>(a, b);
  }

  template <Direction kDirection>
  bool BeforeBeyondHead(std::uint32_t a, std::uint32_t b) const {
    if (!fronts_[a].live || !fronts_[b].live) return fronts_[a].live;
    RARE_BRANCH("merge_heads_equal");
    int order = sources_[a].user_key().compare(sources_[b].user_key());
    if (order == 0) {
      RARE_BRANCH("merge_keys_equal");
      const std::uint64_t trailer_a = sources_[a].trailer();
      const std::uint64_t trailer_b = sources_[b].trailer();
      order = trailer_a > trailer_b ? -1 : trailer_a < trailer_b ? 1 : a < b ? -1 : 1;
    }
    return kDirection == Direction::kForward ? order < 0 : order > 0;
  }

  // Updates the cached head of source `s` after the source has moved. Returns false if the source
  // has failed.
  template <Direction kDirection>
  bool Refill(std::uint32_t s) {
    const Source& source = sources_[s];
    Front& front = fronts_[s];
    if (source.Valid()) [[likely]] {
      front.head = HeadOf(source.user_key());
      front.live = true;
      return true;
    }
    front.live = false;
    front.head = kDirection == Direction::kForward ? ~KeyHead128{0} : 0;
    Status status = source.status();
    if (status.ok()) return true;
    current_ = nullptr;
    status_ = std::move(status);
    return false;
  }

  // Rebuilds the whole tournament tree from the current positions of all sources.
  template <Direction kDirection>
  void Build() {
    current_ = nullptr;
    direction_ = kDirection;
    runner_up_ = kNone;
    streak_ = 0;
    winner_ = kNone;
    for (std::uint32_t s = 0; s < count_; ++s) {
      if (!Refill<kDirection>(s)) return;
    }
    // Node i has the children 2i and 2i + 1, and source s is leaf count_ + s. The first source to
    // reach a node is stored there until the second one arrives and is compared with it.
    for (std::uint32_t& loser : losers_) loser = kNone;
    for (std::uint32_t s = 0; s < count_; ++s) {
      std::uint32_t climber = s;
      for (std::uint32_t node = (count_ + s) / 2; node > 0; node /= 2) {
        std::swap(climber, losers_[node]);
        if (climber == kNone) break;
        if (Before<kDirection>(losers_[node], climber)) std::swap(climber, losers_[node]);
      }
      if (climber != kNone) winner_ = climber;
    }
    SetCurrent();
  }

  void SetCurrent() {
    current_ = winner_ != kNone && fronts_[winner_].live ? &sources_[winner_] : nullptr;
  }

  // Finds the new winner after the previous winner has moved, by replaying the comparisons on the
  // path from its leaf to the root.
  template <Direction kDirection>
  void Replay() {
    const std::uint32_t s = winner_;
    std::uint32_t climber = s;
    for (std::uint32_t node = (count_ + s) / 2; node > 0; node /= 2) {
      const std::uint32_t waiting = losers_[node];
      const bool wins = Before<kDirection>(waiting, climber);
      // Swap with bit operations, because compilers tend to turn a conditional swap into a branch.
      const std::uint32_t swap = (waiting ^ climber) & (0u - std::uint32_t{wins});
      losers_[node] = waiting ^ swap;
      climber ^= swap;
    }
    winner_ = climber;
    runner_up_ = kNone;
    if (climber != s) {
      streak_ = 0;
      return;
    }
    if (++streak_ < kStreak) return;
    // This source is likely to keep winning, so find the runner-up, which is the best of the
    // sources that lost directly to it.
    for (std::uint32_t node = (count_ + climber) / 2; node > 0; node /= 2) {
      if (runner_up_ == kNone || Before<kDirection>(losers_[node], runner_up_)) {
        runner_up_ = losers_[node];
      }
    }
  }

  template <Direction kDirection>
  void Step() {
    INVARIANT(Valid() && direction_ == kDirection);
    Move<kDirection>(*current_);
    if (!current_->Valid()) [[unlikely]] {
      if (!Refill<kDirection>(winner_)) return;
      Replay<kDirection>();
      SetCurrent();
      return;
    }
    if (count_ == 1) return;
    fronts_[winner_].head = HeadOf(current_->user_key());
    if (runner_up_ != kNone && Before<kDirection>(winner_, runner_up_)) {
      ++streak_;
      return;
    }
    Replay<kDirection>();
    current_ = &sources_[winner_];
  }

  template <Direction kDirection, typename Seek>
  void Restart(Seek seek) {
    status_ = OkStatus();
    for (Source& source : sources_) seek(source);
    Build<kDirection>();
  }

  std::vector<Source> sources_;
  std::uint32_t count_;                // number of sources
  std::vector<Front> fronts_;          // indexed by source
  std::vector<std::uint32_t> losers_;  // the source that lost at each tree node; the root is node 1
  Source* current_ = nullptr;          // the winning source; nullptr if the iterator is invalid
  std::uint32_t winner_ = kNone;
  std::uint32_t runner_up_ = kNone;  // the second-best source; kNone if not computed
  std::uint32_t streak_ = 0;         // number of consecutive repeat wins of the winner
  Direction direction_ = Direction::kForward;
  Status status_;
};

}  // namespace beachdb
