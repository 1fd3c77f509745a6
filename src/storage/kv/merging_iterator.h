// Merges several sorted iterators, called sources, into one. Every scan and compaction uses it.
//
// The algorithm is a tournament tree of losers (Knuth, TAOCP 3, 5.4.1). The "winner" is the source
// whose current entry comes next. Three optimizations make finding the winner cheap:
//   - The first 16 bytes of each source's current key are cached as an integer (the key prefix), so
//     most comparisons are integer comparisons.
//   - The tree is updated without branches, because the CPU cannot predict the winner when the
//     keys of the sources are interleaved.
//   - One source often wins many times in a row, such as the deepest level. It is then compared
//     only with the second-best source (the "runner-up") until it loses.
// If there is only one source, no comparisons are needed.
//
// The sources must be ordered by age, newest first. Internal keys should be unique across sources.
// If two are equal anyway, the newer source comes first, which keeps the order deterministic.
//
// To change the direction of iteration, the caller must seek.
//
// This class is not thread-safe. It owns its sources, and can be moved if the Source type can be
// moved. It allocates memory only in its constructor.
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
#include "kv/key_prefix.h"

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

  // Returns the index in sources() of the child iterator that supplied the current entry.
  // REQUIRES: Valid().
  std::size_t source() const { return static_cast<std::size_t>(current_ - sources_.data()); }
  const Source& current() const { return *current_; }
  const std::vector<Source>& sources() const { return sources_; }

  void SeekToFirst() {
    Restart<Direction::kForward>([](Source& source) { source.SeekToFirst(); });
  }
  void SeekToLast() {
    Restart<Direction::kReverse>([](Source& source) { source.SeekToLast(); });
  }
  // Moves to the first entry at or after the given internal key. Some types of child iterator offer
  // three preparatory steps (Locate, Approach and Aim) that prefetch the memory that a seek will
  // read. This function runs each step on all child iterators before it starts the next step, so
  // that their CPU cache misses overlap.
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
  // Lets the caller skip the cost of merging while one child iterator ("source") supplies all of
  // the next entries. Returns the source of the current entry if there is no other source, or if
  // that source has supplied several entries in a row. Otherwise returns nullptr.
  //
  // On input, `*end` is the caller's exclusive upper bound, or empty if there is none. If another
  // source is positioned at a key less than `*end`, Leader lowers `*end` to that key. The caller
  // may advance the returned source directly over keys that are less than `*end`. For the step that
  // reaches or passes `*end`, the caller must use Next, or call CatchUp afterwards.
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
  // Completes a call to Next for a caller that has already advanced the source that Leader
  // returned.
  void CatchUp() { AfterMove<Direction::kForward>(); }
  // Moves to the previous entry. REQUIRES: Valid(), and the last seek was SeekForPrev or
  // SeekToLast.
  void Prev() { Step<Direction::kReverse>(); }
  // Repositions the child iterator that supplied the current entry by calling `move(source)`, and
  // then finds the new current entry. `move` may seek, for example. It must leave the child
  // iterator beyond its current entry in the direction of iteration.
  // REQUIRES: Valid().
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
    KeyPrefix128 key_prefix = 0;
    bool live = false;  // false if this child iterator has no more entries in the current direction
  };

  static constexpr std::uint32_t kNone = ~std::uint32_t{0};
  // The number of consecutive times that one child iterator must supply the next entry before Step
  // switches to a fast path. The fast path compares that iterator only with the second-best one,
  // instead of updating the tournament tree.
  static constexpr std::uint32_t kStreak = 2;

  template <Direction kDirection>
  static void Move(Source& source) {
    if constexpr (kDirection == Direction::kForward) {
      source.Next();
    } else {
      source.Prev();
    }
  }

  // Returns whether the current entry of child iterator `a` comes before that of child iterator `b`
  // in the direction of iteration.
  //
  // An exhausted iterator always comes last, because Refill sets its cached key prefix to the last
  // possible value. If a real key has that same prefix, BeforeBeyondPrefix puts the iterator that
  // still has entries first.
  template <Direction kDirection>
  bool Before(std::uint32_t a, std::uint32_t b) const {
    const KeyPrefix128 prefix_a = fronts_[a].key_prefix;
    const KeyPrefix128 prefix_b = fronts_[b].key_prefix;
    if (prefix_a != prefix_b) [[likely]] {
      return kDirection == Direction::kForward ? prefix_a < prefix_b : prefix_a > prefix_b;
    }
    return BeforeBeyondPrefix<kDirection>(a, b);
  }

  template <Direction kDirection>
  bool BeforeBeyondPrefix(std::uint32_t a, std::uint32_t b) const {
    if (!fronts_[a].live || !fronts_[b].live) return fronts_[a].live;
    RARE_BRANCH("merge_prefixes_equal");
    int order = sources_[a].user_key().compare(sources_[b].user_key());
    if (order == 0) {
      RARE_BRANCH("merge_keys_equal");
      const std::uint64_t trailer_a = sources_[a].trailer();
      const std::uint64_t trailer_b = sources_[b].trailer();
      order = trailer_a > trailer_b ? -1 : trailer_a < trailer_b ? 1 : a < b ? -1 : 1;
    }
    return kDirection == Direction::kForward ? order < 0 : order > 0;
  }

  // Updates fronts_[s] after child iterator `s` has moved. fronts_[s] caches the first 16 bytes of
  // that iterator's current key. Returns false if the iterator has failed with an error.
  template <Direction kDirection>
  bool Refill(std::uint32_t s) {
    const Source& source = sources_[s];
    Front& front = fronts_[s];
    if (source.Valid()) [[likely]] {
      front.key_prefix = KeyPrefixOf(source.user_key());
      front.live = true;
      return true;
    }
    front.live = false;
    front.key_prefix = kDirection == Direction::kForward ? ~KeyPrefix128{0} : 0;
    return HasEndedCleanly(source);
  }

  // Keeps the error of an invalid source, if it has one. This happens once per source, so it stays
  // out of the code of a step.
  [[gnu::noinline]] bool HasEndedCleanly(const Source& source) {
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
    // Build the tournament tree by moving each source (child iterator) up from its leaf. Node i has
    // the children 2i and 2i + 1, and the leaf of source s is node count_ + s. The first source to
    // reach a node waits there. When a second source arrives, their current entries are compared.
    // The source whose entry comes later stays at the node, and the other continues upward.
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

  // Updates winner_, the child iterator that supplies the next entry, after the previous winner has
  // advanced. Only the comparisons on the path from that iterator's leaf to the root of the
  // tournament tree need to be repeated.
  template <Direction kDirection>
  void Replay() {
    const std::uint32_t s = winner_;
    std::uint32_t climber = s;
    for (std::uint32_t node = (count_ + s) / 2; node > 0; node /= 2) {
      const std::uint32_t waiting = losers_[node];
      const bool wins = Before<kDirection>(waiting, climber);
      // Swap `climber` and losers_[node] if `wins` is true. The swap uses bit operations, because
      // compilers tend to turn a conditional swap into a branch, which the CPU would often
      // mispredict.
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
    // The same source (child iterator) has supplied several entries in a row and is likely to
    // supply more. Find the second-best source, so that Step needs only one comparison per entry.
    // In a tournament, only the winner can have beaten the second-best source, so it is enough to
    // check the losers on the winner's path to the root.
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
    AfterMove<kDirection>();
  }

  template <Direction kDirection>
  [[gnu::always_inline]] void AfterMove() {
    if (!current_->Valid()) [[unlikely]] {
      if (!Refill<kDirection>(winner_)) return;
      Replay<kDirection>();
      SetCurrent();
      return;
    }
    if (count_ == 1) return;
    fronts_[winner_].key_prefix = KeyPrefixOf(current_->user_key());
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
  std::uint32_t count_;  // number of sources
  // for each child iterator, the cached first 16 bytes of its current key
  std::vector<Front> fronts_;
  // For each node of the tournament tree, the index of the child iterator that lost the comparison
  // at that node. The root is node 1.
  std::vector<std::uint32_t> losers_;
  // the child iterator that supplied the current entry; nullptr if !Valid()
  Source* current_ = nullptr;
  std::uint32_t winner_ = kNone;
  // index of the child iterator whose entry is second in order; kNone if not computed
  std::uint32_t runner_up_ = kNone;
  // how many times in a row the same child iterator has supplied the next entry
  std::uint32_t streak_ = 0;
  Direction direction_ = Direction::kForward;
  Status status_;
};

}  // namespace beachdb
