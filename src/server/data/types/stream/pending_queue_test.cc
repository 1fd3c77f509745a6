// Compares the queue of a group with a list, under limits so small that all cleanups take steps.
#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "tests/support/campaign_seeds.h"
#include "types/memory_records_test_util.h"
#include "types/stream/stream_group.h"

namespace beachdb::types {
namespace {

// Each call of Run is one command on a stream with the entries 1 to `entries`.
class QueuedGroup {
 public:
  explicit QueuedGroup(std::uint64_t entries) {
    Stream stream = Open();
    const std::string_view fields[] = {"f", "v"};
    for (std::uint64_t i = 1; i <= entries; ++i) EXPECT_TRUE(stream.Append({{i, 0}, fields}).ok());
    EXPECT_TRUE(StreamGroup::Create(stream, "g").value().Save().ok());
  }

  Stream Open() {
    return Stream::Open(records.Open("s", Type::kStream).value(),
                        {.pending_removals_max = 2, .cleanup_records = 3})
        .value();
  }
  void Run(const std::function<Status(StreamGroup&)>& command) {
    Stream stream = Open();
    StreamGroup group = StreamGroup::Find(stream, "g").value().value();
    for (const char* name : {"", "c"}) ASSERT_TRUE(group.FindOrAddConsumer(name, 0).ok());
    ASSERT_EQ(command(group).ToString(), "ok");
    ASSERT_TRUE(group.Save().ok());
  }
  std::vector<StreamId> Claim(std::uint64_t delivered_by_ms, std::uint64_t now_ms,
                              std::size_t count) {
    std::vector<StreamId> ids;
    Run([&](StreamGroup& group) {
      return group.VisitIdle(delivered_by_ms, [&](const PendingEntry& entry) -> Result<bool> {
        ids.push_back(entry.id);
        EXPECT_TRUE(group.Assign({entry.id, "c", now_ms}).ok());
        return ids.size() < count;
      });
    });
    return ids;
  }
  // Runs one step like the sweeper, and returns false if none was scheduled.
  bool Sweep() {
    Stream stream = Open();
    if (records.all.erase(CleanupKey(0, stream.collection().metadata.id)) == 0) return false;
    EXPECT_EQ(StreamGroup::CleanUp(stream).ToString(), "ok");
    return !testing::Test::HasFailure();
  }
  void SweepAll() {
    while (Sweep()) {
    }
  }

  MemoryRecords records{1};
};

class QueueModel {
 public:
  explicit QueueModel(std::uint64_t seed) : random_(seed) {
    for (std::uint64_t i = 1; i <= kEntries / 2; ++i) Put({{i, 0}, "c", 1 + random_.Uniform(5)});
    group_.Claim(0, 0, 1);
    group_.SweepAll();
  }

  void Step() {
    now_ms_ += random_.Uniform(2);
    const StreamId id{1 + random_.Uniform(kEntries), 0};
    const std::string consumer = random_.OneIn(2) ? "" : "c";
    const std::uint64_t choice = random_.Uniform(40);
    if (choice < 14) {
      Put({id, consumer, now_ms_ - random_.Uniform(5)});
    } else if (choice < 20) {
      Put({id, "", 0, 1, /*is_released=*/true});
    } else if (choice < 24) {
      Acknowledge(id);
    } else if (choice < 26) {
      RemoveConsumer(consumer);
    } else if (choice < 27) {
      DropRange({id, {id.ms + 12, 0}});
    } else if (choice < 29) {
      Stream stream = group_.Open();
      ASSERT_TRUE(stream.Erase(id).ok() && stream.Save().ok());
    } else if (choice < 32) {
      group_.Sweep();
    } else {
      ClaimAndCompare(now_ms_ - random_.Uniform(8), 1 + random_.Uniform(6));
    }
    EXPECT_EQ(CheckStream(group_.Open().collection()).ToString(), "ok");
    EXPECT_EQ(static_cast<std::ptrdiff_t>(group_.Open().released_count()),
              std::count_if(list_.begin(), list_.end(), std::mem_fn(&PendingEntry::is_released)));
  }

 private:
  static constexpr std::uint64_t kEntries = 30;

  bool Exists(StreamId id) { return group_.Open().Contains(id).value(); }
  bool Unlist(StreamId id) {
    return std::erase_if(list_, [id](const PendingEntry& entry) { return entry.id == id; }) > 0;
  }
  void Enlist(const PendingEntry& entry) {
    Unlist(entry.id);
    const auto is_later = [&](const PendingEntry& other) {
      return other.delivered_at_ms > entry.delivered_at_ms;
    };
    list_.insert(std::find_if(list_.begin(), list_.end(), is_later), entry);
  }
  void Put(const PendingEntry& entry) {
    group_.Run([&](StreamGroup& group) {
      return entry.is_released ? group.Release(entry.id, 1) : group.Assign(entry);
    });
    Enlist(entry);
  }
  void Acknowledge(StreamId id) {
    group_.Run([&](StreamGroup& group) {
      EXPECT_EQ(group.Acknowledge(id).value(), Unlist(id));
      return OkStatus();
    });
  }
  void RemoveConsumer(const std::string& name) {
    group_.Run([&](StreamGroup& group) {
      return group.RemoveConsumer(*group.FindConsumer(name).value());
    });
    std::erase_if(list_,
                  [&](const auto& entry) { return entry.consumer == name && !entry.is_released; });
  }
  void DropRange(StreamRange ids) {
    group_.Run([&](StreamGroup& group) { return group.DropPendingOfEntries(ids); });
    const auto is_in = [&](const PendingEntry& entry) { return ids.Contains(entry.id); };
    const bool drops_all = std::count_if(list_.begin(), list_.end(), is_in) > 2;
    std::erase_if(
        list_, [&](const auto& entry) { return is_in(entry) && (drops_all || Exists(entry.id)); });
  }
  void ClaimAndCompare(std::uint64_t delivered_by_ms, std::size_t count) {
    std::vector<StreamId> idle;
    for (const PendingEntry& entry : list_) {
      if (entry.delivered_at_ms <= delivered_by_ms && Exists(entry.id)) idle.push_back(entry.id);
    }
    group_.Run([&](StreamGroup& group) {
      EXPECT_TRUE(idle.empty() || group.EarliestDeliveryMs().value().value() <= delivered_by_ms);
      return OkStatus();
    });
    const std::vector<StreamId> claimed = group_.Claim(delivered_by_ms, now_ms_, count);
    for (const StreamId id : claimed) {
      EXPECT_EQ(std::count(idle.begin(), idle.end(), id), 1);
      Enlist({id, "c", now_ms_});
    }
    // A claim may miss entries only while a cleanup is unfinished.
    idle.resize(std::min(idle.size(), count));
    EXPECT_TRUE(claimed == idle || group_.Sweep());
    if (random_.OneIn(2)) group_.SweepAll();
  }

  Random random_;
  QueuedGroup group_{kEntries};
  std::vector<PendingEntry> list_;
  std::uint64_t now_ms_ = 10;
};

TEST(PendingQueueTest, ClaimsMatchAModel) {
  for (CampaignSeeds seeds(4); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    QueueModel model(*seed);
    for (int step = 0; step < 300 && !HasFailure(); ++step) model.Step();
  }
}

TEST(PendingQueueTest, TheWorkOfAClaimDoesNotGrowWithThePendingEntries) {
  constexpr std::uint64_t kEntries = 1000;
  QueuedGroup queued(kEntries);
  for (std::uint64_t i = 1; i <= kEntries; ++i)
    queued.Run([&](StreamGroup& group) {
      return group.Assign({{i, 0}, "c", i == 900 ? 5u : 10u});
    });
  const auto claim = [&](std::uint64_t delivered_by_ms) {
    const std::uint64_t before = queued.records.accesses;
    const std::vector<StreamId> ids = queued.Claim(delivered_by_ms, 20, 1);
    EXPECT_LT(queued.records.accesses - before, 40u);
    queued.SweepAll();
    return ids.empty() ? 0 : ids.front().ms;
  };
  EXPECT_EQ(claim(5), 0u) << "the first claim only begins to build the queue";
  EXPECT_EQ(claim(5), 900u);
  EXPECT_EQ(claim(5), 0u);
  Stream stream = queued.Open();
  ASSERT_TRUE(stream.Trim({.max_length = 1}).ok() && stream.Save().ok());
  EXPECT_EQ(claim(10), 0u) << "the sweeper must pass the trimmed entries";
  EXPECT_EQ(claim(10), kEntries);
}

TEST(PendingQueueTest, OnlyAStreamWithAQueueHasTheNewLayout) {
  QueuedGroup queued(1);
  const auto type_byte = [&] { return queued.records.all.at("s").value.front(); };
  EXPECT_EQ(type_byte(), '\x05');
  queued.Run([](StreamGroup& group) { return group.Release({1, 0}, 0); });
  EXPECT_EQ(type_byte(), '\xc5');
  Stream stream = queued.Open();
  ASSERT_TRUE(StreamGroup::Find(stream, "g").value().value().Destroy().ok());
  EXPECT_EQ(type_byte(), '\x05');
  EXPECT_EQ(CheckStream(queued.Open().collection()).ToString(), "ok");
}

}  // namespace
}  // namespace beachdb::types
