// The order of a sorted set that has a body: one record in Part::kScores for each sort key, and a
// count tree whose leaves are buckets of adjacent keys. The caller maintains the member records.
//
//   payload = the state of a deferred removal if there is one, length-prefixed lowest key,
//             length-prefixed highest key, varint removals at the top, root of the count tree
//
// Invariants:
//   1. A bucket holds the keys from its label up to the label of the next bucket.
//   2. The payload has the lowest and the highest key, each cut to kMaxEdgeSize bytes. All scans
//      stay between them, so they do not pass over the tombstones of earlier pops.
//   3. The first bucket has an empty label until its lowest key is removed. After that, a new
//      lowest key gets a new bucket. Popping that key again then skips the tombstones after it.
//   4. Likewise, a new highest key gets a new bucket after many removals of the highest key. When
//      that bucket is empty again, a forward scan of the previous one finds the highest key.
//
// Lifetime: the collection must outlive the index, and must not move.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/explain.h"
#include "types/body_cache.h"
#include "types/collection.h"
#include "types/count_tree/count_tree.h"
#include "types/sorted_set/sort_key.h"

namespace beachdb::types {

// The sort keys that the next pops from one end of a sorted set will remove, in that order. One
// scan reads them for a whole run of pops, because its seek costs as much as dozens of its steps.
//
// The lookahead grows with the number of keys that the run has popped, so a single pop reads only
// the key that follows it. Limits: about 16 KiB, plus one key.
class PopLookahead {
 public:
  // Notes that `count` keys are about to be popped. A change of the order starts a new run.
  void BeginPop(ScanOrder order, std::uint64_t count) {
    if (order != order_) EndRun();
    order_ = order;
    wanted_ = 1 + kGrowth * popped_;
    popped_ += count;
  }
  // Returns how many keys a scan for the current pop should read after the popped ones.
  std::uint64_t wanted() const { return wanted_; }

  std::size_t size() const { return ends_.size() - first_; }
  // REQUIRES for both functions: size() > 0. The key is valid until the next Append or Clear.
  std::string_view front() const { return KeyAt(first_); }
  std::string_view TakeFront() { return KeyAt(first_++); }

  // Adds the key that follows the last one. Returns whether there is space for another.
  bool Append(std::string_view key) {
    ends_.push_back(bytes_.append(key).size());
    return bytes_.size() < kBytesMax;
  }
  void Clear() {
    bytes_.clear();
    ends_.clear();
    first_ = 0;
  }
  // Ends the run if inserting or erasing `key`, other than by a pop, changes the next keys.
  void NoteChange(std::string_view key) {
    if (size() == 0) return;
    const std::string_view last = KeyAt(ends_.size() - 1);
    if (order_ == ScanOrder::kForward ? key <= last : key >= last) EndRun();
  }

 private:
  static constexpr std::uint64_t kGrowth = 4;
  static constexpr std::size_t kBytesMax = 16u << 10;

  std::string_view KeyAt(std::size_t i) const {
    const std::size_t begin = i == 0 ? 0 : ends_[i - 1];
    return {bytes_.data() + begin, ends_[i] - begin};
  }
  void EndRun() {
    Clear();
    popped_ = 0;
  }

  ScanOrder order_ = ScanOrder::kForward;
  std::uint64_t popped_ = 0;  // in this run
  std::uint64_t wanted_ = 1;
  std::string bytes_;              // the keys, back to back
  std::vector<std::size_t> ends_;  // the offset after each key
  std::size_t first_ = 0;          // the number of keys that were taken
};

class ScoreIndex {
 public:
  explicit ScoreIndex(Collection& collection) : collection_(collection) {}

  // Decodes the lowest and highest key. Call it first. The tree is decoded when it is needed.
  Status Open();
  // Stores the changes in the payload of the metadata, and leaves the decoded state in the
  // BodyCache.
  // REQUIRES: the index is not empty.
  void Flush();

  // Returns the code of the score that all members share, or nullopt if their scores differ.
  std::optional<std::uint64_t> CommonScoreCode() const;
  // Returns false if `key` is below the lowest or above the highest key. It reads no record.
  bool MayContain(std::string_view key) const { return key >= lowest_ && EdgeOf(key) <= highest_; }
  Result<bool> Contains(std::string_view key) const;
  // Returns the number of keys that are less than `key`.
  Result<std::uint64_t> CountBelow(std::string_view key);
  // Visits the keys in [from, to).
  Status VisitKeys(std::string_view from, std::string_view to, ScanOrder order,
                   const SortKeyVisitor& visit) const;
  // REQUIRES: `ranks` is not empty, and is within the index.
  Status VisitRanks(RankRange ranks, ScanOrder order, const SortKeyVisitor& visit);

  // Returns the first key that VisitKeys would visit, or an empty string if there is none.
  Result<std::string> FirstKey(std::string_view from, std::string_view to, ScanOrder order) const;
  // Returns the key with this rank. REQUIRES: the rank is within the index.
  Result<std::string> KeyAt(std::uint64_t rank);
  // Copies the value that Insert has stored with a placed key. REQUIRES: `key` is present.
  Status ReadValue(std::string_view key, std::string& value) const;

  // The changes also update the count in the metadata. A removal must leave at least one key.
  // REQUIRES: `key` is absent. Only a placed key has a value (see placed_keys.h).
  Status Insert(std::string_view key, std::string_view value = {});
  // REQUIRES: `key` is present.
  Status Erase(std::string_view key);
  // Passes each key to `visit` before it is removed. The visitor cannot stop the removal.
  Status EraseRanks(RankRange ranks, ScanOrder order, const SortKeyVisitor& visit);
  // Removes the keys with one range delete, and returns the codes of their outermost scores.
  struct CodeRange {
    std::uint64_t lowest = 0;
    std::uint64_t highest = 0;
  };
  Result<CodeRange> EraseAsRange(RankRange ranks);

  // Checks the invariants, and visits all keys.
  Status Check(const SortKeyVisitor& visit);

 private:
  static constexpr std::size_t kMaxEdgeSize = 72;
  static std::string_view EdgeOf(std::string_view key) { return key.substr(0, kMaxEdgeSize); }

  struct State final : BodyState {
    explicit State(CountTree decoded_tree) : tree(std::move(decoded_tree)) {}
    CountTree tree;
    PopLookahead lookahead;
  };

  // Takes the state from the BodyCache, or decodes it. The next two functions require this call.
  Status OpenTree();
  CountTree& tree() { return state_->tree; }
  PopLookahead& lookahead() { return state_->lookahead; }
  // Leaves the state in the BodyCache after a read, if the records are a snapshot.
  void ShareTree();
  // Works like VisitKeys, without the cost of a further indirect call for each key. See
  // Records::ScanAfter for `skips`.
  template <typename Visitor>
  Status ScanKeys(std::string_view from, std::string_view to, ScanOrder order, std::uint64_t& skips,
                  const Visitor& visit) const;
  PartKey RecordKey(std::string_view key) const;
  // Returns a key that is greater than all keys of the index, and close to the highest.
  std::string UpperBound() const;

  Status AddToBucket(std::string_view key);
  Status SplitBucket();
  // Removes `count` keys from the bucket at the tree's cursor.
  Status ShrinkBucket(std::uint64_t count);
  // Removes the keys with these ranks from the buckets.
  Status ShrinkBuckets(RankRange ranks);
  // Visits the keys that a pop removes, and leaves at least the next key in the lookahead unless
  // `rest` is 0. The bucket in which the pop ends has `rest` more keys.
  Status VisitPopped(RankRange ranks, ScanOrder order, std::uint64_t rest,
                     const SortKeyVisitor& visit);
  Status SetLowest(std::string_view key);
  Status FindLowest();
  // Finds the highest key after `count` keys were removed at the top. Pass kForward if that has
  // emptied a bucket; see invariant 4.
  Status FindHighest(std::uint64_t count, ScanOrder order);
  void SetHighest(std::string_view key, std::uint64_t removals);

  Collection& collection_;
  std::string lowest_;
  std::string highest_;
  // The number of removals at the top since invariant 4 last added a bucket, up to a limit.
  std::uint64_t top_removals_ = 0;
  std::size_t root_size_ = 0;  // The root is at the end of the payload.
  std::unique_ptr<State> state_;
};

}  // namespace beachdb::types
