// Tests queue workloads, in which iterators skip key ranges that are known to hold only tombstones
// (tree/empty_ranges.h). An iterator must never skip a live record, however and whenever the record
// was written.
//
// One simulated thread writes and maintains the model. The others scan from either end of a queue,
// using the latest state or a snapshot of any age. Their scans record empty ranges at every stage
// of a concurrent commit. Half of them share a read-only handle, and refresh it.
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/bulk_load.h"
#include "beachdb/db.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::concurrency::queue_test {
namespace {

constexpr std::uint64_t kQueues = 2;

class Queues {
 public:
  explicit Queues(std::uint64_t seed)
      : random_(seed), world_(disk_, seed, SimWorld::Threads::kInterleaved) {}

  void Run() {
    world_.Run([&] {
      db_.emplace(*Db::Open("/db", {.write_buffer = 256u << 10,
                                    .log = [](LogLevel, std::string_view) {},
                                    .environment = &world_}));
      Db read_only = *Db::OpenReadOnly(
          "/db", {.log = [](LogLevel, std::string_view) {}, .environment = &world_});
      const auto spawn = [&](Db& db) {
        return world_.scheduler().Spawn("reader", [this, &db] { Read(db); });
      };
      const auto readers = {spawn(*db_), spawn(*db_), spawn(read_only), spawn(read_only)};
      for (int step = 0; step < 100 && !testing::Test::HasFailure(); ++step) Write();
      ended_ = true;
      for (const auto reader : readers) world_.scheduler().Join(reader);
      db_.reset();
    });
  }

  void RunBeyondLimits() {
    world_.Run([&] {
      db_.emplace(
          *Db::Open("/db", {.log = [](LogLevel, std::string_view) {}, .environment = &world_}));
      ExceedLimits();
      db_.reset();
    });
  }

 private:
  using Keys = std::set<std::string>;

  static void Succeed(const Status& status) { ASSERT_TRUE(status.ok()) << status.ToString(); }
  static std::string Key(std::uint64_t queue, std::uint64_t job) {
    return fmt::format("{}/{:06}", queue, job);
  }

  // Returns a suffix that is usually empty, but sometimes brings a key close to 1 KiB, the maximum
  // size of a bound of an empty range.
  std::string Padding() {
    return std::string(random_.OneIn(6) ? 1014 + random_.Uniform(5) : 0, 'x');
  }

  void PutOfAnyKind(WriteBatch& batch, const std::string& key) {
    const std::uint64_t kind = random_.Uniform(3);
    if (kind == 0) Succeed(batch.Put(key, "job"));
    if (kind == 1) Succeed(batch.PutExpiring(key, "job", 4'000'000'000));
    if (kind == 2) Succeed(batch.PutExpiringMs(key, "job", 4'000'000'000'000));
  }

  void ExpectFirst(std::uint64_t queue, const Keys& keys) {
    Iterator it = db_->NewIterator();
    it.Seek(Key(queue, 0));
    const auto first = keys.lower_bound(Key(queue, 0));
    ASSERT_EQ(it.Valid() ? std::string(it.key()) : "", first != keys.end() ? *first : "");
  }

  // Exceeds each limit on the empty ranges: their number, the number of splits, and the size of a
  // bound.
  void ExceedLimits() {
    constexpr std::uint64_t kFirst = 100;
    constexpr std::uint64_t kEnd = kFirst + 135;
    const std::string padding(1100, 'x');
    Keys keys;
    const auto put = [&](const std::string& key) {
      WriteBatch batch;
      PutOfAnyKind(batch, *keys.insert(key).first);
      Succeed(db_->Write(batch, {Durability::kBuffered}));
    };
    for (std::uint64_t queue = kFirst; queue < kEnd; ++queue) {
      WriteBatch batch;
      for (std::uint64_t job = 1; job <= 130; ++job) Succeed(batch.Delete(Key(queue, job)));
      if (queue == kFirst) Succeed(batch.Delete(Key(queue, 131) + padding));
      Succeed(db_->Write(batch, {Durability::kBuffered}));
      Iterator early = db_->NewIterator();
      if (queue == kFirst + 1) put(Key(queue, 60) + padding);
      early.Seek(Key(queue, 0));
      put(Key(queue, 200));
    }
    put(Key(kEnd - 2, 60) + padding);
    for (std::uint64_t job = 120; job > 0; job -= 10) {
      put(Key(kEnd - 1, job));
      ExpectFirst(kEnd - 1, keys);
    }
    for (std::uint64_t queue = kFirst; queue < kEnd; ++queue) ExpectFirst(queue, keys);
    for (std::uint64_t queue = kFirst; queue < kEnd; ++queue) {
      put(Key(queue, random_.Uniform(60)));
      ExpectFirst(queue, keys);
    }
  }

  void Write() {
    const std::uint64_t queue = random_.Uniform(kQueues);
    std::uint64_t& tail = tails_[queue];
    const std::string earlier =
        Key(queue, tail - random_.Uniform(std::min(tail, 200ul) + 1)) + Padding();
    Keys& keys = states_.emplace_back(states_.back());
    WriteBatch batch;
    const std::uint64_t dice = random_.Uniform(100);
    if (dice < 40) {  // adds tombstones, and sometimes a live job after them
      for (int i = random_.OneIn(5) ? 130 : 5; i > 0; --i)
        Succeed(batch.Delete(Key(queue, ++tail)));
      if (random_.OneIn(3)) PutOfAnyKind(batch, *keys.insert(Key(queue, ++tail)).first);
    } else if (dice < 70) {
      for (const std::string& key : keys) {
        Succeed(random_.OneIn(4) ? batch.DeleteRange(key.substr(0, 7), key + '\0')
                                 : batch.Delete(key));
      }
      keys.clear();
    } else if (dice < 90) {
      keys.insert(earlier);
      PutOfAnyKind(batch, earlier);
    } else if (dice < 94) {
      keys.insert(earlier);
      auto load = db_->NewBulkLoad();
      Succeed(load->Add(earlier, "loaded"));
      Succeed(load->Commit());
    } else if (dice < 98) {
      Succeed(db_->Flush());
    } else {
      world_.Pause();
    }
    Succeed(db_->Write(batch, {random_.OneIn(2) ? Durability::kSync : Durability::kBuffered}));
    acknowledged_ = states_.size() - 1;
  }

  void Read(Db& db) {
    std::optional<Snapshot> snapshot;
    std::size_t oldest = 0;  // index of the oldest state that the reader may see
    std::size_t newest = 0;
    while (!ended_) {
      if (!snapshot || random_.OneIn(3)) {
        snapshot.reset();
        oldest = acknowledged_;
        Succeed(db.Refresh());
        if (random_.OneIn(3)) snapshot.emplace(db.GetSnapshot());
        newest = states_.size() - 1;
      }
      Iterator it = db.NewIterator({.snapshot = snapshot ? &*snapshot : nullptr});
      if (!snapshot) newest = states_.size() - 1;
      const bool forward = random_.OneIn(2);
      const std::string from = Key(random_.Uniform(kQueues), forward ? 0 : 999'999);
      std::vector<std::string> seen;
      if (forward) {
        for (it.Seek(from); it.Valid(); it.Next()) seen.emplace_back(it.key());
      } else {
        for (it.SeekForPrev(from); it.Valid(); it.Prev()) seen.emplace(seen.begin(), it.key());
      }
      const auto is_seen = [&](const Keys& keys) {
        return std::equal(forward ? keys.lower_bound(from) : keys.begin(),
                          forward ? keys.end() : keys.upper_bound(from), seen.begin(), seen.end());
      };
      ASSERT_TRUE(std::any_of(&states_[oldest], &states_[newest] + 1, is_seen))
          << "from " << from << ": " << testing::PrintToString(seen) << " of "
          << testing::PrintToString(states_[oldest]);
      const std::size_t known = states_.size();
      world_.scheduler().WaitUntil("a write", [&] { return ended_ || states_.size() > known; });
    }
  }

  Random random_;
  SimDisk disk_;
  SimWorld world_;
  std::optional<Db> db_;
  std::uint64_t tails_[kQueues] = {};
  std::vector<Keys> states_ = {{}};  // the expected keys after each write that has started
  std::size_t acknowledged_ = 0;
  bool ended_ = false;
};

TEST(QueueTest, NoRecordIsJumpedOver) {
  CampaignSeeds seeds(20);
  while (const auto seed = seeds.Next()) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    Queues(*seed).Run();
    if (HasFailure()) break;
  }
  std::printf("PROOF queues histories=%lu\n", seeds.given());
}

TEST(QueueTest, NoRecordIsJumpedOverBeyondTheLimitsOfTheEmptyRanges) {
  const std::uint64_t seed = CampaignSeeds(1).first();
  SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", seed));
  Queues(seed).RunBeyondLimits();
}

}  // namespace
}  // namespace beachdb::concurrency::queue_test
