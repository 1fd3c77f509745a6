// Runs the threads of a workload. Each thread performs one task, all start at the same time, and
// their measurements become report rows.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "bench/engine/workloads/lane.h"
#include "bench/engine/workloads/workloads.h"

namespace beachdb::bench {

// Describes the work of one thread. Time is measured from the common start until the last thread
// finishes.
using Work = std::function<Status(Lane& lane, std::uint64_t deadline_ticks)>;

struct Task {
  std::string row;  // name of the report row that this task contributes to
  std::string unit;
  std::uint64_t count_per_operation;
  // bytes of keys and values written, besides Lane::CountWritten
  std::uint64_t bytes_per_operation;
  Work work;
};

// Selects whether tasks run until their fixed amount of work is done, or until a deadline.
enum class Until : std::uint8_t { kDone, kDeadline };

// Runs all tasks concurrently, each on its own thread. Adjacent tasks with the same row name are
// combined into one row. Returns an error if a task fails or any result was wrong.
Result<std::vector<Row>> RunTasks(const Bench& bench, Until until, const std::vector<Task>& tasks);
Result<std::vector<Row>> RunOne(const Bench& bench, Until until, Task task);

// Calls `operation`, a function Status(Lane&), `times` times on one thread.
template <typename Operation>
Result<std::vector<Row>> RunTimes(const Bench& bench, std::uint64_t times, const char* unit,
                                  Operation operation) {
  return RunOne(bench, Until::kDone, {"", unit, 1, 0, [&](Lane& lane, std::uint64_t deadline) {
                                        return lane.Repeat(times, deadline,
                                                           [&] { return operation(lane); });
                                      }});
}

// Returns `rows` followed by the row of the preparatory phase `prelude`, which gets the name
// `name`.
Result<std::vector<Row>> WithPrelude(Result<std::vector<Row>> rows, const char* name,
                                     std::vector<Row> prelude);

// Converts a histogram of durations in ticks.
Latency LatencyOf(const Histogram& ticks);

// Returns the size of one key and its value, in bytes.
std::uint64_t RecordBytes(const Bench& bench);

// These return the errors for wrong results and for a missing key.
Status CheckAnswers(const RecordChecker& checker);
Status Missing(std::string_view key);

// Scans the whole store, and returns an error unless it holds `want` records.
Status WalkOnce(Lane& lane, Direction direction, std::uint64_t want);

// Scans up to `limit` records from key index `start`. It must find `count` records, beginning with
// key index `first`.
Status WalkExpecting(Lane& lane, std::uint64_t start, std::uint64_t limit, std::uint64_t first,
                     std::uint64_t count);

}  // namespace beachdb::bench
