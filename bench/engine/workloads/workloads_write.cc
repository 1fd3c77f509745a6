// Implements the workloads that put, write batches, sync, delete and compact manually.
#include <array>
#include <cstdint>
#include <functional>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "bench/engine/measure.h"
#include "bench/engine/workloads/tasks.h"
#include "bench/engine/workloads/workload_functions.h"

namespace beachdb::bench {
namespace {

constexpr std::uint64_t kBatchRecords = 100;
constexpr std::uint64_t kRangeKeys = 100;  // a quarter of them remain in State::kThinned

// Writes batches of the keys that `next_index` selects, until `batches` are written or the deadline
// passes.
Status PutBatches(Lane& lane, std::uint64_t batches, std::uint64_t deadline,
                  const std::function<std::uint64_t()>& next_index,
                  std::size_t size = kBatchRecords,
                  Status (Session::*put)(std::span<const Record>) = &Session::PutBatch) {
  std::array<Key, kBatchRecords> keys;
  std::array<std::string, kBatchRecords> values;
  std::array<Record, kBatchRecords> records;
  return lane.Repeat(batches, deadline, [&] {
    for (std::size_t i = 0; i < size; ++i) {
      const std::uint64_t index = next_index();
      keys[i] = lane.keys().At(index);
      values[i] = lane.MakeValue(keys[i].view(), index);
      records[i] = {keys[i].view(), values[i]};
    }
    return (lane.session().*put)(std::span(records).first(size));
  });
}

// Divides the keys among the threads, so that the final key count equals the number of acknowledged
// puts.
Rows FillInShares(const Bench& bench, Until until, const char* unit) {
  const auto order = ShuffledIndexes(bench.keys.count(), bench.seed);
  const auto threads = static_cast<std::uint64_t>(bench.threads);
  std::vector<Task> tasks;
  tasks.reserve(threads);
  for (std::uint64_t t = 0; t < threads; ++t) {
    tasks.push_back(
        {"", unit, 1, RecordBytes(bench), [&order, t, threads](Lane& lane, std::uint64_t deadline) {
           std::uint64_t i = t;
           const std::uint64_t share = (order.size() + threads - 1 - t) / threads;
           return lane.Repeat(share, deadline, [&] {
             const std::uint64_t index = order[i];
             i += threads;
             return lane.PutIndex(index, index);
           });
         }});
  }
  return RunTasks(bench, until, tasks);
}

// Writes the keys in `order` in full batches. main.cc rounds the key count up to a multiple of the
// batch size.
Rows FillInBatches(const Bench& bench, const std::vector<std::uint32_t>& order) {
  return RunOne(bench, Until::kDone,
                {"", "puts", kBatchRecords, kBatchRecords * RecordBytes(bench),
                 [&](Lane& lane, std::uint64_t deadline) {
                   std::uint64_t i = 0;
                   return PutBatches(lane, order.size() / kBatchRecords, deadline,
                                     [&] { return order[i++]; });
                 }});
}

}  // namespace

Rows FillSeq(const Bench& bench) {
  return RunOne(bench, Until::kDone,
                {"", "puts", 1, RecordBytes(bench), [](Lane& lane, std::uint64_t deadline) {
                   std::uint64_t i = 0;
                   return lane.Repeat(lane.keys().count(), deadline, [&] {
                     const std::uint64_t index = i++;
                     return lane.PutIndex(index, index);
                   });
                 }});
}

Rows FillBatch(const Bench& bench) {
  return FillInBatches(bench, ShuffledIndexes(bench.keys.count(), bench.seed));
}

Rows FillSeqBatch(const Bench& bench) {
  std::vector<std::uint32_t> order(bench.keys.count());
  std::iota(order.begin(), order.end(), 0u);
  return FillInBatches(bench, order);
}

Rows FillThrice(const Bench& bench) {
  auto order = ShuffledIndexes(3 * bench.keys.count(), bench.seed);
  for (std::uint32_t& index : order) index /= 3;
  return FillInBatches(bench, order);
}

Rows FillRandom(const Bench& bench) { return FillInShares(bench, Until::kDone, "puts"); }
Rows FillSync(const Bench& bench) { return FillInShares(bench, Until::kDeadline, "acks"); }

Rows Overwrite(const Bench& bench) {
  return RunOne(bench, Until::kDone,
                {"", "puts", 1, RecordBytes(bench), [](Lane& lane, std::uint64_t deadline) {
                   std::uint64_t stamp = kOverwriteStamp;
                   return lane.Repeat(lane.keys().count(), deadline,
                                      [&] { return lane.PutIndex(lane.RandomIndex(), stamp++); });
                 }});
}

Rows SyncBatch(const Bench& bench) {
  const auto order = ShuffledIndexes(bench.keys.count(), bench.seed);
  auto rows = RunOne(
      bench, Until::kDeadline,
      {"", "acks", 1, kBatchRecords * RecordBytes(bench), [&](Lane& lane, std::uint64_t deadline) {
         std::uint64_t i = 0;
         return PutBatches(lane, order.size() / kBatchRecords, deadline,
                           [&] { return order[i++]; });
       }});
  return rows;
}

Rows SyncMany(const Bench& bench) {
  constexpr std::uint64_t kBatches = 64;
  const auto order = ShuffledIndexes(bench.keys.count(), bench.seed);
  const auto write = [&](Lane& lane, std::uint64_t deadline) {
    std::uint64_t i = 0;
    const auto next = [&] { return order[i++]; };
    return PutBatches(lane, order.size() / kBatches, deadline, next, kBatches, &Session::PutEach);
  };
  return RunOne(bench, Until::kDeadline,
                {"", "acks", kBatches, kBatches * RecordBytes(bench), write});
}

Rows Compact(const Bench& bench) {
  const std::uint64_t begin = Ticks();
  RETURN_IF_ERROR(bench.store.Compact());
  Row row;
  row.unit = "records";
  row.count = bench.keys.count();
  row.seconds = TicksToNanos(Ticks() - begin) * 1e-9;
  return std::vector<Row>{row};
}

Rows DeleteSeq(const Bench& bench) {
  const std::uint64_t deletes = bench.keys.count() - ThinnedCount(bench.keys.count());
  return RunOne(bench, Until::kDone,
                {"", "deletes", 1, kKeyBytes, [deletes](Lane& lane, std::uint64_t deadline) {
                   std::uint64_t i = 0;
                   return lane.Repeat(deletes, deadline, [&] {
                     if (i % 4 == 3) ++i;
                     return lane.session().Delete(lane.keys().At(i++).view());
                   });
                 }});
}

Rows DeleteRanges(const Bench& bench) {
  const std::uint64_t ranges = bench.keys.count() / (2 * kRangeKeys);
  const std::uint64_t left = ThinnedCount(bench.keys.count()) - ThinnedCount(ranges * kRangeKeys);
  ASSIGN_OR_RETURN(
      std::vector<Row> rows,
      RunOne(bench, Until::kDone,
             {"", "ranges", 1, 2 * kKeyBytes, [ranges](Lane& lane, std::uint64_t deadline) {
                std::uint64_t at = 0;
                return lane.Repeat(ranges, deadline, [&] {
                  const Key from = lane.keys().At(at);
                  const Key to = lane.keys().At(at + kRangeKeys);
                  at += 2 * kRangeKeys;
                  return lane.session().DeleteRange(from.view(), to.view());
                });
              }}));
  ASSIGN_OR_RETURN(
      std::vector<Row> scan,
      RunOne(bench, Until::kDeadline,
             {"the scan behind it", "records", left, 0, [left](Lane& lane, std::uint64_t deadline) {
                return lane.Repeat(Lane::kNoLimit, deadline,
                                   [&] { return WalkOnce(lane, Direction::kForward, left); });
              }}));
  scan.front().latency = {};  // only whole scans were timed
  rows.push_back(std::move(scan.front()));
  return rows;
}

}  // namespace beachdb::bench
