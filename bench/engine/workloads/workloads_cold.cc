// Implements the workloads that run without a warm-up: the first reads after a burst of writes or
// deletions, a queue, and values that do not fit in the cache. Each gets a new database, because
// reads change the state that later reads find.
#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "base/try.h"
#include "bench/engine/process.h"
#include "bench/engine/workloads/tasks.h"
#include "bench/engine/workloads/workload_functions.h"

namespace beachdb::bench {
namespace {

constexpr std::uint64_t kSurvivorStep = 10;  // one in this many keys is not deleted

// Scales `amount`, which is given for three million keys, to the configured number of keys.
std::uint64_t ScaledToKeys(const Settings& settings, std::uint64_t amount) {
  return std::max<std::uint64_t>(amount * settings.keys / 3'000'000, 1);
}

// Opens the store with its full cache in a child process, runs `write`, and closes the store.
Status WriteAndClose(const Site& site, Rows (*write)(const Bench&)) {
  StoreConfig config = site.settings.store;
  config.expected_bytes = site.config.expected_bytes;
  return TryInChild([&]() -> Status {
    ASSIGN_OR_RETURN(const auto store, site.engine.open(site.directory, config));
    const Rows rows = write({*store, site.settings, site.keys, site.seed, 1});
    return rows.ok() ? store->Close() : rows.error();
  });
}

// Performs operations on values of 10 B to 100 KB, with log-uniformly distributed sizes, and tracks
// the expected contents of the store. The class is not thread-safe.
class SizedValues {
 public:
  static constexpr std::size_t kMeanBytes = 10'857;

  explicit SizedValues(const Bench& bench)
      : keys_(bench.keys),
        maker_(1u << 20, bench.seed),
        pool_(maker_.Make(keys_.At(0).view(), 0)),
        values_(keys_.count()) {}

  Status Put(Lane& lane, std::uint64_t index) {
    const double exponent = 1 + static_cast<double>(lane.Uniform(4001)) / 1000;
    const auto bytes = static_cast<std::size_t>(std::pow(10, exponent));
    values_[index] = pool_.substr(lane.Uniform(pool_.size() - bytes), bytes);
    lane.CountWritten(kKeyBytes + bytes);
    return lane.session().Put(keys_.At(index).view(), values_[index]);
  }

  Status Operate(Lane& lane) {
    const std::uint64_t index = lane.RandomIndex();
    const std::uint64_t dice = lane.Uniform(100);
    if (dice < 45) return Get(lane, index);
    if (dice < 90) return Put(lane, index);
    if (dice < 95) return Walk(lane, index);
    values_[index] = {};
    lane.CountWritten(kKeyBytes);
    return lane.session().Delete(keys_.At(index).view());
  }

 private:
  Status Get(Lane& lane, std::uint64_t index) {
    ExpectFrom(lane, index);
    const Key key = keys_.At(index);
    ASSIGN_OR_RETURN(const bool found, lane.session().Get(key.view(), lane.checker()));
    return found || values_[index].empty() ? OkStatus() : Missing(key.view());
  }

  Status Walk(Lane& lane, std::uint64_t start) {
    ExpectFrom(lane, start);
    std::uint64_t count = 0;
    for (std::uint64_t i = next_; i < values_.size() && count < kShortWalk; i = Living(i + 1)) {
      ++count;
    }
    return WalkExpecting(lane, start, kShortWalk, next_, count);
  }

  // Makes the checker expect the live records from `index` on. As in the other workloads, it checks
  // only the size and both ends of a value.
  void ExpectFrom(Lane& lane, std::uint64_t index) {
    next_ = Living(index);
    lane.checker().JudgeBy([this](std::string_view key, std::string_view value) {
      if (next_ == values_.size() || key != keys_.At(next_).view()) return false;
      const std::string_view want = values_[std::exchange(next_, Living(next_ + 1))];
      return value.size() == want.size() && value.starts_with(want.substr(0, 16)) &&
             value.back() == want.back();
    });
  }

  // Returns the first index at or after `index` that has a value, or the number of keys if there is
  // none.
  std::uint64_t Living(std::uint64_t index) const {
    while (index < values_.size() && values_[index].empty()) ++index;
    return index;
  }

  const KeySpace& keys_;
  ValueMaker maker_;
  const std::string_view pool_;           // every value is a substring of this
  std::vector<std::string_view> values_;  // indexed by key; empty for a deleted key
  std::uint64_t next_ = 0;                // key index of the next expected result
};

}  // namespace

void TakeAThird(Settings& settings) {
  settings.keys = 100 * ScaledToKeys(settings, 10'000);  // a multiple of the batch size
}

Status LeaveABurst(const Site& site) { return WriteAndClose(site, FillThrice); }
Status LeaveABurstAtRest(const Site& site) {
  return WriteAndClose(site, [](const Bench& bench) {
    Rows rows = FillThrice(bench);
    Settle(bench.store, bench.settings.quiet_ms);
    return rows;
  });
}
Status LeaveARandomLoad(const Site& site) { return WriteAndClose(site, FillBatch); }
Status LeaveASortedLoad(const Site& site) { return WriteAndClose(site, FillSeqBatch); }

Rows SeekAmong(const Bench& bench, std::uint64_t seeks, std::uint64_t step) {
  return RunTimes(bench, seeks, "seeks", [step](Lane& lane) -> Status {
    const std::uint64_t start = lane.RandomIndex();
    const std::uint64_t first = start / step * step + step - 1;
    const std::uint64_t count = std::min(kShortWalk, lane.keys().count() / step - start / step);
    RETURN_IF_ERROR(WalkExpecting(lane, start, kShortWalk, first, count));
    const Key last = lane.keys().At(first + (count - 1) * step);
    if (!lane.checker().EndedAt(last.view())) {
      lane.checker().Wrong("a walk that ended elsewhere", last.view());
    }
    return {};
  });
}

Rows FirstSeeks(const Bench& bench) { return SeekAmong(bench, bench.keys.count() / 25, 1); }

Rows LaterSeeks(const Bench& bench) {
  Settings lead = bench.settings;
  lead.seconds = std::min(4 * lead.seconds, 2.0);
  ASSIGN_OR_RETURN(auto first, SeekAnd10({bench.store, lead, bench.keys, bench.seed + 500, 1}));
  return WithPrelude(SeekAnd10(bench), "its first seconds", std::move(first));
}

Rows SeeksAmongDeleted(const Bench& bench) {
  const std::uint64_t count = bench.keys.count() - bench.keys.count() / kSurvivorStep;
  const auto erase = [index = std::uint64_t{0}](Lane& lane) mutable {
    if (index % kSurvivorStep == kSurvivorStep - 1) ++index;
    lane.CountWritten(kKeyBytes);
    return lane.session().Delete(lane.keys().At(index++).view());
  };
  ASSIGN_OR_RETURN(auto deletes, RunTimes(bench, count, "deletes", erase));
  const std::uint64_t seeks = ScaledToKeys(bench.settings, 10'000);
  return WithPrelude(SeekAmong(bench, seeks, kSurvivorStep), "its deletes", std::move(deletes));
}

void SizeTheMixed(Settings& settings) {
  // At full size, this cache and two 32 MiB write buffers make a budget of 256 MiB. The minimum
  // cache still holds some of the largest values.
  settings.store.cache_bytes = std::max<std::size_t>(ScaledToKeys(settings, 192u << 20), 8u << 20);
  settings.keys = ScaledToKeys(settings, 100'000);
  settings.value_bytes = SizedValues::kMeanBytes;
}

Rows MixedSizes(const Bench& bench) {
  SizedValues values(bench);
  const auto order = ShuffledIndexes(bench.keys.count(), bench.seed + 500);
  const auto put = [&](Lane& lane) { return values.Put(lane, order[lane.operations()]); };
  const auto operate = [&](Lane& lane) { return values.Operate(lane); };
  ASSIGN_OR_RETURN(auto load, RunTimes(bench, order.size(), "puts", put));
  return WithPrelude(RunTimes(bench, order.size(), "operations", operate), "its load",
                     std::move(load));
}

void SizeTheQueue(Settings& settings) {
  settings.keys = ScaledToKeys(settings, 100'000);
  settings.key_shape = KeyShape::kDecimal;  // decimal keys also work for indexes beyond the count
  settings.seconds *= 3;                    // tombstones take time to accumulate
}

Status LeaveAQueue(const Site& site) {
  RETURN_IF_ERROR(WriteAndClose(site, FillSeq));
  // Some engines flush their WAL when they open. Do that now, so that those writes are not counted
  // for the workload.
  return WriteAndClose(site, Reopen);
}

Rows TurnTheQueue(const Bench& bench) {
  const auto turn = [](Lane& lane, std::uint64_t deadline) {
    return lane.Repeat(Lane::kNoLimit, deadline, [&]() -> Status {
      const std::uint64_t head = lane.operations();
      RETURN_IF_ERROR(lane.PutIndex(head + lane.keys().count(), head));
      RETURN_IF_ERROR(WalkExpecting(lane, 0, 1, head, 1));
      return lane.session().Delete(lane.keys().At(head).view());
    });
  };
  Rows rows =
      RunOne(bench, Until::kDeadline, {"", "items", 1, RecordBytes(bench) + kKeyBytes, turn});
  // includes the pending background writes in the cost
  Settle(bench.store, bench.settings.quiet_ms);
  return rows;
}

}  // namespace beachdb::bench
