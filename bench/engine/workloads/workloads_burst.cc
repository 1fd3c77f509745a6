// Implements the group "burst", which reads directly after writes. Unlike in workloads_cold.cc, the
// database stays open, so the reads meet full memtables and running compactions.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <thread>
#include <utility>
#include <vector>

#include "base/try.h"
#include "bench/engine/process.h"
#include "bench/engine/workloads/tasks.h"
#include "bench/engine/workloads/workload_functions.h"

namespace beachdb::bench {
namespace {

// Runs LoadAndOverwrite and then `read`, and returns the rows of both.
Rows ReadAfterWrites(const Bench& bench, Rows (*read)(const Bench&)) {
  ASSIGN_OR_RETURN(const std::vector<Row> writes, LoadAndOverwrite(bench));
  ASSIGN_OR_RETURN(std::vector<Row> rows, read(bench));
  rows.insert(rows.end(), writes.begin(), writes.end());
  return rows;
}

Rows SeekAtOnce(const Bench& bench) { return SeekAmong(bench, bench.keys.count() / 50, 1); }

// Keeps several queues of a constant length in one store, and tracks their expected contents. The
// first four digits of a key are the queue's number, and the other twelve are the item's position.
// The class is not thread-safe.
class Queues {
 public:
  // `urgent_percent` is the percentage of pushes that land before the head.
  Queues(std::uint64_t count, std::uint64_t length, std::uint64_t urgent_percent)
      : length_(length), urgent_percent_(urgent_percent), heads_(count) {}

  std::uint64_t items() const { return heads_.size() * length_; }

  // Puts item number `n` of the initial contents, which fill the queues in turn.
  Status Load(Lane& lane, std::uint64_t n) const {
    return lane.PutIndex(IndexOf(n % heads_.size(), n / heads_.size()), n);
  }

  // Pushes an item to a random queue, finds that queue's first item with a seek to its lowest
  // possible key, and deletes that item.
  Status PushAndPop(Lane& lane) {
    const std::uint64_t queue = lane.Uniform(heads_.size());
    std::uint64_t& head = heads_[queue];
    const bool urgent = lane.Uniform(100) < urgent_percent_;
    // An urgent item gets a random position between those of the items that were already popped.
    const std::uint64_t pushed =
        urgent ? IndexOf(queue, lane.Uniform(head + 1)) - 1 : IndexOf(queue, head + length_);
    const std::uint64_t first = urgent ? pushed : IndexOf(queue, head++);
    RETURN_IF_ERROR(lane.PutIndex(pushed, lane.operations()));
    RETURN_IF_ERROR(WalkExpecting(lane, queue * kPositions, 1, first, 1));
    return lane.session().Delete(lane.keys().At(first).view());
  }

 private:
  static constexpr std::uint64_t kPositions = 1'000'000'000'000;

  // Returns the key index of a regular item. These are odd, and urgent items use the even ones.
  static std::uint64_t IndexOf(std::uint64_t queue, std::uint64_t item) {
    return queue * kPositions + 2 * item + 1;
  }

  const std::uint64_t length_;
  const std::uint64_t urgent_percent_;
  std::vector<std::uint64_t> heads_;  // the number of the first regular item of each queue
};

Rows RunQueues(const Bench& bench, std::uint64_t count, std::uint64_t urgent_percent) {
  Queues queues(count, std::max<std::uint64_t>(bench.keys.count() / count, 1), urgent_percent);
  const auto load = [&](Lane& lane) {
    lane.CountWritten(RecordBytes(bench));
    return queues.Load(lane, lane.operations());
  };
  const auto run = [&](Lane& lane, std::uint64_t deadline) {
    return lane.Repeat(Lane::kNoLimit, deadline, [&] { return queues.PushAndPop(lane); });
  };
  ASSIGN_OR_RETURN(auto loaded, RunTimes(bench, queues.items(), "puts", load));
  ASSIGN_OR_RETURN(auto rows, RunOne(bench, Until::kDeadline,
                                     {"", "items", 1, RecordBytes(bench) + kKeyBytes, run}));
  RETURN_IF_ERROR(WalkAll(bench, queues.items()));
  return WithPrelude(std::move(rows), "its load", std::move(loaded));
}

}  // namespace

Rows LoadAndOverwrite(const Bench& bench) {
  ASSIGN_OR_RETURN(std::vector<Row> load, FillBatch(bench));
  load.front().name = "its load";
  Settle(bench.store, bench.settings.quiet_ms);
  const auto overwrite = [&](Lane& lane) {
    lane.CountWritten(RecordBytes(bench));
    return lane.PutIndex(lane.RandomIndex(), kOverwriteStamp + lane.operations());
  };
  // With the seed of the reads, they would start at exactly the keys that were overwritten.
  const Bench writer{bench.store, bench.settings, bench.keys, bench.seed + 250, 1};
  ASSIGN_OR_RETURN(auto writes, RunTimes(writer, bench.keys.count() / 2, "puts", overwrite));
  return WithPrelude(std::move(load), "its writes", std::move(writes));
}

// An LSM tree leaves work for the first seeks that a B-tree does during the writes, so the last row
// has the time of both.
Rows SeeksAfterWrites(const Bench& bench) {
  ASSIGN_OR_RETURN(std::vector<Row> rows, ReadAfterWrites(bench, SeekAtOnce));
  const Row& seeks = rows.front();
  const Row& writes = rows.back();
  Row total{.name = "with its writes",
            .unit = "operations",
            .count = writes.count + seeks.count,
            .seconds = writes.seconds + seeks.seconds,
            .latency = {},
            .is_total = true};
  rows.push_back(std::move(total));
  return rows;
}

Rows SeeksAfterAPause(const Bench& bench) {
  return ReadAfterWrites(bench, [](const Bench& written) {
    std::this_thread::sleep_for(std::chrono::duration<double>(written.settings.seconds));
    return SeekAtOnce(written);
  });
}

Rows LaterSeeksAfterWrites(const Bench& bench) { return ReadAfterWrites(bench, LaterSeeks); }

void SizeTheQueues(Settings& settings) {
  settings.keys /= 20;
  settings.key_shape = KeyShape::kDecimal;  // decimal keys also work for indexes beyond the count
  settings.seconds *= 3;                    // tombstones take time to accumulate
}

Rows OneQueue(const Bench& bench) { return RunQueues(bench, 1, 0); }
Rows PriorityQueue(const Bench& bench) { return RunQueues(bench, 1, 10); }
Rows ManyQueues(const Bench& bench) { return RunQueues(bench, 1000, 0); }

}  // namespace beachdb::bench
