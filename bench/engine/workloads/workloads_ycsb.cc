// Implements the YCSB workloads A to F (Cooper et al., 2010). They use two threads and a Zipf
// distribution with exponent 0.99.
//
//   A  50% reads, 50% updates    D  95% reads of the latest records, 5% inserts
//   B  95% reads, 5% updates     E  95% scans of 1 to 100 records, 5% inserts
//   C  100% reads                F  50% reads, 50% read-modify-writes
//
// Inserted keys are scattered among the existing ones, as with YCSB's hashed insert order.
#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "base/try.h"
#include "bench/engine/workloads/tasks.h"
#include "bench/engine/workloads/workload_functions.h"

namespace beachdb::bench {
namespace {

// Holds percentages of the operations. The remaining operations are reads.
struct YcsbMix {
  std::uint64_t updates = 0;
  std::uint64_t adds = 0;
  std::uint64_t walks = 0;
  std::uint64_t read_updates = 0;
};

constexpr std::size_t kYcsbDraws = std::size_t{1} << 20;
constexpr std::uint64_t kLongestWalk = 100;
constexpr std::uint64_t kYcsbStamp = 3 * kOverwriteStamp;

// Assigns numbers to the records that the threads insert, and tracks up to which number all inserts
// are complete. It is thread-safe if each thread uses its own slot.
class AddedRecords {
 public:
  explicit AddedRecords(std::size_t threads) : slots_(threads) {}

  // Starts an insert for the thread that owns `slot`, and returns the record's number.
  std::uint64_t Begin(std::size_t slot) {
    // Publish a lower bound before taking the number. A thread that sees the number taken then also
    // sees that an insert is pending.
    slots_[slot].pending = next_.load();
    return next_.fetch_add(1);
  }
  void End(std::size_t slot) { slots_[slot].pending = kNone; }

  // Returns a count such that all records with a lower number have been inserted.
  std::uint64_t Count() const {
    std::uint64_t count = next_.load();
    for (const Slot& slot : slots_) count = std::min(count, slot.pending.load());
    return count;
  }

 private:
  static constexpr std::uint64_t kNone = ~std::uint64_t{0};
  struct alignas(64) Slot {
    std::atomic<std::uint64_t> pending{kNone};  // a lower bound for the record being inserted
  };
  alignas(64) std::atomic<std::uint64_t> next_{0};
  std::vector<Slot> slots_;
};

// Holds the state that the threads of one run share.
struct Shared {
  Shared(const Bench& bench, const YcsbMix& wanted)
      : mix(wanted),
        order(ShuffledIndexes(bench.keys.count(), bench.seed)),
        ranks(ZipfRanks(bench.keys.count(), kZipfTheta, kYcsbDraws, bench.seed)),
        added(static_cast<std::size_t>(bench.threads)) {}

  YcsbMix mix;                             // changes only while no thread is running
  const std::vector<std::uint32_t> order;  // the key index of each record in load order
  const std::vector<std::uint32_t> ranks;
  AddedRecords added;
};

// Performs the operations of one YCSB thread.
class YcsbClient {
 public:
  YcsbClient(Shared& shared, Lane& lane, std::size_t thread, std::uint64_t record_bytes)
      : shared_(shared),
        lane_(lane),
        thread_(thread),
        record_bytes_(record_bytes),
        draw_(thread * kYcsbDraws / 2),
        stamp_(kYcsbStamp * (thread + 1)) {}

  Status Operate() {
    const YcsbMix& mix = shared_.mix;
    std::uint64_t dice = lane_.Uniform(100);
    const auto falls_to = [&](std::uint64_t percent) {
      if (dice < percent) return true;
      dice -= percent;
      return false;
    };
    if (falls_to(mix.updates)) return Put(Popular());
    if (falls_to(mix.adds)) return Add();
    if (falls_to(mix.walks)) return Walk(PopularIndex());
    if (falls_to(mix.read_updates)) {
      const Key key = Popular();
      RETURN_IF_ERROR(Read(key));
      return Put(key);
    }
    return Read(mix.adds > 0 ? Latest() : Popular());
  }

 private:
  std::uint64_t Rank() { return shared_.ranks[draw_++ & (kYcsbDraws - 1)]; }
  std::uint64_t PopularIndex() { return shared_.order[Rank()]; }
  Key Popular() { return lane_.keys().At(PopularIndex()); }

  // Returns a random key, with the most recently inserted record as the most popular.
  Key Latest() {
    const std::uint64_t loaded = lane_.keys().count();
    const std::uint64_t record = loaded + shared_.added.Count() - 1 - Rank();
    return record < loaded ? lane_.keys().At(shared_.order[record])
                           : lane_.keys().Added(record - loaded);
  }

  Status Read(const Key& key) {
    ASSIGN_OR_RETURN(const bool found, lane_.session().Get(key.view(), lane_.checker()));
    return found ? OkStatus() : Missing(key.view());
  }

  Status Put(const Key& key) {
    lane_.CountWritten(record_bytes_);
    return lane_.session().Put(key.view(), lane_.MakeValue(key.view(), stamp_++));
  }

  Status Add() {
    const std::uint64_t number = shared_.added.Begin(thread_);
    if (number >= lane_.keys().MaxAdded()) {
      return Error(Code::kInvalidArgument,
                   "more additions than there are names: more --keys, or fewer --seconds");
    }
    RETURN_IF_ERROR(Put(lane_.keys().Added(number)));
    shared_.added.End(thread_);
    return {};
  }

  // Scans from the key with this index. The number of results is only checked against bounds,
  // because inserted keys may lie between the loaded ones.
  Status Walk(std::uint64_t index) {
    const Key key = lane_.keys().At(index);
    const std::uint64_t length = 1 + lane_.Uniform(kLongestWalk);
    RecordChecker& checker = lane_.checker();
    checker.BeginWalk(RecordChecker::Order::kAscending);
    RETURN_IF_ERROR(lane_.session().Walk(key.view(), length, Direction::kForward, checker));
    if (checker.walked() > length ||
        checker.walked() < std::min(length, lane_.keys().count() - index)) {
      checker.Wrong("a walk of the wrong length", key.view());
    }
    if (!checker.BeganAt(key.view())) checker.Wrong("a walk that began elsewhere", key.view());
    return {};
  }

  Shared& shared_;
  Lane& lane_;
  const std::size_t thread_;
  const std::uint64_t record_bytes_;
  std::size_t draw_;
  std::uint64_t stamp_;
};

// The minimum number of operations per thread, so that even a slow run includes every kind in the
// mix.
constexpr std::uint64_t kLeast = 256;

Rows RunClients(const Bench& bench, Shared& shared) {
  std::vector<Task> tasks;
  tasks.reserve(static_cast<std::size_t>(bench.threads));
  for (std::size_t t = 0; t < static_cast<std::size_t>(bench.threads); ++t) {
    tasks.push_back({"", "operations", 1, 0, [&, t](Lane& lane, std::uint64_t deadline) {
                       YcsbClient client(shared, lane, t, RecordBytes(bench));
                       return lane.Repeat(
                           Lane::kNoLimit, deadline, [&] { return client.Operate(); }, kLeast);
                     }});
  }
  return RunTasks(bench, Until::kDeadline, tasks);
}

Rows RunMix(const Bench& bench, const YcsbMix& mix) {
  Shared shared(bench, mix);
  return RunClients(bench, shared);
}

constexpr YcsbMix kMixA = {.updates = 50};
constexpr YcsbMix kMixB = {.updates = 5};
constexpr YcsbMix kMixC = {};
constexpr YcsbMix kMixD = {.adds = 5};
constexpr YcsbMix kMixE = {.adds = 5, .walks = 95};
constexpr YcsbMix kMixF = {.read_updates = 50};

std::uint64_t AddedBy(const Bench& bench, const std::vector<Row>& rows) {
  return rows.front().user_bytes / RecordBytes(bench);
}

}  // namespace

Rows YcsbA(const Bench& bench) { return RunMix(bench, kMixA); }
Rows YcsbB(const Bench& bench) { return RunMix(bench, kMixB); }
Rows YcsbC(const Bench& bench) { return RunMix(bench, kMixC); }
Rows YcsbD(const Bench& bench) { return RunMix(bench, kMixD); }
Rows YcsbE(const Bench& bench) { return RunMix(bench, kMixE); }
Rows YcsbF(const Bench& bench) { return RunMix(bench, kMixF); }

Rows YcsbInSequence(const Bench& bench) {
  // Draw the ranks first, so that the engine gets no pause after the writes.
  Shared shared(bench, kMixA);
  ASSIGN_OR_RETURN(std::vector<Row> rows, LoadAndOverwrite(bench));
  const std::pair<const char*, YcsbMix> kSequence[] = {{"its A", kMixA}, {"its B", kMixB},
                                                       {"its C", kMixC}, {"its F", kMixF},
                                                       {"its D", kMixD}, {"", kMixE}};
  for (const auto& [name, mix] : kSequence) {
    shared.mix = mix;
    ASSIGN_OR_RETURN(const std::vector<Row> measured, RunClients(bench, shared));
    rows.push_back(measured.front());
    rows.back().name = name;
  }
  RETURN_IF_ERROR(WalkAll(bench, bench.keys.count() + shared.added.Count()));
  return rows;
}

Status HoldsTheAdded(const Bench& bench, const std::vector<Row>& rows) {
  const std::uint64_t added = AddedBy(bench, rows);
  const auto session = bench.store.NewSession();
  RecordChecker checker(bench.settings.value_bytes);
  for (std::uint64_t n = 0; n < added; ++n) {
    const Key key = bench.keys.Added(n);
    ASSIGN_OR_RETURN(const bool found, session->Get(key.view(), checker));
    if (!found) return Missing(key.view());
  }
  RETURN_IF_ERROR(CheckAnswers(checker));
  return WalkAll(bench, bench.keys.count() + added);
}

Status DeleteTheAdded(const Bench& bench, const std::vector<Row>& rows) {
  const std::uint64_t added = AddedBy(bench, rows);
  {
    const auto session = bench.store.NewSession();
    for (std::uint64_t n = 0; n < added; ++n) {
      RETURN_IF_ERROR(session->Delete(bench.keys.Added(n).view()));
    }
  }
  return WalkAll(bench, bench.keys.count());
}

}  // namespace beachdb::bench
