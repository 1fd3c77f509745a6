// Implements the group "large", whose values are incompressible and do not fit in the cache. A read
// touches every byte of its value, so that an engine gains nothing by returning a pointer to pages
// that it never read. A write phase lasts until its writes are durable and compactions have
// finished.
#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/random.h"
#include "base/try.h"
#include "bench/engine/measure.h"
#include "bench/engine/process.h"
#include "bench/engine/workloads/tasks.h"
#include "bench/engine/workloads/workload_functions.h"

namespace beachdb::bench {
namespace {

// Provides values as substrings of a buffer of random bytes, so that a put needs no preparation.
// The class is thread-safe.
class RandomPool {
 public:
  explicit RandomPool(std::uint64_t seed) : sums_(kWords + 1) {
    Random random(seed);
    bytes_.resize(8 * kWords);
    for (std::size_t i = 0; i < kWords; ++i) {
      const std::uint64_t word = random.Next();
      StoreFixed64(bytes_.data() + 8 * i, word);
      sums_[i + 1] = sums_[i] + word;
    }
  }

  // Returns a random value of `size` bytes, which must be at most 1 MiB.
  std::string_view Draw(Lane& lane, std::size_t size) const {
    return std::string_view(bytes_).substr(8 * lane.Uniform(kWords - size / 8), size);
  }

  // Returns true if `value` matches `want`, which came from Draw. It compares the sums of their
  // words, so that it reads all of `value` but only the end of `want`.
  bool Matches(std::string_view value, std::string_view want) const {
    if (value.size() != want.size()) return false;
    const std::size_t summed = value.size() / 32 * 32;
    std::array<std::uint64_t, 4> sums{};  // independent sums, which the CPU adds in parallel
    for (const char* at = value.data(); at != value.data() + summed; at += 32) {
      sums[0] += LoadFixed64(at);
      sums[1] += LoadFixed64(at + 8);
      sums[2] += LoadFixed64(at + 16);
      sums[3] += LoadFixed64(at + 24);
    }
    const auto first = static_cast<std::size_t>(want.data() - bytes_.data()) / 8;
    return sums[0] + sums[1] + sums[2] + sums[3] == sums_[first + summed / 8] - sums_[first] &&
           value.substr(summed) == want.substr(summed);
  }

 private:
  static constexpr std::size_t kWords = 1u << 18;  // 2 MiB

  std::string bytes_;
  std::vector<std::uint64_t> sums_;  // element i is the sum of the first i words
};

// Reads and writes values of the pool, and tracks the expected contents of the store. Several
// threads may use it if their ranges of keys do not overlap.
class PoolValues {
 public:
  explicit PoolValues(const Bench& bench) : pool_(bench.seed), values_(bench.keys.count()) {}

  Status Put(Lane& lane, std::uint64_t index, std::size_t size) {
    values_[index] = pool_.Draw(lane, size);
    lane.CountWritten(kKeyBytes + size);
    return lane.session().Put(lane.keys().At(index).view(), values_[index]);
  }

  Status Delete(Lane& lane, std::uint64_t index) {
    values_[index] = {};
    lane.CountWritten(kKeyBytes);
    return lane.session().Delete(lane.keys().At(index).view());
  }

  Status Get(Lane& lane, std::uint64_t index) const {
    lane.checker().JudgeBy([this, index](std::string_view, std::string_view value) {
      return !values_[index].empty() && pool_.Matches(value, values_[index]);
    });
    const Key key = lane.keys().At(index);
    ASSIGN_OR_RETURN(const bool found, lane.session().Get(key.view(), lane.checker()));
    return found || values_[index].empty() ? OkStatus() : Missing(key.view());
  }

  // Reads up to kShortWalk records from key index `start` on, but none at or after `end`.
  Status Walk(Lane& lane, std::uint64_t start, std::uint64_t end) const {
    struct {
      const KeySpace& keys;
      std::array<std::uint64_t, kShortWalk> indexes{};
      std::size_t count = 0;
      std::size_t seen = 0;
    } want{lane.keys()};
    for (std::uint64_t i = start; i < end && want.count < kShortWalk; ++i) {
      if (!values_[i].empty()) want.indexes[want.count++] = i;
    }
    lane.checker().JudgeBy([this, &want](std::string_view key, std::string_view value) {
      if (want.seen == want.count) return false;
      const std::uint64_t index = want.indexes[want.seen++];
      return key == want.keys.At(index).view() && pool_.Matches(value, values_[index]);
    });
    return WalkExpecting(lane, start, want.count, want.indexes[0], want.count);
  }

  // Returns the size of all live keys and values.
  std::uint64_t LiveBytes() const {
    std::uint64_t bytes = 0;
    for (const std::string_view value : values_) {
      if (!value.empty()) bytes += kKeyBytes + value.size();
    }
    return bytes;
  }

 private:
  const RandomPool pool_;
  std::vector<std::string_view> values_;  // indexed by key; empty for a deleted key
};

// Runs the phases of a workload on one open store. Each phase adds a row with its own costs.
class Phases {
 public:
  using Phase = std::function<Rows(const Bench& bench)>;

  Phases(const Bench& bench, const PoolValues& values) : bench_(bench), values_(values) {}

  Status Read(const char* name, const Phase& phase) {
    const double cpu_before = ReadUsage().cpu_seconds;
    // Each phase gets its own seed, so that it does not repeat the keys of an earlier one.
    ASSIGN_OR_RETURN(const std::vector<Row> measured,
                     phase({bench_.store, bench_.settings, bench_.keys,
                            bench_.seed + 100 * rows_.size(), bench_.threads}));
    rows_.push_back(measured.front());
    rows_.back().name = name;
    rows_.back().cost = PhaseCost{.cpu_micros = (ReadUsage().cpu_seconds - cpu_before) * 1e6};
    return {};
  }

  // Works like Read, but the row also covers a sync and all resulting background work. If
  // `unsettled_name` is not null, a second row with that name excludes both.
  Status Write(const char* name, const Phase& phase, const char* unsettled_name = nullptr) {
    constexpr int kLongestSeconds = 600;
    constexpr int kPollMs = 10;
    const std::string directory(bench_.directory);
    const std::uint64_t sent_before = BytesSentToDevice(directory);
    const double cpu_before = ReadUsage().cpu_seconds;
    RETURN_IF_ERROR(Read(name, phase));
    Row unsettled = rows_.back();
    const std::uint64_t sync_began = Ticks();
    RETURN_IF_ERROR(bench_.store.Sync());
    const double sync_seconds = TicksToNanos(Ticks() - sync_began) * 1e-9;
    const double settle_seconds =
        Settle(bench_.store, bench_.settings.quiet_ms, kLongestSeconds, kPollMs);
    if (settle_seconds > kLongestSeconds - 1) {
      return Error(Code::kBusy, fmt::format("background work did not finish within {} seconds "
                                            "after the {}; use a smaller --large-bytes",
                                            kLongestSeconds, name));
    }
    rows_.back().seconds += sync_seconds + settle_seconds;
    rows_.back().cost = {(ReadUsage().cpu_seconds - cpu_before) * 1e6,
                         BytesSentToDevice(directory) - sent_before, DiskBytes(directory),
                         values_.LiveBytes()};
    if (unsettled_name == nullptr) return {};
    unsettled.name = unsettled_name;
    rows_.push_back(std::move(unsettled));
    return {};
  }

  const std::vector<Row>& rows() const { return rows_; }

 private:
  const Bench& bench_;
  const PoolValues& values_;
  std::vector<Row> rows_;
};

// Returns a phase that puts every key once, in random order.
Phases::Phase PutEveryKey(PoolValues& values, std::size_t (*size)(Lane&, const Settings&)) {
  return [&values, size](const Bench& bench) {
    const auto order = ShuffledIndexes(bench.keys.count(), bench.seed);
    return RunTimes(bench, order.size(), "puts", [&](Lane& lane) {
      return values.Put(lane, order[lane.operations()], size(lane, bench.settings));
    });
  };
}

// Gets and checks every key. This also brings all values into the page cache.
Status GetEveryKey(const Bench& bench, const PoolValues& values) {
  const Rows rows = RunTimes(bench, bench.keys.count(), "gets",
                             [&](Lane& lane) { return values.Get(lane, lane.operations()); });
  Settle(bench.store, bench.settings.quiet_ms);  // reads can trigger compactions
  return rows.ok() ? OkStatus() : rows.error();
}

std::size_t FixedSize(Lane&, const Settings& settings) { return settings.value_bytes; }

// Returns a size from 10 B to 100 KB, with a log-uniform distribution.
std::size_t MixedSize(Lane& lane, const Settings&) {
  return static_cast<std::size_t>(std::pow(10, 1 + static_cast<double>(lane.Uniform(4001)) / 1000));
}
constexpr std::size_t kMeanMixedSize = 10'857;

// Runs the mix on all threads until the deadline. Each thread uses its own range of keys.
Rows RunMixedOperations(const Bench& bench, PoolValues& values) {
  const auto threads = static_cast<std::uint64_t>(bench.threads);
  const std::uint64_t share = bench.keys.count() / threads;
  std::vector<Task> tasks;
  tasks.reserve(threads);
  for (std::uint64_t t = 0; t < threads; ++t) {
    const auto work = [&, first = t * share](Lane& lane, std::uint64_t deadline) {
      return lane.Repeat(Lane::kNoLimit, deadline, [&] {
        const std::uint64_t index = first + lane.Uniform(share);
        const std::uint64_t dice = lane.Uniform(100);
        if (dice < 45) return values.Get(lane, index);
        if (dice < 90) return values.Put(lane, index, MixedSize(lane, bench.settings));
        return dice < 95 ? values.Walk(lane, index, first + share) : values.Delete(lane, index);
      });
    };
    tasks.push_back({"", "operations", 1, 0, work});
  }
  return RunTasks(bench, Until::kDeadline, tasks);
}

}  // namespace

void SizeLargeValues(Settings& settings, std::size_t value_bytes) {
  settings.value_bytes = value_bytes;
  settings.keys = std::max<std::uint64_t>(settings.large_bytes / value_bytes, 1);
}

Rows LargeValues(const Bench& bench) {
  PoolValues values(bench);
  const auto overwrite = [&](const Bench& b) {
    return RunTimes(b, b.keys.count(), "puts", [&](Lane& lane) {
      return values.Put(lane, lane.RandomIndex(), b.settings.value_bytes);
    });
  };
  const auto get = [&](const Bench& b) {
    const auto work = [&](Lane& lane, std::uint64_t deadline) {
      return lane.Repeat(Lane::kNoLimit, deadline,
                         [&] { return values.Get(lane, lane.RandomIndex()); });
    };
    return RunOne(b, Until::kDeadline, {"", "gets", 1, 0, work});
  };
  Phases phases(bench, values);
  RETURN_IF_ERROR(phases.Write("fill", PutEveryKey(values, FixedSize)));
  RETURN_IF_ERROR(phases.Write("overwrite", overwrite));
  RETURN_IF_ERROR(phases.Read("first gets", get));
  RETURN_IF_ERROR(GetEveryKey(bench, values));
  RETURN_IF_ERROR(phases.Read("get", get));
  return phases.rows();
}

void SizeMixedValues(Settings& settings) {
  SizeLargeValues(settings, kMeanMixedSize);
  settings.seconds *= 2;
}

Rows MixedValues(const Bench& bench) {
  PoolValues values(bench);
  const auto operate = [&](const Bench& b) { return RunMixedOperations(b, values); };
  Phases phases(bench, values);
  RETURN_IF_ERROR(phases.Write("fill", PutEveryKey(values, MixedSize)));
  RETURN_IF_ERROR(phases.Write("until at rest", operate, "while running"));
  RETURN_IF_ERROR(GetEveryKey(bench, values));
  return phases.rows();
}

}  // namespace beachdb::bench
