#include "tests/engine/metamorphic/generator.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "base/random.h"
#include "beachdb/options.h"

namespace beachdb::metamorphic {
namespace {

// the latest expiry time; about the total of a history's ticks
constexpr std::uint64_t kSecondsMax = 60;
constexpr std::uint64_t kWalkers = 3;  // few iterator slots, so that each iterator moves far

// Generates a history with one of two kinds of keys. "Words" are unusual keys: they are prefixes of
// each other and contain extreme byte values. "Rows" are plain consecutive keys with larger values.
// Rows fill many small tables, which tests how deletions, snapshots and partial compactions
// interact at table boundaries. Rows would move to value tables, and their references fit into a
// single table. Half of the histories of rows therefore use marked puts, which stay in the levels.
class Generator {
 public:
  explicit Generator(std::uint64_t seed)
      : random_(seed), rows_(random_.OneIn(2)), all_marked_(rows_ && seed % 2 == 0) {
    constexpr std::array<std::uint64_t, 5> kPools{4, 12, 60, 300, 1500};
    keys_max_ = kPools[random_.Uniform(kPools.size())];
    hot_in_ = 1 + random_.Uniform(4);
    deletes_in_ = 2 + random_.Uniform(6);
    value_sizes_ = random_.Uniform(4);
    syncs_in_ = random_.OneIn(3) ? 2 : 20;
    batch_max_ = random_.OneIn(4) ? 200 : 12;
    constexpr std::array<std::uint64_t, 4> kRarities{3, 12, 60, 1'000'000};
    ranges_in_ = kRarities[random_.Uniform(kRarities.size())];
    ends_in_ = kRarities[random_.Uniform(kRarities.size())];
    if (rows_) MakeRows();
    for (const auto& [kind, weight] : rows_ ? kRowWeights : kWordWeights) {
      // Make each kind of operation absent, rare or frequent in this history. Writes are always
      // present.
      const std::uint64_t scale = weight >= 100 ? 2 : random_.Uniform(4);
      weights_.emplace_back(kind, weight * scale);
      total_ += weight * scale;
    }
  }

  History Run(std::size_t steps) {
    History history;
    const std::size_t giant = random_.OneIn(8) ? random_.Uniform(steps) : steps;
    for (std::size_t i = 0; i < steps; ++i) {
      Operation step = i == giant ? GiantBatch() : Step(DrawKind());
      if (rows_ && step.kind == OpKind::kCompact) MergeOneRun(history, step);
      if (step.kind == OpKind::kGuarded && random_.OneIn(2)) BeginTransaction(history, step);
      // Flush first, so that the WAL holds nothing but the failed write.
      if (step.kind == OpKind::kDisturbed && random_.OneIn(2)) {
        history.push_back({.kind = OpKind::kFlush});
      }
      history.push_back(std::move(step));
      // Reopen before any further write.
      if (history.back().kind == OpKind::kDisturbed && random_.OneIn(2)) {
        history.push_back({.kind = OpKind::kReopen});
      }
    }
    return history;
  }

 private:
  using Weights = std::array<std::pair<OpKind, std::uint64_t>, kOpKinds>;
  static constexpr Weights kWordWeights{{
      {OpKind::kWrite, 160}, {OpKind::kBatch, 100},   {OpKind::kGuarded, 20},
      {OpKind::kTick, 4},    {OpKind::kGet, 40},      {OpKind::kMultiGet, 8},
      {OpKind::kPin, 8},     {OpKind::kUnpin, 8},     {OpKind::kSnapshot, 8},
      {OpKind::kRelease, 6}, {OpKind::kIterator, 8},  {OpKind::kMove, 60},
      {OpKind::kClose, 4},   {OpKind::kScan, 6},      {OpKind::kFlush, 6},
      {OpKind::kCompact, 3}, {OpKind::kReopen, 3},    {OpKind::kSync, 4},
      {OpKind::kVerify, 1},  {OpKind::kExplain, 3},   {OpKind::kLoad, 3},
      {OpKind::kIngest, 5},  {OpKind::kDisturbed, 6}, {OpKind::kReplica, 1},
  }};
  // Histories of rows favour the operations that change the shape of the tree.
  static constexpr Weights kRowWeights{{
      {OpKind::kWrite, 100},  {OpKind::kBatch, 100},   {OpKind::kGuarded, 10},
      {OpKind::kTick, 4},     {OpKind::kGet, 15},      {OpKind::kMultiGet, 3},
      {OpKind::kPin, 3},      {OpKind::kUnpin, 3},     {OpKind::kSnapshot, 15},
      {OpKind::kRelease, 15}, {OpKind::kIterator, 3},  {OpKind::kMove, 15},
      {OpKind::kClose, 3},    {OpKind::kScan, 3},      {OpKind::kFlush, 15},
      {OpKind::kCompact, 30}, {OpKind::kReopen, 3},    {OpKind::kSync, 3},
      {OpKind::kVerify, 1},   {OpKind::kExplain, 2},   {OpKind::kLoad, 8},
      {OpKind::kIngest, 12},  {OpKind::kDisturbed, 6}, {OpKind::kReplica, 1},
  }};

  void MakeRows() {
    // Choose value sizes at which a few dozen rows at most fill the smallest table.
    constexpr std::array<std::pair<std::uint64_t, std::uint64_t>, 3> kShapes{
        {{16, 20000}, {30, 10000}, {150, 2500}}};
    std::tie(keys_max_, row_bytes_) = kShapes[random_.Uniform(kShapes.size())];
    ranges_in_ = std::min<std::uint64_t>(ranges_in_, 12);
    for (std::uint64_t row = 0; row < keys_max_; ++row) {
      pool_.push_back("row" + std::to_string(1000 + row));
    }
  }

  // The tag also decides whether a put is marked (see operation.h).
  std::uint32_t NextTag() { return all_marked_ ? 4 * next_tag_++ + 3 : next_tag_++; }

  OpKind DrawKind() {
    std::uint64_t at = random_.Uniform(total_);
    for (const auto& [kind, weight] : weights_) {
      if (at < weight) return kind;
      at -= weight;
    }
    return OpKind::kWrite;
  }

  std::string NewKey() {
    static constexpr std::array<char, 8> kAlphabet{'\0',   '\x01', 'a',    'b',
                                                   '\x7f', '\x80', '\xfe', '\xff'};
    if (!pool_.empty() && random_.OneIn(2)) {
      // Derive the key from an existing one, by shortening it or by appending one or more bytes.
      std::string key = pool_[random_.Uniform(pool_.size())];
      switch (random_.Uniform(4)) {
        case 0:
          if (key.size() > 1) key.resize(1 + random_.Uniform(key.size() - 1));
          break;
        case 1:
          key.append(1 + random_.Uniform(20), random_.OneIn(2) ? '\0' : '\xff');
          break;
        default:
          key += kAlphabet[random_.Uniform(kAlphabet.size())];
          break;
      }
      key.resize(std::min(key.size(), kMaxKeySize));
      return key;
    }
    if (random_.OneIn(400)) {
      return std::string(kMaxKeySize - random_.Uniform(3), "\0a\xff"[random_.Uniform(3)]);
    }
    if (random_.OneIn(5)) {  // a typical application key
      return "user" + std::to_string(1000 + random_.Uniform(3 * keys_max_));
    }
    std::string key;
    const std::uint64_t length = 1 + random_.Uniform(random_.OneIn(30) ? 400 : 6);
    for (std::uint64_t i = 0; i < length; ++i) {
      key += kAlphabet[random_.Uniform(kAlphabet.size())];
    }
    return key;
  }

  std::string Key() {
    if (pool_.size() < keys_max_ && (pool_.empty() || random_.OneIn(2))) {
      pool_.push_back(NewKey());
      return pool_.back();
    }
    if (random_.OneIn(hot_in_ + 1)) {
      return pool_[random_.Uniform(std::min<std::uint64_t>(pool_.size(), 3))];
    }
    return pool_[random_.Uniform(pool_.size())];
  }
  // Returns the first and last index of a random range of rows, which is usually small.
  std::pair<std::size_t, std::size_t> Part() {
    const std::size_t most = random_.OneIn(3) ? pool_.size() : 1 + pool_.size() / 8;
    const std::size_t first = random_.Uniform(pool_.size());
    return {first, std::min(first + random_.Uniform(most), pool_.size() - 1)};
  }
  // Adds writes for every second row in a random range. Even rows are long-lived, while odd rows
  // are put and deleted together. A table then often mixes rows that a snapshot cannot see with
  // older rows that it can.
  void AddPart(Operation& op) {
    auto [row, last] = Part();
    const bool deletes = op.kind == OpKind::kBatch;
    if (deletes && row < last && random_.OneIn(2 * deletes_in_)) {
      op.writes.push_back(
          {.key = pool_[row], .value = {}, .ends_at = {}, .range_end = pool_[last]});
      return;
    }
    const bool lasting = random_.OneIn(4);
    const bool put = !deletes || !random_.OneIn(lasting ? 2 * deletes_in_ : 2);
    for (row += row % 2 == (lasting ? 0 : 1) ? 0 : 1; row <= last; row += 2) {
      Write write{.key = pool_[row], .value = {}};
      if (put) write.value = ValueSpec{NextTag(), RowSize()};
      op.writes.push_back(std::move(write));
    }
  }
  std::uint32_t RowSize() {
    return static_cast<std::uint32_t>(row_bytes_ / 2 + random_.Uniform(row_bytes_));
  }

  // Usually sets up `merge` as a compaction of only one or two tables. It adds steps that compact
  // level 0 and then flush a few rows, and limits `merge` to those rows. The neighbouring tables
  // stay untouched.
  void MergeOneRun(History& history, Operation& merge) {
    if (random_.OneIn(2)) history.push_back({.kind = OpKind::kFlush});
    if (random_.OneIn(3)) return;
    history.push_back({.kind = OpKind::kCompact});
    Operation few{.kind = OpKind::kBatch};
    const std::size_t first = random_.Uniform(pool_.size());
    const bool put = random_.OneIn(4);
    for (std::size_t row = first; row < std::min(first + 3, pool_.size()); ++row) {
      Write write{.key = pool_[row], .value = {}};
      if (put) write.value = ValueSpec{NextTag(), RowSize()};
      few.writes.push_back(std::move(write));
      if (random_.OneIn(2)) break;
    }
    merge.lower = few.writes.front().key;
    merge.upper = few.writes.back().key;
    history.push_back(std::move(few));
    history.push_back({.kind = OpKind::kFlush});
  }

  // Turns `commit` into the end of an optimistic transaction. Independently drawn steps rarely
  // touch the same key, so this adds a snapshot and puts or deletes of the key that `commit`
  // checks. It may also start a replica, which has no snapshot to preserve the evidence of those
  // writes.
  void BeginTransaction(History& history, Operation& commit) {
    commit.condition = Condition::kUnchanged;
    commit.state = commit.slot;
    history.push_back({.kind = OpKind::kSnapshot, .slot = commit.slot});
    for (std::uint64_t others = random_.Uniform(3); others > 0; --others) {
      Write write{.key = commit.keys.front(), .value = {}};
      if (random_.OneIn(2)) write.value = ValueSpec{NextTag(), ValueSize()};
      history.push_back({.kind = OpKind::kWrite, .writes = {std::move(write)}});
    }
    if (random_.OneIn(4)) history.push_back({.kind = OpKind::kCompact});
    if (random_.OneIn(16)) history.push_back({.kind = OpKind::kReplica});
  }

  // Returns a key to read or seek to. It is usually an existing key, and sometimes a new one.
  std::string Target() { return random_.OneIn(4) ? NewKey() : Key(); }
  std::string Bound() { return random_.OneIn(2) ? "" : Target(); }

  std::uint32_t ValueSize() {
    if (rows_) return RowSize();
    static constexpr std::array<std::uint64_t, 4> kUsual{8, 100, 2000, 9000};
    if (random_.OneIn(20)) return 0;
    if (random_.OneIn(2000)) return (1u << 20) + static_cast<std::uint32_t>(random_.Uniform(9));
    if (random_.OneIn(100)) return static_cast<std::uint32_t>(random_.Uniform(70'000));
    return static_cast<std::uint32_t>(random_.Uniform(kUsual[value_sizes_]));
  }

  Write OneWrite() {
    Write write{.key = Key(), .value = {}};
    if (!random_.OneIn(deletes_in_)) {
      write.value = ValueSpec{NextTag(), ValueSize()};
      if (random_.OneIn(ends_in_)) {
        write.ends_at = static_cast<std::uint32_t>(random_.Uniform(kSecondsMax));
      }
    } else if (random_.OneIn(ranges_in_)) {
      std::string other = Target();
      if (rows_) {
        const auto [first, last] = Part();
        write.key = pool_[first];
        other = pool_[last];
      }
      if (other < write.key) std::swap(other, write.key);
      if (write.key < other) write.range_end = std::move(other);
    }
    return write;
  }

  void AddWrites(Operation& op, std::uint64_t count) {
    for (; count > 0; --count) op.writes.push_back(OneWrite());
  }

  Operation GiantBatch() {
    Operation op{.kind = OpKind::kBatch, .sync = random_.OneIn(2)};
    const std::uint64_t count = 1000 + random_.Uniform(4000);
    for (std::uint64_t i = 0; i < count; ++i) {
      Write write{.key = Key(), .value = {}};
      if (write.key.size() > 1000) continue;  // thousands of maximum-size keys would take 300 MiB
      if (!random_.OneIn(3)) {
        write.value = ValueSpec{NextTag(), static_cast<std::uint32_t>(random_.Uniform(60))};
      }
      op.writes.push_back(std::move(write));
    }
    return op;
  }

  Operation Step(OpKind kind) {
    Operation op{.kind = kind};
    op.slot = static_cast<int>(random_.Uniform(kSlots));
    op.state = random_.OneIn(2) ? Operation::kNewest : static_cast<int>(random_.Uniform(kSlots));
    switch (kind) {
      case OpKind::kWrite:
        op.writes.push_back(OneWrite());
        op.sync = random_.OneIn(syncs_in_);
        break;
      case OpKind::kBatch:
        // One in batch_max_ batches is empty.
        if (rows_ && random_.OneIn(2)) {
          AddPart(op);
        } else {
          AddWrites(op, random_.Uniform(batch_max_));
        }
        op.sync = random_.OneIn(syncs_in_);
        break;
      case OpKind::kLoad:
      case OpKind::kIngest:
      case OpKind::kDisturbed:
        rows_ ? AddPart(op) : AddWrites(op, random_.Uniform(batch_max_));
        op.tables = static_cast<std::uint32_t>(1 + random_.Uniform(4));
        break;
      case OpKind::kGuarded:
        op.condition = static_cast<Condition>(random_.Uniform(4));
        op.keys.push_back(Target());
        AddWrites(op, random_.Uniform(3));
        op.sync = random_.OneIn(syncs_in_);
        break;
      case OpKind::kTick:
        op.seconds = static_cast<std::uint32_t>(1 + random_.Uniform(5));
        break;
      case OpKind::kGet:
      case OpKind::kPin:
        op.keys.push_back(Target());
        break;
      case OpKind::kMultiGet:
        for (std::uint64_t i = random_.Uniform(40); i > 0; --i) op.keys.push_back(Target());
        break;
      case OpKind::kIterator:
      case OpKind::kScan:
      case OpKind::kExplain:
        op.slot = static_cast<int>(random_.Uniform(kWalkers));
        op.lower = Bound();
        op.upper = Bound();
        if (random_.OneIn(3)) op.prefix = Target().substr(0, 1 + random_.Uniform(4));
        op.reverse = random_.OneIn(2);
        break;
      case OpKind::kMove:
        op.slot = static_cast<int>(random_.Uniform(kWalkers));
        op.move = RandomMove();
        if (op.move == Move::kSeek || op.move == Move::kSeekForPrev) op.keys.push_back(Target());
        break;
      case OpKind::kCompact:
        if (rows_ && !random_.OneIn(3)) {
          const auto [first, last] = Part();
          op.lower = pool_[first];
          op.upper = pool_[last];
          break;
        }
        op.lower = Bound();
        op.upper = Bound();
        if (!op.upper.empty() && op.upper < op.lower) std::swap(op.lower, op.upper);
        break;
      default:
        break;
    }
    return op;
  }

  Move RandomMove() {
    const std::uint64_t dice = random_.Uniform(12);
    if (dice < 4) return Move::kNext;
    if (dice < 8) return Move::kPrev;
    constexpr std::array<Move, 4> kJumps{Move::kFirst, Move::kLast, Move::kSeek,
                                         Move::kSeekForPrev};
    return kJumps[dice - 8];
  }

  Random random_;
  const bool rows_;
  const bool all_marked_;
  std::uint64_t row_bytes_ = 0;
  std::uint64_t keys_max_ = 0;
  std::uint64_t hot_in_ = 1;
  std::uint64_t deletes_in_ = 2;
  std::uint64_t value_sizes_ = 0;
  std::uint64_t syncs_in_ = 1;
  std::uint64_t batch_max_ = 1;
  std::uint64_t ranges_in_ = 1;  // one in this many deletes is a range delete
  std::uint64_t ends_in_ = 1;    // one in this many puts has a TTL
  std::vector<std::pair<OpKind, std::uint64_t>> weights_;
  std::uint64_t total_ = 0;
  std::vector<std::string> pool_;
  std::uint32_t next_tag_ = 1;
};

}  // namespace

History GenerateHistory(std::uint64_t seed, std::size_t steps) {
  return Generator(seed).Run(steps);
}

}  // namespace beachdb::metamorphic
