// Implements the group "features": transactions, a live reader, keyspaces, Add and Append. Each
// workload keeps a model of the expected contents, and compares the store with it.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/histogram.h"
#include "base/try.h"
#include "bench/engine/measure.h"
#include "bench/engine/process.h"
#include "bench/engine/workloads/tasks.h"
#include "bench/engine/workloads/workload_functions.h"

namespace beachdb::bench {
namespace {

constexpr std::uint64_t kOpeningBalance = 1'000'000'000;
constexpr std::uint64_t kLargestAmount = 100;
constexpr std::uint64_t kWritesPerRefresh = 10;
constexpr std::uint64_t kKeyspaceCount = 16;
constexpr std::uint64_t kUpdatesPerKey = 100;  // the average number of adds or appends
constexpr std::size_t kSuffixBytes = kMinValueBytes;

// Times single calls, for rows whose other work must not count.
class CallTimer {
 public:
  Status Time(const std::function<Status()>& call) {
    const std::uint64_t begin = Ticks();
    Status status = call();
    const std::uint64_t ticks = Ticks() - begin;
    ticks_.Add(ticks);
    total_ticks_ += ticks;
    return status;
  }

  Row ToRow(const char* name, const char* unit) const {
    return {name, unit, ticks_.Count(), 0, TicksToNanos(total_ticks_) * 1e-9, LatencyOf(ticks_)};
  }

 private:
  Histogram ticks_;
  std::uint64_t total_ticks_ = 0;
};

// Holds the amounts that one thread has added to each key.
using Ledger = std::vector<std::uint64_t>;

std::uint64_t LedgerTotal(const std::vector<Ledger>& ledgers, std::uint64_t index) {
  std::uint64_t total = 0;
  for (const Ledger& ledger : ledgers) total += ledger[index];
  return total;
}

// Returns an error unless `key` has exactly the value `want`.
Status ExpectValue(Lane& lane, std::string_view key, std::string_view want) {
  lane.checker().JudgeBy(
      [want](std::string_view, std::string_view value) { return value == want; });
  ASSIGN_OR_RETURN(const bool found, lane.session().Get(key, lane.checker()));
  return found ? OkStatus() : Missing(key);
}

// Calls `get`, which reads `key` into the checker, and expects a value with the stamp `want`.
template <typename Get>
Status ExpectStamp(RecordChecker& checker, std::string_view key, std::uint64_t want, Get get) {
  thread_local std::vector<std::uint64_t> stamps;
  stamps.clear();
  checker.KeepStamps(&stamps);
  ASSIGN_OR_RETURN(const bool found, get());
  if (!found) return Missing(key);
  if (stamps.back() != want) checker.Wrong("a value of another write", key);
  return {};
}

Status OpenAccounts(const Bench& bench) {
  const std::string balance = EncodeBalance(kOpeningBalance);
  std::vector<Key> keys(bench.keys.count());
  std::vector<Record> records(keys.size());
  for (std::uint64_t i = 0; i < keys.size(); ++i) {
    keys[i] = bench.keys.At(i);
    records[i] = {keys[i].view(), balance};
  }
  return bench.store.NewSession()->PutBatch(records);
}

Status TransferAtRandom(Lane& lane, Ledger& ledger) {
  const std::uint64_t from = lane.RandomIndex();
  const std::uint64_t to = (from + 1 + lane.Uniform(ledger.size() - 1)) % ledger.size();
  const std::uint64_t amount = 1 + lane.Uniform(kLargestAmount);
  ledger[from] -= amount;
  ledger[to] += amount;
  return lane.session().Transfer(lane.keys().At(from).view(), lane.keys().At(to).view(), amount);
}

// Writes a few keys, and then times the refresh together with the reader's first get.
Status WriteAndRefresh(Lane& writer, Store& reader, Session& reads, CallTimer& timer) {
  const std::uint64_t first = writer.Uniform(writer.keys().count() - kWritesPerRefresh);
  const std::uint64_t stamp = kOverwriteStamp + writer.operations();
  const auto expect = [&](std::uint64_t i) {
    const Key key = writer.keys().At(first + i);
    return ExpectStamp(writer.checker(), key.view(), stamp,
                       [&] { return reads.Get(key.view(), writer.checker()); });
  };
  for (std::uint64_t i = 0; i < kWritesPerRefresh; ++i) {
    RETURN_IF_ERROR(writer.PutIndex(first + i, stamp));
  }
  RETURN_IF_ERROR(timer.Time([&]() -> Status {
    RETURN_IF_ERROR(reader.Refresh());
    return expect(0);
  }));
  for (std::uint64_t i = 1; i < kWritesPerRefresh; ++i) RETURN_IF_ERROR(expect(i));
  return {};
}

// Checks record number `n`. All keyspaces have the same keys, so only the stamps tell them apart.
Status ExpectInKeyspace(Lane& lane, KeyspaceSet& keyspaces, std::uint64_t n) {
  const Key key = lane.keys().At(n / kKeyspaceCount);
  return ExpectStamp(lane.checker(), key.view(), n,
                     [&] { return keyspaces.Get(n % kKeyspaceCount, key.view(), lane.checker()); });
}

// Clears the keyspaces with even numbers, and checks that exactly their records are gone.
Result<Row> ClearEvenKeyspaces(const Bench& bench, KeyspaceSet& keyspaces) {
  CallTimer timer;
  for (std::size_t i = 0; i < kKeyspaceCount; i += 2) {
    RETURN_IF_ERROR(timer.Time([&] { return keyspaces.Clear(i); }));
  }
  RETURN_IF_ERROR(RunTimes(bench, bench.keys.count(), "gets", [&](Lane& lane) -> Status {
    const std::uint64_t n = lane.operations();
    if (n % 2 != 0) return ExpectInKeyspace(lane, keyspaces, n);
    const Key key = lane.keys().At(n / kKeyspaceCount);
    ASSIGN_OR_RETURN(const bool found,
                     keyspaces.Get(n % kKeyspaceCount, key.view(), lane.checker()));
    if (found) lane.checker().Wrong("a key of a cleared keyspace", key.view());
    return {};
  }));
  return timer.ToRow("clear", "keyspaces");
}

// Returns a main row that counts the time of both phases, followed by the row of the writes alone.
// A merge operator defers its work to the reads, so the writes alone would leave that work out.
std::vector<Row> WithLaterReads(Row writes, const Row& reads) {
  Row both = writes;
  both.seconds += reads.seconds;
  writes.name = "without reads";
  writes.user_bytes = 0;  // The main row already counts these bytes.
  return {std::move(both), std::move(writes)};
}

}  // namespace

void SizeFewAccounts(Settings& settings) { settings.keys = 10; }

Rows Transfers(const Bench& bench) {
  RETURN_IF_ERROR(OpenAccounts(bench));
  std::vector<Ledger> ledgers(static_cast<std::size_t>(bench.threads), Ledger(bench.keys.count()));
  std::vector<Task> tasks;
  tasks.reserve(ledgers.size());
  for (Ledger& ledger : ledgers) {
    tasks.push_back({"", "transfers", 1, 2 * (kKeyBytes + sizeof(std::uint64_t)),
                     [&ledger](Lane& lane, std::uint64_t deadline) {
                       return lane.Repeat(Lane::kNoLimit, deadline,
                                          [&] { return TransferAtRandom(lane, ledger); });
                     }});
  }
  ASSIGN_OR_RETURN(auto rows, RunTasks(bench, Until::kDeadline, tasks));
  RETURN_IF_ERROR(RunTimes(bench, bench.keys.count(), "gets", [&](Lane& lane) {
    const std::uint64_t index = lane.operations();
    return ExpectValue(lane, lane.keys().At(index).view(),
                       EncodeBalance(kOpeningBalance + LedgerTotal(ledgers, index)));
  }));
  return rows;
}

Rows LiveReader(const Bench& bench) {
  RETURN_IF_ERROR(FillSeqBatch(bench));
  RETURN_IF_ERROR(bench.store.Compact());
  Settle(bench.store, bench.settings.quiet_ms);
  ASSIGN_OR_RETURN(const auto reader, bench.store.OpenReader(std::string(bench.directory)));
  const auto reads = reader->NewSession();

  const auto unchanged = [&](Lane& lane, std::uint64_t deadline) {
    return lane.Repeat(Lane::kNoLimit, deadline, [&]() -> Status {
      RETURN_IF_ERROR(reader->Refresh());
      const Key key = lane.keys().At(lane.RandomIndex());
      ASSIGN_OR_RETURN(const bool found, reads->Get(key.view(), lane.checker()));
      return found ? OkStatus() : Missing(key.view());
    });
  };
  ASSIGN_OR_RETURN(auto rows,
                   RunOne(bench, Until::kDeadline, {"unchanged", "refreshes", 1, 0, unchanged}));

  CallTimer timer;
  const auto changed = [&](Lane& lane, std::uint64_t deadline) {
    return lane.Repeat(Lane::kNoLimit, deadline,
                       [&] { return WriteAndRefresh(lane, *reader, *reads, timer); });
  };
  RETURN_IF_ERROR(RunOne(bench, Until::kDeadline, {"", "", 1, 0, changed}));
  rows.push_back(timer.ToRow("10 puts", "refreshes"));
  return rows;
}

Rows SeveralKeyspaces(const Bench& bench) {
  ASSIGN_OR_RETURN(const auto keyspaces, bench.store.CreateKeyspaces(kKeyspaceCount));
  const std::vector<std::uint32_t> order = ShuffledIndexes(bench.keys.count(), bench.seed);
  ASSIGN_OR_RETURN(auto rows, RunTimes(bench, order.size(), "puts", [&](Lane& lane) {
                     const std::uint64_t n = order[lane.operations()];
                     const Key key = lane.keys().At(n / kKeyspaceCount);
                     lane.CountWritten(RecordBytes(bench));
                     return keyspaces->Put(n % kKeyspaceCount, key.view(),
                                           lane.MakeValue(key.view(), n));
                   }));
  rows.front().name = "put";
  ASSIGN_OR_RETURN(auto gets, RunTimes(bench, order.size(), "gets", [&](Lane& lane) {
                     return ExpectInKeyspace(lane, *keyspaces, lane.RandomIndex());
                   }));
  ASSIGN_OR_RETURN(rows, WithPrelude(std::move(rows), "get", std::move(gets)));
  ASSIGN_OR_RETURN(Row clears, ClearEvenKeyspaces(bench, *keyspaces));
  rows.push_back(std::move(clears));
  return rows;
}

void SizeTheUpdates(Settings& settings) { settings.keys /= kUpdatesPerKey; }

Rows AddToCounters(const Bench& bench) {
  std::vector<Ledger> ledgers(static_cast<std::size_t>(bench.threads), Ledger(bench.keys.count()));
  const std::uint64_t adds_per_thread = bench.keys.count() * kUpdatesPerKey / ledgers.size();
  std::vector<Task> tasks;
  tasks.reserve(ledgers.size());
  for (Ledger& ledger : ledgers) {
    const auto add = [&ledger](Lane& lane) {
      const std::uint64_t index = lane.RandomIndex();
      const std::uint64_t amount = 1 + lane.Uniform(kLargestAmount);
      ledger[index] += amount;
      return lane.session().Add(lane.keys().At(index).view(), amount);
    };
    tasks.push_back({"", "adds", 1, kKeyBytes + sizeof(std::uint64_t),
                     [add, adds_per_thread](Lane& lane, std::uint64_t deadline) {
                       return lane.Repeat(adds_per_thread, deadline, [&] { return add(lane); });
                     }});
  }
  const auto check = [&](Lane& lane) -> Status {
    const Key key = lane.keys().At(lane.operations());
    ASSIGN_OR_RETURN(const std::uint64_t got, lane.session().GetCounter(key.view()));
    const std::uint64_t want = LedgerTotal(ledgers, lane.operations());
    if (got != want) lane.checker().Wrong(fmt::format("{} instead of {}", got, want), key.view());
    return {};
  };
  ASSIGN_OR_RETURN(const auto writes, RunTasks(bench, Until::kDone, tasks));
  ASSIGN_OR_RETURN(const auto reads, RunTimes(bench, bench.keys.count(), "gets", check));
  return WithLaterReads(writes.front(), reads.front());
}

Rows AppendToValues(const Bench& bench) {
  std::vector<std::string> model(bench.keys.count());
  for (std::string& value : model) value.reserve(kUpdatesPerKey * kSuffixBytes);
  const auto order = ShuffledIndexes(model.size() * kUpdatesPerKey, bench.seed);
  ValueMaker suffixes(kSuffixBytes, bench.seed);
  const auto append = [&](Lane& lane) {
    const std::uint64_t index = order[lane.operations()] % model.size();
    const Key key = lane.keys().At(index);
    const std::string_view suffix = suffixes.Make(key.view(), lane.operations());
    model[index] += suffix;
    lane.CountWritten(kKeyBytes + kSuffixBytes);
    return lane.session().Append(key.view(), suffix);
  };
  const auto check = [&](Lane& lane) {
    return ExpectValue(lane, lane.keys().At(lane.operations()).view(), model[lane.operations()]);
  };
  ASSIGN_OR_RETURN(const auto writes, RunTimes(bench, order.size(), "appends", append));
  ASSIGN_OR_RETURN(const auto reads, RunTimes(bench, model.size(), "gets", check));
  return WithLaterReads(writes.front(), reads.front());
}

}  // namespace beachdb::bench
