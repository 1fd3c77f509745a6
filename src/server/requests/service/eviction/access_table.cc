#include "service/eviction/access_table.h"

#include <algorithm>
#include <bit>

#include "base/hash.h"
#include "base/huge_pages.h"
#include "base/random.h"
#include "base/round_up.h"
#include "base/strings.h"

namespace beachdb::service {
namespace {

constexpr int kAccessTickBits = 36;
constexpr int kAccessTagBits = 19;
constexpr std::uint64_t kAccessTickMax = (std::uint64_t{1} << kAccessTickBits) - 1;
constexpr std::size_t kCellsPerBucket = 8;

// The counter grows and decays as in Redis with its default lfu-log-factor and lfu-decay-time.
constexpr std::uint64_t kFrequencyLogFactor = 10;
constexpr std::uint64_t kTicksPerDecay = 60 * kSecond / AccessTable::kTickNanos;

// The first tick leaves space for any Warmth::idle_ticks, so only an empty cell has the tick 0.
constexpr std::uint64_t kFirstAccessTick = (UINT32_MAX / kTicksPerDecay + 1) * kTicksPerDecay;

std::uint8_t RaiseFrequency(std::uint8_t frequency, std::uint64_t seed) {
  const std::uint64_t steps = frequency - std::min(frequency, AccessTable::kNewKeyFrequency);
  const bool rises = frequency < UINT8_MAX && Random(seed).OneIn(steps * kFrequencyLogFactor + 1);
  return rises ? frequency + 1 : frequency;
}

}  // namespace

struct AccessTable::Cell {
  static std::uint64_t TagOf(std::uint64_t hash) { return hash >> (64 - kAccessTagBits); }

  std::uint8_t FrequencyAt(std::uint64_t now_tick) const {
    const std::uint64_t decay =
        std::max<std::uint64_t>(now_tick, tick) / kTicksPerDecay - tick / kTicksPerDecay;
    return static_cast<std::uint8_t>(frequency - std::min<std::uint64_t>(frequency, decay));
  }
  std::uint64_t RankAt(std::uint64_t now_tick, AccessOrder order) const {
    if (order != AccessOrder::kFrequency) return tick;
    return std::uint64_t{FrequencyAt(now_tick)} << kAccessTickBits | tick;
  }

  friend bool operator==(const Cell&, const Cell&) = default;

  std::uint64_t tick : kAccessTickBits;
  std::uint64_t frequency : kRankBits - kAccessTickBits;
  std::uint64_t is_assigned : 1;
  std::uint64_t tag : kAccessTagBits;
};

struct AccessTable::Place {
  void Store(Cell changed) const {
    std::atomic_ref(*word).store(std::bit_cast<std::uint64_t>(changed), std::memory_order_relaxed);
  }

  std::uint64_t* word = nullptr;  // is null until the table is allocated
  Cell cell = {};
  bool has_key = false;
};

AccessTable::AccessTable(Clock& clock, const RelaxedAtomic& memory, const Logger& logger)
    : clock_(clock), memory_(memory), logger_(logger), started_(clock.MonotonicNanos()) {}

AccessTable::~AccessTable() {
  if (cells_ != nullptr) UnmapPages(reinterpret_cast<char*>(cells_.load()), bytes_);
}

std::uint64_t AccessTable::HashOf(std::string_view stored_key) { return Hash64(stored_key); }

void AccessTable::Configure(AccessOrder order, std::uint16_t databases) {
  MutexLock lock(mu_);
  order_ = order;
  ranked_ = databases;
  UpdateTracked();
}

void AccessTable::Request(std::uint16_t databases) {
  if ((requested_ & databases) == databases) return;
  MutexLock lock(mu_);
  requested_ |= databases;
  UpdateTracked();
}

void AccessTable::UpdateTracked() {
  const std::uint16_t wanted = ranked_ | requested_;
  if (wanted != 0 && cells_ == nullptr) {
    constexpr std::uint64_t kPageBytes = 4096;
    constexpr std::uint64_t kTableBytesMax = std::uint64_t{64} << 30;
    bytes_ = RoundUp(std::clamp(memory_ / 16, kPageBytes, kTableBytesMax), kPageBytes);
    cells_ = reinterpret_cast<std::uint64_t*>(MapAnyPages(bytes_));
    if (cells_ == nullptr) {
      return logger_.Warning("cannot allocate " + FormatBytes(bytes_) +
                             " for the access times of keys, so eviction chooses keys at random; "
                             "lower the option memory");
    }
  }
  for (int database = 0; database < kDatabases; ++database) {
    if ((wanted >> database & 1) != 0 && !Tracks(database))
      tracked_since_[database] = TickAt(clock_.MonotonicNanos());
  }
  tracked_ = wanted;
}

std::uint64_t AccessTable::TickAt(std::uint64_t now) const {
  return std::min(kFirstAccessTick + (now - std::min(now, started_)) / kTickNanos, kAccessTickMax);
}

std::span<std::uint64_t> AccessTable::BucketOf(std::uint64_t hash) const {
  std::uint64_t* const cells = cells_;
  if (cells == nullptr) return {};
  const std::uint64_t buckets = bytes_ / sizeof(Cell) / kCellsPerBucket;
  return {cells + ((hash & UINT32_MAX) * buckets >> 32) * kCellsPerBucket, kCellsPerBucket};
}

AccessTable::Place AccessTable::Locate(std::uint64_t hash, std::uint64_t tick) const {
  Place coldest;
  std::uint64_t lowest_rank = UINT64_MAX;
  for (std::uint64_t& word : BucketOf(hash)) {
    const auto cell = std::bit_cast<Cell>(std::atomic_ref(word).load(std::memory_order_relaxed));
    if (cell.tick == 0) return {&word, cell};  // A bucket fills from its start.
    if (cell.tag == Cell::TagOf(hash)) return {&word, cell, true};
    if (const std::uint64_t rank = cell.RankAt(tick, order_); rank < lowest_rank) {
      lowest_rank = rank;
      coldest = {&word, cell};
    }
  }
  return coldest;
}

std::optional<AccessTable::Warmth> AccessTable::Note(std::uint64_t hash, Use use, std::uint64_t now,
                                                     std::uint64_t salt) {
  if (use == Use::kRead && order_ == AccessOrder::kLastWrite) return std::nullopt;
  const std::uint64_t tick = TickAt(now);
  const Place place = Locate(hash, tick);
  std::uint8_t frequency = place.has_key ? place.cell.FrequencyAt(tick) : kNewKeyFrequency;
  const bool counts = use == Use::kRead || (use == Use::kWrite && place.has_key);
  if (counts && (order_ == AccessOrder::kFrequency || requested_ != 0))
    frequency = RaiseFrequency(frequency, hash ^ now ^ std::rotl(salt, 32));
  // The cell may be that of a deleted key, whose decay must not count against the new key.
  if (use != Use::kRead) frequency = std::max(frequency, kNewKeyFrequency);

  const Cell cell{tick, frequency, 0, Cell::TagOf(hash)};
  // Most uses of a hot key thus cost neither a dirty cache line nor a report.
  if (cell == place.cell) return std::nullopt;
  place.Store(cell);
  return Warmth{.hash = hash, .frequency = frequency};
}

void AccessTable::Merge(const Warmth& warmth, std::uint64_t now) {
  const std::uint64_t now_tick = TickAt(now);
  const Place place = Locate(warmth.hash, now_tick);
  if (place.word == nullptr) return;
  Cell cell{now_tick - warmth.idle_ticks, warmth.frequency, warmth.is_assigned ? 1u : 0u,
            Cell::TagOf(warmth.hash)};
  if (place.has_key && !warmth.is_assigned) {
    cell.tick = std::max<std::uint64_t>(cell.tick, place.cell.tick);
    cell.frequency = std::max(warmth.frequency, place.cell.FrequencyAt(cell.tick));
  }
  place.Store(cell);
}

std::uint64_t AccessTable::RankOf(std::uint64_t hash, std::uint64_t now) const {
  const std::uint64_t tick = TickAt(now);
  const Place place = Locate(hash, tick);
  return place.has_key ? place.cell.RankAt(tick, order_) : 0;
}

std::uint64_t AccessTable::IdleNanos(std::string_view stored_key, std::uint64_t now) const {
  const int database = DatabaseOf(stored_key);
  if (!Tracks(database)) return 0;
  const std::uint64_t tick = TickAt(now);
  // A key that has lost its cell was colder than all keys that are now in the bucket.
  const Place place = Locate(HashOf(stored_key), tick);
  std::uint64_t used = place.cell.tick;
  if (!place.has_key || place.cell.is_assigned == 0)
    used = std::max<std::uint64_t>(used, tracked_since_[database]);
  return (tick - std::min(tick, used)) * kTickNanos;
}

std::uint8_t AccessTable::FrequencyOf(std::uint64_t hash, std::uint64_t now) const {
  const std::uint64_t tick = TickAt(now);
  const Place place = Locate(hash, tick);
  return place.has_key ? place.cell.FrequencyAt(tick) : 0;
}

}  // namespace beachdb::service
