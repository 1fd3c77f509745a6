// What a user meets without a rehearsal: the first reads behind a burst of writes or of deletions,
// a queue, values that do not fit the cache. Each row has a new database, since a read changes what
// the next one finds.
#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "base/try.h"
#include "bench/process.h"
#include "bench/tasks.h"
#include "bench/workload_functions.h"

namespace beachdb::bench {
namespace {

constexpr std::uint64_t kShortWalk = 10;
constexpr std::uint64_t kSurvivorStep = 10;  // one key of so many is not deleted

// What is `amount` with three million keys.
std::uint64_t ScaledToKeys(const Settings& settings, std::uint64_t amount) {
  return std::max<std::uint64_t>(amount * settings.keys / 3'000'000, 1);
}

// Opens the store with all of its cache in a process of its own, has `write` done, and closes it.
Status WriteAndClose(const Site& site, Rows (*write)(const Bench&)) {
  StoreConfig config = site.settings.store;
  config.expected_bytes = site.config.expected_bytes;
  return TryInChild([&]() -> Status {
    ASSIGN_OR_RETURN(const auto store, site.engine.open(site.directory, config));
    const Rows rows = write({*store, site.settings, site.keys, site.seed, 1});
    return rows.ok() ? store->Close() : rows.error();
  });
}

// The workload's own row, and behind it that of what came before, under `name`.
Rows WithPrelude(Rows rows, const char* name, std::vector<Row> prelude) {
  prelude.front().name = name;
  if (rows.ok()) rows->push_back(std::move(prelude.front()));
  return rows;
}

// So many calls of `operation` (Status(Lane&)) on one thread.
template <typename Operation>
Rows RunTimes(const Bench& bench, std::uint64_t times, const char* unit, Operation operation) {
  return RunOne(bench, Until::kDone, {"", unit, 1, 0, [&](Lane& lane, std::uint64_t deadline) {
                                        return lane.Repeat(times, deadline,
                                                           [&] { return operation(lane); });
                                      }});
}

// Walks `limit` records from `start`: there must be `count`, beginning with that of index `first`.
Status WalkExpecting(Lane& lane, std::uint64_t start, std::uint64_t limit, std::uint64_t first,
                     std::uint64_t count) {
  const Key key = lane.keys().At(start);
  RecordChecker& checker = lane.checker();
  checker.BeginWalk(RecordChecker::Order::kAscending);
  RETURN_IF_ERROR(lane.session().Walk(key.view(), limit, Direction::kForward, checker));
  if (checker.walked() != count) checker.Wrong("a walk of the wrong length", key.view());
  if (count > 0 && !checker.BeganAt(lane.keys().At(first).view())) {
    checker.Wrong("a walk that began elsewhere", key.view());
  }
  return {};
}

// Short walks from random keys, of which the last of every `step` is there.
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

// Operations on values of 10 B to 100 KB, as many in each power of ten, and what the store must
// hold after them. Thread safety: one thread at a time.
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

  // The next answers must be the living records from `index` on. As in every row, a value is known
  // by its size and its ends.
  void ExpectFrom(Lane& lane, std::uint64_t index) {
    next_ = Living(index);
    lane.checker().JudgeBy([this](std::string_view key, std::string_view value) {
      if (next_ == values_.size() || key != keys_.At(next_).view()) return false;
      const std::string_view want = values_[std::exchange(next_, Living(next_ + 1))];
      return value.size() == want.size() && value.starts_with(want.substr(0, 16)) &&
             value.back() == want.back();
    });
  }

  // The first index from `index` on that has a value, or the number of keys.
  std::uint64_t Living(std::uint64_t index) const {
    while (index < values_.size() && values_[index].empty()) ++index;
    return index;
  }

  const KeySpace& keys_;
  ValueMaker maker_;
  const std::string_view pool_;           // every value is a piece of it
  std::vector<std::string_view> values_;  // by index; empty: deleted
  std::uint64_t next_ = 0;                // the index of the answer that is due
};

}  // namespace

void TakeAThird(Settings& settings) {
  settings.keys = 100 * ScaledToKeys(settings, 10'000);  // whole batches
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
  // With two write buffers of 32 MiB a budget of 256 MiB. The least holds some of the largest
  // values.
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
  settings.key_shape = KeyShape::kDecimal;  // these go on beyond their count
  settings.seconds *= 3;                    // what was deleted takes time to pile up
}

Status LeaveAQueue(const Site& site) {
  RETURN_IF_ERROR(WriteAndClose(site, FillSeq));
  // Some engines empty their log when they open: those bytes are not the row's.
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
  Settle(bench.store, bench.settings.quiet_ms);  // what is still to be written counts, too
  return rows;
}

}  // namespace beachdb::bench
